package io.kintsugi.object.read;

import io.kintsugi.common.OriginRank;
import io.kintsugi.common.OriginRouter;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.object.support.DataPathContext;
import io.kintsugi.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Reads the requested bytes of one stripe, with failover and hedging.
///
/// The reader selects sources again whenever a block arrives, fails, is late or fails verification,
/// and decodes as soon as all selected blocks are present. If too few shards remain, it retries the
/// unresponsive ones before it fails.
final class StripeReader {
  /// When most reads are slow, this node is probably the bottleneck, so they are replaced only
  /// after this multiple of the slow-read timeout.
  private static final int TIMEOUT = 4;

  private final RuntimeEnvironment env;
  private final HedgedReadController hedges;
  private final SegmentReader segment;
  private final int stripe;
  private final int firstShard;
  private final int lastShard;
  private final int k;
  private final boolean freshen;
  private final long slowNanos;
  private final long startedNanos;
  private final Promise<List<Buffer>> done = Promise.promise();

  /// Fixed for the duration of this stripe, so that rank changes do not trigger extra reads.
  private final Map<ShardReplica, Standing> standings = new HashMap<>();

  private final Map<ShardReplica, Asked> asked = new LinkedHashMap<>();
  private final Map<ShardReplica, byte[]> arrived = new HashMap<>();
  private final Map<ShardReplica, KintsugiException> failed = new HashMap<>();
  private final Set<ShardReplica> late = new HashSet<>();

  /// Late replicas for which alternatives are preferred.
  private final Set<ShardReplica> givenUp = new HashSet<>();

  /// The replaced replicas that caused an additional read.
  private final Set<ShardReplica> hedged = new HashSet<>();

  private RuntimeEnvironment.@Nullable Timer watch;
  private int freshlyAsked;
  private int retries;
  private boolean resting;
  private boolean busy;
  private boolean changed;

  /// @param poor true if the origin is a last resort
  private record Standing(OriginRank rank, boolean poor) {}

  /// @param openedStream true if no existing stream covered the block
  private record Asked(long nanos, boolean fresh) {}

  StripeReader(DataPathContext shop, SegmentReader segment, int stripe) {
    this.env = shop.env();
    this.hedges = shop.hedges();
    this.segment = segment;
    this.stripe = stripe;
    firstShard = segment.range().firstShard(stripe);
    lastShard = segment.range().lastShard(stripe);
    k = segment.range().striping().geometry().k();
    freshen = env.random().nextInt(OriginRouter.FRESHEN_ONE_IN) == 0;
    slowNanos = shop.settings().slowReadMillis() * 1_000_000;
    startedNanos = env.nanos();
  }

  Future<List<Buffer>> read() {
    step();
    return done.future().onComplete(_ -> unwatch());
  }

  private void step() {
    if (segment.isClosed()) {
      done.tryFail(KintsugiException.of(FailureCode.CANCELLED, "The read was cancelled"));
      return;
    }
    changed = true;
    while (changed && !busy && !resting && !done.future().isComplete()) {
      changed = false;
      var usable =
          segment.copies().stream()
              .filter(copy -> segment.isThere(copy) && !failed.containsKey(copy))
              .collect(Collectors.toMap(copy -> copy.at().attemptId(), copy -> copy));
      var candidates = usable.values().stream().map(this::candidate).toList();
      switch (ReadSourceSelection.choose(k, firstShard, lastShard, candidates, freshen)) {
        case ReadSourceSelection.Direct(var shards) -> use(shards, usable);
        case ReadSourceSelection.Rebuild(var shards) -> use(shards, usable);
        case ReadSourceSelection.Lost() -> lost(usable);
      }
    }
  }

  private ReadSourceSelection.Candidate candidate(ShardReplica copy) {
    var standing = standings.computeIfAbsent(copy, _ -> standing(copy.at().originId()));
    return new ReadSourceSelection.Candidate(
        copy.at().index(), copy.at().attemptId(), hope(copy, standing), standing.rank());
  }

  private Standing standing(String originId) {
    var rank = hedges.rank(originId);
    return new Standing(rank, rank.tier() == OriginRank.Tier.UNHEALTHY || hedges.dawdles(originId));
  }

  private ReadSourceSelection.Hope hope(ShardReplica copy, Standing standing) {
    if (arrived.containsKey(copy)) {
      return ReadSourceSelection.Hope.ARRIVED;
    }
    if (givenUp.contains(copy)) {
      return ReadSourceSelection.Hope.LATE;
    }
    return copy.isSuspect() || standing.poor()
        ? ReadSourceSelection.Hope.POOR
        : ReadSourceSelection.Hope.GOOD;
  }

  private void use(List<ReadSourceSelection.Candidate> shards, Map<String, ShardReplica> usable) {
    var copies = shards.stream().map(shard -> usable.get(shard.attemptId())).toList();
    if (copies.stream().allMatch(arrived::containsKey)) {
      decode(copies);
      return;
    }
    busy = true;
    var fresh = copies.stream().filter(copy -> !asked.containsKey(copy)).toList();
    if (!fresh.isEmpty()) {
      unwatch();
    }
    fresh.forEach(this::ask);
    busy = false;
    watch();
  }

  private void ask(ShardReplica copy) {
    boolean fresh = !segment.isUnderWay(copy, stripe);
    asked.put(copy, new Asked(env.nanos(), fresh));
    if (fresh) {
      freshlyAsked++;
      hedges.asked();
    }
    segment
        .block(copy, stripe, retries > 0)
        .onSuccess(block -> arrived.put(copy, block))
        .onFailure(cause -> failed.put(copy, KintsugiException.from(cause)))
        .onComplete(block -> {
          if (block.succeeded() || late.contains(copy)) {
            took(copy);
          }
          stepUnlessBusy();
        });
  }

  /// Records the latency if this was the first block of its stream.
  private void took(ShardReplica copy) {
    var since = asked.get(copy);
    if (since != null && since.fresh()) {
      hedges.took(copy.at().originId(), env.nanos() - since.nanos(), late.contains(copy));
    }
  }

  private void stepUnlessBusy() {
    changed = true;
    if (!busy) {
      step();
    }
  }

  private List<ShardReplica> waiting() {
    return asked.keySet().stream()
        .filter(copy -> !arrived.containsKey(copy) && !failed.containsKey(copy))
        .toList();
  }

  private long waitedNanos(ShardReplica copy) {
    return env.nanos() - Objects.requireNonNull(asked.get(copy)).nanos();
  }

  private void unwatch() {
    if (watch != null) {
      watch.cancel();
      watch = null;
    }
  }

  /// Schedules a check for when the next pending read becomes late or reaches the slow-read
  /// timeout.
  private void watch() {
    if (watch != null || done.future().isComplete()) {
      return;
    }
    long pause = Long.MAX_VALUE;
    for (var copy : waiting()) {
      if (!givenUp.contains(copy)) {
        long limit = late.contains(copy) ? slowNanos : hedges.lateNanos(copy.at().originId());
        long waited = waitedNanos(copy);
        pause = Math.min(pause, waited < limit ? limit - waited : limit);
      }
    }
    if (pause < Long.MAX_VALUE) {
      watch = env.after(Duration.ofNanos(Math.max(1_000_000, pause)), this::look);
    }
  }

  private void look() {
    watch = null;
    for (var copy : waiting()) {
      if (!late.contains(copy) && waitedNanos(copy) >= hedges.lateNanos(copy.at().originId())) {
        hedge(copy);
      }
    }
    replaceSlow();
    watch();
  }

  private void hedge(ShardReplica copy) {
    var decision = hedges.decide(k, waiting().size(), asked.size());
    if (decision == HedgeDecision.ALL_DAWDLE || decision == HedgeDecision.POOL_IS_ILL) {
      return;
    }
    late.add(copy);
    if (decision == HedgeDecision.READ_ANOTHER) {
      int extra = giveUp(List.of(copy));
      if (extra > 0) {
        hedged.add(copy);
        hedges.hedged(extra);
      }
    }
  }

  /// Replaces reads that exceeded the slow-read timeout, regardless of the hedging budget.
  private void replaceSlow() {
    var waiting = waiting();
    var slow =
        waiting.stream()
            .filter(copy -> !givenUp.contains(copy) && waitedNanos(copy) >= slowNanos)
            .toList();
    boolean few = k == 1 || 2 * waiting.size() <= asked.size();
    if (!slow.isEmpty() && (few || env.nanos() - startedNanos > TIMEOUT * slowNanos)) {
      int extra = giveUp(slow);
      if (extra > 0) {
        hedges.replaced(extra);
      }
    }
  }

  /// Selects alternatives to these replicas and returns the number of newly opened streams.
  private int giveUp(List<ShardReplica> copies) {
    int before = freshlyAsked;
    givenUp.addAll(copies);
    copies.forEach(ShardReplica::suspect);
    stepUnlessBusy();
    return freshlyAsked - before;
  }

  private void decode(List<ShardReplica> copies) {
    busy = true;
    var range = segment.range();
    var decoder =
        new StripeDecoder(
            segment.writeId(), range.striping(), stripe, range.from(stripe), range.to(stripe));
    var reads =
        copies.stream()
            .map(copy ->
                new StripeDecoder.Read(
                    copy.at().index(), Objects.requireNonNull(arrived.get(copy))))
            .toList();
    int bytes = reads.size() * range.striping().cellBytes(stripe);
    OrderedComputeQueue.run(env, bytes, () -> decoder.decode(reads))
        .onSuccess(outcome -> decoded(copies, outcome))
        .onFailure(done::tryFail);
  }

  private void decoded(List<ShardReplica> copies, StripeDecoder.Outcome outcome) {
    busy = false;
    switch (outcome) {
      case StripeDecoder.Outcome.Good(var pieces) -> {
        leaveLosers();
        done.tryComplete(pieces);
      }
      case StripeDecoder.Outcome.Bad(var findings) -> {
        for (var finding : findings) {
          copies.stream()
              .filter(copy -> copy.at().index() == finding.index())
              .forEach(copy -> corrupt(copy, finding));
        }
        step();
      }
    }
  }

  /// Cancels slow reads that were not needed. Streams that other stripes wait for stay open.
  private void leaveLosers() {
    for (var copy : waiting()) {
      if (copy.isSuspect()) {
        if (late.contains(copy)) {
          took(copy);
        }
        if (hedged.contains(copy)) {
          hedges.won();
        }
        copy.leave(stripe);
      }
    }
  }

  private void corrupt(ShardReplica copy, StripeDecoder.Finding finding) {
    arrived.remove(copy);
    failed.put(copy, KintsugiException.of(FailureCode.CORRUPT, finding.verdict().toString()));
    copy.suspect();
    segment.damaged(copy, ShardStatus.CORRUPT, "block %d: %s".formatted(stripe, finding.verdict()));
  }

  /// Handles a shortage of shards. Retries if unresponsive origins could make up the difference.
  private void lost(Map<String, ShardReplica> usable) {
    var sound = usable.values().stream().map(copy -> copy.at().index()).collect(Collectors.toSet());
    var silent =
        failed.entrySet().stream()
            .filter(entry -> isSilent(entry.getKey(), entry.getValue()))
            .toList();
    long unreachable =
        silent.stream()
            .map(entry -> entry.getKey().at().index())
            .filter(index -> !sound.contains(index))
            .distinct()
            .count();
    boolean mayReturn = ReadSourceSelection.mayReturn(k, sound.size(), (int) unreachable);
    boolean worthwhile =
        silent.stream().anyMatch(entry -> RetryPolicy.isWorthwhile(entry.getValue()));
    if (mayReturn && worthwhile && retries < RetryPolicy.DELAYS.size()) {
      resting = true;
      env.after(RetryPolicy.DELAYS.get(retries++), this::retry);
      return;
    }
    var details = new TreeMap<String, String>();
    failed.forEach((copy, failure) -> details.put(copy.at().originId(), failure.text()));
    var reasons = details.toString();
    if (mayReturn) {
      details.put("what", "NO_ORIGIN_AVAILABLE");
    }
    done.tryFail(
        new KintsugiException(
            mayReturn ? FailureCode.UNAVAILABLE : FailureCode.CORRUPT,
            "Cannot read stripe: %d shards required, %d intact, %d unreachable %s"
                .formatted(k, sound.size(), unreachable, reasons),
            details));
  }

  /// Returns whether the read failed without evidence of damage.
  private static boolean isSilent(ShardReplica copy, KintsugiException failure) {
    var lost = copy.lost();
    boolean damaged = lost != null && lost.isDamage();
    return !damaged && !failure.is(FailureCode.CORRUPT);
  }

  /// Requests the unresponsive replicas again.
  private void retry() {
    resting = false;
    var silent =
        failed.entrySet().stream()
            .filter(entry -> isSilent(entry.getKey(), entry.getValue()))
            .map(Map.Entry::getKey)
            .toList();
    silent.forEach(copy -> {
      failed.remove(copy);
      asked.remove(copy);
      late.remove(copy);
      givenUp.remove(copy);
    });
    step();
  }
}
