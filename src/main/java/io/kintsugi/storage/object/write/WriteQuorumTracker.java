package io.kintsugi.storage.object.write;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.InvariantCheck.ThreadConfinement;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.kintsugi.storage.object.support.OriginStateCache;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Waits until a quorum of a segment's shards is durable. If too many shard writes fail, it aborts
/// the rest, unless its [WriteFallback] reads them back.
///
/// A shard that lags behind its peers is dropped if its origin confirms a stall, and if the quorum
/// or the fallback can do without it. Otherwise the write keeps waiting.
final class WriteQuorumTracker {
  private static final Logger LOG = LoggerFactory.getLogger(WriteQuorumTracker.class);

  private final ThreadConfinement confinement = new ThreadConfinement();
  private final RuntimeEnvironment env;
  private final DataPathConfig config;
  private final PartialManifest draft;
  private final RemoteShardPlan plan;
  private final int quorum;
  private final GroupQuorum groupQuorum;
  private final List<ShardWrite> shards = new ArrayList<>();
  private final List<ShardLocation> deferred = new ArrayList<>();
  private final Promise<List<ShardLocation>> outcome = TraceContext.newPromise();
  private final SlowShardMonitor slowShards;
  private final OriginStateCache originStates;
  private final WriteFallback fallback;

  /// The lagging shards whose origins are being asked.
  private final List<ShardWrite> suspects = new ArrayList<>();

  private boolean allSent;

  /// Whether a new write could do without the lost origins. Asked when `failedWhenAsked` were lost.
  private Future<Boolean> replaceable = Future.succeededFuture(false);

  private int failedWhenAsked = -1;

  private RuntimeEnvironment.@Nullable Timer stragglerTimer;

  /// A shard write, which ends as either durable or failed.
  interface ShardWrite {
    boolean isDurable();

    @Nullable KintsugiException failure();

    /// Returns the time from sending the last byte to the origin's confirmation.
    long flushLatencyNanos();

    /// Returns for how long the write has been waiting for the origin, or 0 if it is not.
    long waitingNanos(long nowNanos);

    /// Returns the longest wait for the origin that has ended.
    long longestWaitNanos();

    ShardLocation location();

    /// Abandons the write unless it is durable.
    void drop(KintsugiException reason);
  }

  WriteQuorumTracker(
      SegmentWriterContext context,
      PartialManifest draft,
      RemoteShardPlan plan,
      WriteFallback fallback) {
    env = context.env();
    config = context.config();
    slowShards = context.slowShards();
    originStates = context.readers().origins();
    this.fallback = fallback;
    this.draft = draft;
    this.plan = plan;
    quorum = plan.quorum();
    groupQuorum = GroupQuorum.of(draft.geometry(), quorum, plan.origins());
    outcome
        .future()
        .onComplete(_ -> {
          if (stragglerTimer != null) {
            stragglerTimer.cancel();
          }
        });
    // The first shards may have failed before the last were begun.
    outcome.future().onFailure(cause -> abort(KintsugiException.from(cause)));
    slowShards.watch(outcome.future(), this::checkLaggingShards);
  }

  void add(ShardWrite shard) {
    assert confinement.holds();
    shards.add(shard);
  }

  /// Records the shard as deferred if the plan says so. It must then not be written.
  boolean deferIfPlanned(ShardLocation target) {
    boolean planned = plan.deferred().contains(target.originId());
    if (planned) {
      deferred.add(ShardLocation.ofDeferred(target.index(), target.attemptId(), target.originId()));
    }
    return planned;
  }

  /// Returns whether the write waits for the shard although the quorum could do without it.
  boolean isAwaited(ShardWrite shard) {
    return plan.awaited().contains(shard.location().originId())
        && !shard.isDurable()
        && shard.failure() == null;
  }

  private int sentCount() {
    return draft.geometry().n() - plan.deferred().size();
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
    assert confinement.holds();
    outcome.tryFail(reason);
    shards.forEach(shard -> shard.drop(reason));
  }

  /// Must be called whenever a shard becomes durable or fails.
  void evaluate() {
    assert confinement.holds();
    if (outcome.future().isComplete()) {
      return;
    }
    int durable = (int) shards.stream().filter(ShardWrite::isDurable).count();
    int failed = failedCount();
    if (durable + failed == 0 && !allSent) {
      return;
    }
    var counts = new WriteQuorum.ShardCounts(sentCount(), quorum, durable, failed);
    long graceNanos = config.stragglerMillis() * 1_000_000;
    var decision = WriteQuorum.decide(counts, medianNanos(), graceNanos);
    if (!groupQuorum.isMetBy(this::mayHaveShard)) {
      decision =
          new WriteQuorum.Fail(
              "Write quorum not reached: the remaining shards would not survive the loss of a node");
    } else if (!(decision instanceof WriteQuorum.Fail) && !groupQuorum.isMetBy(this::isDurable)) {
      decision = new WriteQuorum.Wait();
    }
    if (decision instanceof WriteQuorum.Fail && (canReadBack(failed) || lacksOnlySpace())) {
      if (failedWhenAsked != failed) {
        failedWhenAsked = failed;
        replaceable = fallback.canDoWithout(lostOrigins()).otherwise(false);
        replaceable.onComplete(_ -> evaluate());
        return;
      }
      if (!replaceable.isComplete()) {
        return;
      }
      if (replaceable.result() && canReadBack(failed)) {
        var readable =
            new WriteQuorum.ShardCounts(counts.shards(), draft.geometry().k(), durable, failed);
        decision = WriteQuorum.decide(readable, medianNanos(), graceNanos);
      }
    }
    switch (decision) {
      case WriteQuorum.Commit() -> complete();
      case WriteQuorum.Wait() -> {}
      case WriteQuorum.WaitAtMost(long nanos) -> waitAtMost(nanos);
      case WriteQuorum.Fail(String reason) -> abort(quorumFailure(reason));
    }
  }

  private boolean canReadBack(int failed) {
    return fallback.readsBack() && sentCount() - failed >= draft.geometry().k();
  }

  /// Returns whether shards have failed, and all of them because their origins are full.
  private boolean lacksOnlySpace() {
    var failures = shards.stream().map(ShardWrite::failure).filter(Objects::nonNull).toList();
    return !failures.isEmpty()
        && failures.stream().allMatch(failure -> failure.is(FailureCode.STORAGE_ERROR));
  }

  boolean hasQuorum() {
    return shards.stream().filter(ShardWrite::isDurable).count() >= quorum
        && groupQuorum.isMetBy(this::isDurable);
  }

  /// Returns the origins whose shard has failed or was dropped.
  Set<String> lostOrigins() {
    return shards.stream()
        .filter(shard -> shard.failure() != null)
        .map(shard -> shard.location().originId())
        .collect(Collectors.toCollection(HashSet::new));
  }

  private void checkLaggingShards() {
    assert confinement.holds();
    long nowNanos = env.nanos();
    for (var shard : shards) {
      if (isLagging(shard, nowNanos) && !suspects.contains(shard)) {
        suspects.add(shard);
        slowShards
            .checkStall(shard.location().originId())
            .compose(stalled -> stalled ? dropIfReplaceable(shard) : Future.succeededFuture())
            .onComplete(_ -> suspects.remove(shard));
      }
    }
  }

  private boolean isLagging(ShardWrite shard, long nowNanos) {
    long waitingNanos = shard.waitingNanos(nowNanos);
    return waitingNanos > StalledWriteDecision.MIN_LAG_NANOS
        && (isKnownToBeStalled(shard)
            || StalledWriteDecision.isLagging(
                waitingNanos,
                shards.stream()
                    .filter(peer -> !peer.equals(shard) && peer.failure() == null)
                    .mapToLong(
                        peer -> Math.max(peer.longestWaitNanos(), peer.waitingNanos(nowNanos)))
                    .toArray()));
  }

  private boolean isKnownToBeStalled(ShardWrite shard) {
    var origin = originStates.find(shard.location().originId());
    return origin != null && origin.stalled();
  }

  private Future<?> dropIfReplaceable(ShardWrite shard) {
    var originId = shard.location().originId();
    if (shard.waitingNanos(env.nanos()) == 0) {
      return Future.succeededFuture();
    }
    var reason = KintsugiException.of(FailureCode.TIMEOUT, "The origin has stalled");
    if (spareIncluding(originId) > 0) {
      shard.drop(reason);
      return Future.succeededFuture();
    }
    if (fallback.awaitsStalledOrigins()) {
      return Future.succeededFuture();
    }
    var lost = lostOrigins();
    lost.add(originId);
    return fallback
        .canDoWithout(lost)
        .onSuccess(possible -> {
          // The answer does not cover shards that were lost in the meantime.
          if (possible
              && lost.containsAll(lostOrigins())
              && (!fallback.readsBack() || canReadBack(lost.size()))) {
            shard.drop(reason);
          }
        });
  }

  /// Returns how many more shards may fail if the one on this origin is among them.
  int spareIncluding(String originId) {
    return groupQuorum.isMetBy(id -> !id.equals(originId) && mayHaveShard(id))
        ? new WriteQuorum.ShardCounts(sentCount(), quorum, 0, failedCount()).spare()
        : 0;
  }

  private boolean mayHaveShard(String originId) {
    return !plan.deferred().contains(originId) && !hasFailed(originId);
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

  /// Clients do not retry after STORAGE_ERROR, so it is reported only if no other origin has room.
  private KintsugiException quorumFailure(String reason) {
    var causes =
        shards.stream()
            .filter(shard -> shard.failure() != null)
            .map(shard ->
                shard.location().originId() + ": " + Objects.requireNonNull(shard.failure()).text())
            .toList();
    var text = reason + " " + causes;
    if (!lacksOnlySpace()) {
      return KintsugiException.unavailable(text);
    }
    return replaceable.result()
        ? KintsugiException.unavailable(text + ". Other origins have room. Retry the request.")
        : KintsugiException.of(
            FailureCode.STORAGE_ERROR, text + ". " + WriteLayoutDecision.PURGE_ADVICE);
  }

  private void waitAtMost(long nanos) {
    if (stragglerTimer == null && shards.stream().noneMatch(this::isAwaited)) {
      stragglerTimer = env.after(Duration.ofNanos(nanos), this::complete);
    }
  }

  private void complete() {
    assert confinement.holds();
    var timeout =
        KintsugiException.of(
            FailureCode.TIMEOUT, "The shard was not durable within the straggler timeout");
    outcome.tryComplete(
        Stream.concat(shards.stream().map(ShardWrite::location), deferred.stream())
            .sorted(Comparator.comparingInt(ShardLocation::index))
            .toList());
    for (var shard : shards) {
      if (shard.waitingNanos(env.nanos()) > 0) {
        // This write need not wait, but later ones should avoid a stalled origin.
        slowShards.checkStall(shard.location().originId());
      }
      shard.drop(timeout);
      var failure = shard.failure();
      if (failure != null) {
        LOG.atWarn()
            .addKeyValue("bucket", draft.bucket())
            .addKeyValue("object", draft.key())
            .addKeyValue("code", failure.code())
            .log(
                "Shard write failed; continuing without it origin={} attempt={} reason=\"{}\"",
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
