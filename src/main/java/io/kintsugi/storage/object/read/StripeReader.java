package io.kintsugi.storage.object.read;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.OriginRouter;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Reads the requested bytes of one stripe, with failover and hedging.
///
/// A stripe that is in this node's page cache takes one request. Any other is read from shard
/// streams. The reader selects sources again whenever a block fails, is late or fails verification,
/// and decodes as soon as all selected blocks are present. If too few shards remain, it retries the
/// unresponsive ones before it fails.
///
/// Remote origins are slow or metered, so they are held in reserve while `k` local shards respond.
/// A local read that is merely late is not hedged to them.
final class StripeReader {
  /// When most reads are slow, this node is probably the bottleneck, so they are replaced only
  /// after this multiple of the slow-read timeout.
  private static final int ALL_SLOW_TIMEOUT_FACTOR = 4;

  /// A remote origin replaces a local read only after this multiple of the slow-read timeout.
  private static final int REMOTE_TIMEOUT_FACTOR = 4;

  /// About the time that it takes to decode a stripe.
  private static final long DECODE_NANOS = 2_000_000;

  private final RuntimeEnvironment env;
  private final HedgedReadController hedging;
  private final SegmentReader segment;
  private final int stripe;
  private final int firstShard;
  private final int lastShard;
  private final int k;
  private final boolean explore;
  private final long slowNanos;
  private final long startedNanos;
  private final Promise<List<Buffer>> done = Promise.promise();

  /// Fixed for the duration of this stripe, so that rank changes do not trigger extra reads.
  private final Map<ShardReplica, OriginRating> ratings = new HashMap<>();

  private final Map<ShardReplica, BlockRequest> requests = new LinkedHashMap<>();
  private final Map<ShardReplica, Buffer> arrived = new HashMap<>();
  private final Map<ShardReplica, KintsugiException> failed = new HashMap<>();
  private final Set<ShardReplica> late = new HashSet<>();

  /// Late replicas for which alternatives are preferred.
  private final Set<ShardReplica> replaced = new HashSet<>();

  /// The replaced replicas that caused an additional read.
  private final Set<ShardReplica> hedged = new HashSet<>();

  private List<ShardReplica> selected = List.of();
  private RuntimeEnvironment.@Nullable Timer hedgeTimer;
  private int streamsOpened;
  private int retries;
  private boolean remoteInReserve;
  private boolean backingOff;
  private boolean busy;
  private boolean changed;

  /// @param poor true if the origin is a last resort
  private record OriginRating(OriginRank rank, boolean poor) {}

  /// @param openedStream true if no existing stream covered the block
  private record BlockRequest(long startNanos, boolean openedStream) {}

  StripeReader(
      RuntimeEnvironment env, HedgedReadController hedging, SegmentReader segment, int stripe) {
    this.env = env;
    this.hedging = hedging;
    this.segment = segment;
    this.stripe = stripe;
    firstShard = segment.range().firstShard(stripe);
    lastShard = segment.range().lastShard(stripe);
    k = segment.range().layout().geometry().k();
    explore = env.random().nextInt(OriginRouter.EXPLORE_ONE_IN) == 0;
    slowNanos = hedging.slowNanos();
    startedNanos = env.nanos();
  }

  Future<List<Buffer>> read() {
    return segment.readCached(stripe, this::selectSources, this::readFromStreams);
  }

  /// Returns the shards that a read would start with now.
  List<ShardReplica> selectSources() {
    var usable = usableReplicas();
    return switch (select(usable)) {
      case ReadSourceSelection.Direct(var shards) -> toReplicas(shards, usable);
      case ReadSourceSelection.Rebuild(var shards) -> toReplicas(shards, usable);
      case ReadSourceSelection.Insufficient() -> List.of();
    };
  }

  private Future<List<Buffer>> readFromStreams() {
    selectAndRead();
    return done.future()
        .onFailure(_ -> arrived.values().forEach(BufferLease::release))
        .onComplete(_ -> cancelHedgeTimer());
  }

  private void selectAndRead() {
    if (segment.isClosed()) {
      done.tryFail(KintsugiException.cancelled("The read was cancelled"));
      return;
    }
    changed = true;
    while (changed && !busy && !backingOff && !done.future().isComplete()) {
      changed = false;
      var usable = usableReplicas();
      switch (select(usable)) {
        case ReadSourceSelection.Direct(var shards) -> readOrDecode(toReplicas(shards, usable));
        case ReadSourceSelection.Rebuild(var shards) -> readOrDecode(toReplicas(shards, usable));
        case ReadSourceSelection.Insufficient() -> retryOrFail(usable);
      }
    }
  }

  /// Returns the replicas by attempt id.
  private Map<String, ShardReplica> usableReplicas() {
    var usable = new LinkedHashMap<String, ShardReplica>();
    for (var replica : segment.replicas()) {
      if (segment.isReadable(replica) && !failed.containsKey(replica)) {
        usable.put(replica.location().attemptId(), replica);
      }
    }
    return usable;
  }

  private ReadSourceSelection select(Map<String, ShardReplica> usable) {
    return ReadSourceSelection.choose(
        k, firstShard, lastShard, selectCandidates(usable.values()), explore);
  }

  private static List<ShardReplica> toReplicas(
      List<ReadSourceSelection.Candidate> shards, Map<String, ShardReplica> usable) {
    var replicas = new ArrayList<ShardReplica>(shards.size());
    for (var shard : shards) {
      replicas.add(Objects.requireNonNull(usable.get(shard.attemptId())));
    }
    return replicas;
  }

  private List<ReadSourceSelection.Candidate> selectCandidates(Collection<ShardReplica> usable) {
    remoteInReserve = hasRemote(usable) && countResponsiveLocalShards(usable) >= k;
    var candidates = new ArrayList<ReadSourceSelection.Candidate>(usable.size());
    for (var replica : usable) {
      if (!remoteInReserve || !isRemote(replica) || arrived.containsKey(replica)) {
        candidates.add(toCandidate(replica));
      }
    }
    return candidates;
  }

  private boolean hasRemote(Collection<ShardReplica> replicas) {
    for (var replica : replicas) {
      if (isRemote(replica)) {
        return true;
      }
    }
    return false;
  }

  private long countResponsiveLocalShards(Collection<ShardReplica> replicas) {
    return replicas.stream()
        .filter(this::isResponsiveAndLocal)
        .mapToInt(replica -> replica.location().index())
        .distinct()
        .count();
  }

  private boolean isRemote(ShardReplica replica) {
    return ratingOf(replica).rank().remote();
  }

  private boolean isResponsiveAndLocal(ShardReplica replica) {
    return !isRemote(replica)
        && !replica.isSilent()
        && ratingOf(replica).rank().tier() != OriginRank.Tier.UNHEALTHY
        && !hedging.isStalled(replica.location().originId());
  }

  private OriginRating ratingOf(ShardReplica replica) {
    return ratings.computeIfAbsent(replica, _ -> rateOrigin(replica.location().originId()));
  }

  private ReadSourceSelection.Candidate toCandidate(ShardReplica replica) {
    var rating = ratingOf(replica);
    return new ReadSourceSelection.Candidate(
        replica.location().index(),
        replica.location().attemptId(),
        preferenceOf(replica, rating),
        rating.rank(),
        hedging.isOnOtherNode(replica.location().originId()));
  }

  private OriginRating rateOrigin(String originId) {
    var rank = hedging.rank(originId);
    return new OriginRating(
        rank, rank.tier() == OriginRank.Tier.UNHEALTHY || hedging.isSlow(originId));
  }

  private ReadSourceSelection.Preference preferenceOf(ShardReplica replica, OriginRating rating) {
    if (arrived.containsKey(replica)) {
      return ReadSourceSelection.Preference.ARRIVED;
    }
    if (replaced.contains(replica)) {
      return ReadSourceSelection.Preference.LATE;
    }
    if (replica.isSuspect() || rating.poor() || isOnSilentNode(replica)) {
      return ReadSourceSelection.Preference.POOR;
    }
    return replica.isPrefetched()
        ? ReadSourceSelection.Preference.PREFETCHED
        : ReadSourceSelection.Preference.GOOD;
  }

  /// A paused node delays all its disks, so a late read should not be replaced by another one on
  /// the same node. Otherwise each of them would be waited for in turn.
  private boolean isOnSilentNode(ShardReplica replica) {
    if (replaced.isEmpty() || requests.containsKey(replica)) {
      return false;
    }
    var originId = replica.location().originId();
    Predicate<ShardReplica> onSameNode =
        other -> hedging.shareRemoteNode(originId, other.location().originId());
    return replaced.stream().anyMatch(onSameNode)
        && arrived.keySet().stream().noneMatch(onSameNode);
  }

  private void readOrDecode(List<ShardReplica> replicas) {
    selected = replicas;
    if (replicas.stream().allMatch(arrived::containsKey)) {
      decode(replicas);
      return;
    }
    busy = true;
    var unrequested = replicas.stream().filter(replica -> !requests.containsKey(replica)).toList();
    if (!unrequested.isEmpty()) {
      cancelHedgeTimer();
    }
    unrequested.forEach(this::requestBlock);
    busy = false;
    scheduleHedgeTimer();
  }

  private void requestBlock(ShardReplica replica) {
    boolean openedStream = !segment.isInFlight(replica, stripe);
    requests.put(replica, new BlockRequest(env.nanos(), openedStream));
    if (openedStream) {
      streamsOpened++;
      hedging.recordRead();
    }
    segment
        .readBlock(replica, stripe, retries > 0)
        .onSuccess(block -> arrived.put(replica, block))
        .onFailure(cause -> failed.put(replica, KintsugiException.from(cause)))
        .onComplete(block -> {
          if (block.succeeded() || late.contains(replica)) {
            recordLatency(replica);
          }
          if (block.succeeded() && 2 * arrived.size() > requests.size()) {
            replica.addOverdue(
                waitedNanos(replica) - hedging.hedgeDelayNanos(replica.location().originId()));
          }
          if (!isUneventful()) {
            onStateChanged();
          } else if (arrived.size() == selected.size()) {
            decode(selected);
          }
        });
  }

  /// Returns whether only the first selection was requested and nothing speaks against it.
  private boolean isUneventful() {
    return !busy
        && !done.future().isComplete()
        && requests.size() == selected.size()
        && failed.isEmpty()
        && selected.stream().noneMatch(ShardReplica::isSuspect);
  }

  /// Records the latency if this was the first block of its stream.
  private void recordLatency(ShardReplica replica) {
    var request = requests.get(replica);
    if (request != null && request.openedStream()) {
      hedging.recordLatency(
          replica.location().originId(),
          env.nanos() - request.startNanos(),
          late.contains(replica));
    }
  }

  private void onStateChanged() {
    changed = true;
    if (!busy) {
      selectAndRead();
    }
  }

  private List<ShardReplica> pendingReplicas() {
    return requests.keySet().stream()
        .filter(replica -> !arrived.containsKey(replica) && !failed.containsKey(replica))
        .toList();
  }

  private long waitedNanos(ShardReplica replica) {
    return env.nanos() - Objects.requireNonNull(requests.get(replica)).startNanos();
  }

  /// After a hedge, the rest of the segment is decoded. A shard may therefore cause as much delay
  /// as that would, before it is hedged like that of a short read.
  private long hedgeDelayNanos(ShardReplica replica) {
    long decodeNanos = k == 1 ? 0 : DECODE_NANOS * (segment.range().lastStripe() - stripe);
    long delayNanos = hedging.hedgeDelayNanos(replica.location().originId());
    return Math.min(slowNanos, delayNanos + Math.max(0, decodeNanos - replica.overdueNanos()));
  }

  private void cancelHedgeTimer() {
    if (hedgeTimer != null) {
      hedgeTimer.cancel();
      hedgeTimer = null;
    }
  }

  /// Schedules a check for when the next pending read becomes late or reaches the slow-read
  /// timeout.
  private void scheduleHedgeTimer() {
    if (hedgeTimer != null || done.future().isComplete()) {
      return;
    }
    long delayNanos = Long.MAX_VALUE;
    for (var replica : pendingReplicas()) {
      if (!replaced.contains(replica) || remoteInReserve) {
        long limit =
            late.contains(replica) || replaced.contains(replica)
                ? slowNanos
                : hedgeDelayNanos(replica);
        long waited = waitedNanos(replica);
        delayNanos = Math.min(delayNanos, waited < limit ? limit - waited : limit);
      }
    }
    if (delayNanos < Long.MAX_VALUE) {
      hedgeTimer = env.after(Duration.ofNanos(Math.max(1_000_000, delayNanos)), this::onHedgeTimer);
    }
  }

  private void onHedgeTimer() {
    hedgeTimer = null;
    for (var replica : pendingReplicas()) {
      if (!late.contains(replica)
          && !replaced.contains(replica)
          && waitedNanos(replica) >= hedgeDelayNanos(replica)) {
        hedge(replica);
      }
    }
    replaceSlow();
    releaseRemoteReserve();
    scheduleHedgeTimer();
  }

  private void hedge(ShardReplica replica) {
    var decision = hedging.decide(k, pendingReplicas().size(), requests.size());
    if (decision == HedgeDecision.MOST_READS_LATE
        || decision == HedgeDecision.MOST_ORIGINS_IMPAIRED) {
      return;
    }
    late.add(replica);
    if (decision == HedgeDecision.READ_ANOTHER) {
      int extraReads = replace(List.of(replica));
      if (extraReads > 0) {
        hedged.add(replica);
        hedging.recordHedges(extraReads);
      }
    }
  }

  /// Replaces reads that exceeded the slow-read timeout, regardless of the hedging budget.
  private void replaceSlow() {
    var pending = pendingReplicas();
    var slow =
        pending.stream()
            .filter(replica -> !replaced.contains(replica) && waitedNanos(replica) >= slowNanos)
            .toList();
    boolean minorityPending = k == 1 || 2 * pending.size() <= requests.size();
    if (!slow.isEmpty()
        && (minorityPending || env.nanos() - startedNanos > ALL_SLOW_TIMEOUT_FACTOR * slowNanos)) {
      int extraReads = replace(slow);
      if (extraReads > 0) {
        hedging.recordReplacements(extraReads);
      }
    }
  }

  private void releaseRemoteReserve() {
    var silent =
        pendingReplicas().stream()
            .filter(replica -> waitedNanos(replica) >= REMOTE_TIMEOUT_FACTOR * slowNanos)
            .toList();
    if (remoteInReserve && !silent.isEmpty()) {
      silent.forEach(ShardReplica::markSilent);
      int extraReads = replace(silent);
      if (extraReads > 0) {
        hedging.recordReplacements(extraReads);
      }
    }
  }

  /// Selects alternatives to these replicas and returns the number of newly opened streams.
  private int replace(List<ShardReplica> replicas) {
    int before = streamsOpened;
    replaced.addAll(replicas);
    replicas.forEach(ShardReplica::markSuspect);
    onStateChanged();
    return streamsOpened - before;
  }

  private void decode(List<ShardReplica> replicas) {
    busy = true;
    var decoder = segment.decoder(stripe);
    var reads =
        replicas.stream()
            .map(replica ->
                new StripeDecoder.SourceBlock(
                    replica.location().index(), Objects.requireNonNull(arrived.get(replica))))
            .toList();
    OrderedComputeQueue.run(env, decoder.costBytes(reads), () -> decoder.decode(reads))
        .onSuccess(outcome -> onDecoded(replicas, outcome))
        .onFailure(done::tryFail);
  }

  private void onDecoded(List<ShardReplica> replicas, StripeDecoder.Outcome outcome) {
    busy = false;
    switch (outcome) {
      case StripeDecoder.Outcome.Decoded(var buffers) -> {
        cancelUnusedReads();
        done.tryComplete(buffers);
      }
      case StripeDecoder.Outcome.Corrupt(var findings) -> {
        for (var finding : findings) {
          replicas.stream()
              .filter(replica -> replica.location().index() == finding.index())
              .forEach(replica -> onCorruptBlock(replica, finding));
        }
        selectAndRead();
      }
    }
  }

  /// Cancels slow reads that were not needed. Streams that other stripes wait for stay open.
  private void cancelUnusedReads() {
    for (var replica : pendingReplicas()) {
      if (replica.isSuspect()) {
        if (late.contains(replica)) {
          recordLatency(replica);
        }
        if (hedged.contains(replica)) {
          hedging.recordHedgeWon();
        }
        replica.cancelRead(stripe);
      }
    }
  }

  private void onCorruptBlock(ShardReplica replica, StripeDecoder.Finding finding) {
    arrived.remove(replica);
    failed.put(replica, KintsugiException.of(FailureCode.CORRUPT, finding.verdict().toString()));
    replica.markSuspect();
    segment.reportDamage(
        replica, ShardStatus.CORRUPT, "block %d: %s".formatted(stripe, finding.verdict()));
  }

  /// Handles a shortage of shards. Retries if unresponsive origins could make up the difference.
  private void retryOrFail(Map<String, ShardReplica> usable) {
    var intactIndexes =
        usable.values().stream()
            .map(replica -> replica.location().index())
            .collect(Collectors.toSet());
    var unresponsive =
        failed.entrySet().stream()
            .filter(entry -> isUnresponsive(entry.getKey(), entry.getValue()))
            .toList();
    long unreachable =
        unresponsive.stream()
            .map(entry -> entry.getKey().location().index())
            .filter(index -> !intactIndexes.contains(index))
            .distinct()
            .count();
    boolean recoverable =
        ReadSourceSelection.isRecoverable(k, intactIndexes.size(), (int) unreachable);
    boolean retryable =
        unresponsive.stream().anyMatch(entry -> RetryPolicy.isRetryable(entry.getValue()));
    if (recoverable && retryable && retries < RetryPolicy.DELAYS.size()) {
      backingOff = true;
      env.after(RetryPolicy.DELAYS.get(retries++), this::retry);
      return;
    }
    var details = new TreeMap<String, String>();
    failed.forEach(
        (replica, failure) -> details.put(replica.location().originId(), failure.text()));
    done.tryFail(
        KintsugiException.of(
                recoverable ? FailureCode.UNAVAILABLE : FailureCode.CORRUPT,
                "Cannot read stripe: %d shards required, %d intact, %d unreachable %s"
                    .formatted(k, intactIndexes.size(), unreachable, details),
                recoverable ? FailureReason.NO_ORIGIN_AVAILABLE : null)
            .withDetails(details));
  }

  /// Returns whether the read failed without evidence of damage.
  private static boolean isUnresponsive(ShardReplica replica, KintsugiException failure) {
    var status = replica.failureStatus();
    boolean damaged = status != null && status.isDamage();
    return !damaged && !failure.is(FailureCode.CORRUPT);
  }

  /// Requests the unresponsive replicas again.
  private void retry() {
    backingOff = false;
    var unresponsive =
        failed.entrySet().stream()
            .filter(entry -> isUnresponsive(entry.getKey(), entry.getValue()))
            .map(Map.Entry::getKey)
            .toList();
    unresponsive.forEach(replica -> {
      failed.remove(replica);
      requests.remove(replica);
      late.remove(replica);
      replaced.remove(replica);
    });
    selectAndRead();
  }
}
