package io.kintsugi.object.write;

import io.kintsugi.contract.model.ShardLocation;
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
  private final DataPathConfig settings;
  private final PartialManifest draft;
  private final int needed;
  private final List<Shard> shards = new ArrayList<>();
  private final Promise<List<ShardLocation>> outcome = Promise.promise();
  private boolean sent;
  private RuntimeEnvironment.@Nullable Timer straggling;

  /// A shard write, which ends as either durable or failed.
  interface Shard {
    boolean hasLanded();

    @Nullable KintsugiException gone();

    /// Returns the time from sending the last byte to the origin's confirmation.
    long landedAfterNanos();

    ShardLocation location();

    /// Abandons the write unless it is durable. Any data already written becomes an orphan.
    void drop(KintsugiException reason);
  }

  WriteQuorumTracker(
      RuntimeEnvironment env, DataPathConfig settings, PartialManifest draft, int needed) {
    this.env = env;
    this.settings = settings;
    this.draft = draft;
    this.needed = needed;
    outcome
        .future()
        .onComplete(_ -> {
          if (straggling != null) {
            straggling.cancel();
          }
        });
    // The first shards may have failed before the last were begun.
    outcome.future().onFailure(cause -> abort(KintsugiException.from(cause)));
  }

  void add(Shard shard) {
    shards.add(shard);
  }

  /// Completes when a quorum of shards is durable, or fails as soon as that is impossible.
  Future<List<ShardLocation>> outcome() {
    return outcome.future();
  }

  void sent() {
    sent = true;
    decide();
  }

  void abort(KintsugiException reason) {
    outcome.tryFail(reason);
    shards.forEach(shard -> shard.drop(reason));
  }

  /// Must be called whenever a shard becomes durable or fails.
  void decide() {
    if (outcome.future().isComplete()) {
      return;
    }
    int landed = (int) shards.stream().filter(Shard::hasLanded).count();
    int failed = failed();
    if (landed + failed == 0 && !sent) {
      return;
    }
    var tally = new WriteQuorum.Tally(draft.geometry().n(), needed, landed, failed);
    long graceNanos = settings.stragglerMillis() * 1_000_000;
    switch (WriteQuorum.decide(tally, medianNanos(), graceNanos)) {
      case WriteQuorum.Commit() -> commit();
      case WriteQuorum.Wait() -> {}
      case WriteQuorum.WaitAtMost(long nanos) -> waitAtMost(nanos);
      case WriteQuorum.Fail(String reason) -> abort(tooMany(reason));
    }
  }

  int failed() {
    return (int) shards.stream().filter(shard -> shard.gone() != null).count();
  }

  private KintsugiException tooMany(String reason) {
    var gone = shards.stream().filter(shard -> shard.gone() != null).toList();
    var causes =
        gone.stream()
            .map(shard ->
                shard.location().originId() + ": " + Objects.requireNonNull(shard.gone()).text())
            .toList();
    boolean full =
        gone.stream()
            .map(Shard::gone)
            .filter(Objects::nonNull)
            .allMatch(failure -> failure.is(FailureCode.STORAGE_ERROR));
    var code = full ? FailureCode.STORAGE_ERROR : FailureCode.UNAVAILABLE;
    return KintsugiException.of(code, reason + " " + causes);
  }

  private void waitAtMost(long nanos) {
    if (straggling == null) {
      straggling = env.after(Duration.ofNanos(nanos), this::commit);
    }
  }

  private void commit() {
    var late = KintsugiException.of(FailureCode.TIMEOUT, "The shard was not durable within the straggler timeout");
    outcome.tryComplete(shards.stream().map(Shard::location).toList());
    for (var shard : shards) {
      shard.drop(late);
      var gone = shard.gone();
      if (gone != null) {
        LOG.atWarn()
            .addKeyValue("bucket", draft.bucket())
            .addKeyValue("object", draft.key())
            .addKeyValue("code", gone.code())
            .log(
                "Shard write failed; continuing with quorum origin={} attempt={} reason=\"{}\"",
                shard.location().originId(),
                shard.location().attemptId(),
                gone.text());
      }
    }
  }

  private long medianNanos() {
    return StalledWriteDecision.median(
        shards.stream().filter(Shard::hasLanded).mapToLong(Shard::landedAfterNanos).toArray());
  }
}
