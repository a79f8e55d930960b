package io.kintsugi.object.write;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.object.support.DataPathConfig;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Waits until a quorum of a segment's shards is durable. If too many shard writes fail, it aborts
/// the rest.
final class WriteQuorumTracker {
  private static final Logger LOG = LoggerFactory.getLogger(WriteQuorumTracker.class);

  private final RuntimeEnvironment env;
  private final DataPathConfig config;
  private final PartialManifest draft;
  private final int quorum;
  private final GroupQuorum groupQuorum;
  private final List<ShardWrite> shards = new ArrayList<>();
  private final Promise<List<ShardLocation>> outcome = Promise.promise();
  private boolean allSent;
  private RuntimeEnvironment.@Nullable Timer stragglerTimer;

  /// A shard write, which ends as either durable or failed.
  interface ShardWrite {
    boolean isDurable();

    @Nullable KintsugiException failure();

    /// Returns the time from sending the last byte to the origin's confirmation.
    long flushLatencyNanos();

    ShardLocation location();

    /// Abandons the write unless it is durable. Any data already written becomes an orphan.
    void drop(KintsugiException reason);
  }

  WriteQuorumTracker(
      RuntimeEnvironment env,
      DataPathConfig config,
      PartialManifest draft,
      int quorum,
      List<OriginRef> origins) {
    this.env = env;
    this.config = config;
    this.draft = draft;
    this.quorum = quorum;
    groupQuorum = GroupQuorum.of(draft.geometry(), quorum, origins);
    outcome
        .future()
        .onComplete(_ -> {
          if (stragglerTimer != null) {
            stragglerTimer.cancel();
          }
        });
    // The first shards may have failed before the last were begun.
    outcome.future().onFailure(cause -> abort(KintsugiException.from(cause)));
  }

  void add(ShardWrite shard) {
    shards.add(shard);
  }

  /// Completes when a quorum of shards is durable, or fails as soon as that is impossible.
  Future<List<ShardLocation>> outcome() {
    return outcome.future();
  }

  void markAllSent() {
    allSent = true;
    evaluate();
  }

  void abort(KintsugiException reason) {
    outcome.tryFail(reason);
    shards.forEach(shard -> shard.drop(reason));
  }

  /// Must be called whenever a shard becomes durable or fails.
  void evaluate() {
    if (outcome.future().isComplete()) {
      return;
    }
    int durable = (int) shards.stream().filter(ShardWrite::isDurable).count();
    int failed = failedCount();
    if (durable + failed == 0 && !allSent) {
      return;
    }
    var counts = new WriteQuorum.ShardCounts(draft.geometry().n(), quorum, durable, failed);
    long graceNanos = config.stragglerMillis() * 1_000_000;
    var decision = WriteQuorum.decide(counts, medianNanos(), graceNanos);
    if (!groupQuorum.isMetBy(id -> !hasFailed(id))) {
      decision =
          new WriteQuorum.Fail(
              "Write quorum not reached: the remaining shards would not survive the loss of a node");
    } else if (!(decision instanceof WriteQuorum.Fail) && !groupQuorum.isMetBy(this::isDurable)) {
      decision = new WriteQuorum.Wait();
    }
    switch (decision) {
      case WriteQuorum.Commit() -> complete();
      case WriteQuorum.Wait() -> {}
      case WriteQuorum.WaitAtMost(long nanos) -> waitAtMost(nanos);
      case WriteQuorum.Fail(String reason) -> abort(quorumFailure(reason));
    }
  }

  /// Returns how many more shards may fail if the one on this origin is among them.
  int spareIncluding(String originId) {
    return groupQuorum.isMetBy(id -> !id.equals(originId) && !hasFailed(id))
        ? new WriteQuorum.ShardCounts(draft.geometry().n(), quorum, 0, failedCount()).spare()
        : 0;
  }

  private boolean hasFailed(String originId) {
    return shards.stream()
        .anyMatch(shard -> shard.failure() != null && shard.location().originId().equals(originId));
  }

  private boolean isDurable(String originId) {
    return shards.stream()
        .anyMatch(shard -> shard.isDurable() && shard.location().originId().equals(originId));
  }

  private int failedCount() {
    return (int) shards.stream().filter(shard -> shard.failure() != null).count();
  }

  private KintsugiException quorumFailure(String reason) {
    var failedShards = shards.stream().filter(shard -> shard.failure() != null).toList();
    var causes =
        failedShards.stream()
            .map(shard ->
                shard.location().originId() + ": " + Objects.requireNonNull(shard.failure()).text())
            .toList();
    boolean allFull =
        !failedShards.isEmpty()
            && failedShards.stream()
                .map(ShardWrite::failure)
                .filter(Objects::nonNull)
                .allMatch(failure -> failure.is(FailureCode.STORAGE_ERROR));
    var code = allFull ? FailureCode.STORAGE_ERROR : FailureCode.UNAVAILABLE;
    return KintsugiException.of(code, reason + " " + causes);
  }

  private void waitAtMost(long nanos) {
    if (stragglerTimer == null) {
      stragglerTimer = env.after(Duration.ofNanos(nanos), this::complete);
    }
  }

  private void complete() {
    var timeout =
        KintsugiException.of(
            FailureCode.TIMEOUT, "The shard was not durable within the straggler timeout");
    outcome.tryComplete(shards.stream().map(ShardWrite::location).toList());
    for (var shard : shards) {
      shard.drop(timeout);
      var failure = shard.failure();
      if (failure != null) {
        LOG.atWarn()
            .addKeyValue("bucket", draft.bucket())
            .addKeyValue("object", draft.key())
            .addKeyValue("code", failure.code())
            .log(
                "Shard write failed; continuing with quorum origin={} attempt={} reason=\"{}\"",
                shard.location().originId(),
                shard.location().attemptId(),
                failure.text());
      }
    }
  }

  private long medianNanos() {
    return StalledWriteDecision.median(
        shards.stream()
            .filter(ShardWrite::isDurable)
            .mapToLong(ShardWrite::flushLatencyNanos)
            .toArray());
  }
}
