package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueRestripes;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.BackfillsEnqueued;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueBackfills;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueTrims;
import io.kintsugi.contract.origin.CatalogOutageContract.FindNeededOrigins;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimsEnqueued;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Pages through all segments and queues heal tasks for those with a shard on an out origin, an
/// excess copy of a shard, or the wrong layout or storage class.
final class BackfillScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(BackfillScheduler.class);
  private static final int PAGE_SEGMENTS = 2_000;
  private static final int RESTRIPE_PAGE_SEGMENTS = 5_000;

  private final RuntimeEnvironment env;
  private final Runnable beforePage;

  /// @param beforePage may throw to end the sweep
  BackfillScheduler(RuntimeEnvironment env, Runnable beforePage) {
    this.env = env;
    this.beforePage = beforePage;
  }

  /// Segment counts of one sweep.
  ///
  /// @param waiting segments without a spare failure domain
  /// @param blocked segments with more origins out than their parity covers
  /// @param needed the number of out origins that hold a shard available nowhere else
  record RebuildCounts(long queued, long waiting, long blocked, int needed) {
    static final RebuildCounts NONE = new RebuildCounts(0, 0, 0, 0);

    RebuildCounts plus(BackfillsEnqueued page) {
      return new RebuildCounts(
          queued + page.enqueued(), waiting + page.waiting(), blocked + page.deferred(), needed);
    }
  }

  record TrimCounts(long queued, long skipped) {
    TrimCounts plus(TrimsEnqueued page) {
      return new TrimCounts(queued + page.enqueued(), skipped + page.skipped());
    }
  }

  /// The independent failures among the out origins that hold a shard available nowhere else.
  ///
  /// @param inClass for each out origin, those in its storage class
  record NeededCounts(int total, Map<String, Integer> inClass) {}

  /// @param origins all origins of the pool
  Future<NeededCounts> countNeeded(List<String> outOrigins, List<OriginState> origins) {
    return env.bus()
        .request(CatalogOutageContract.FIND_NEEDED_ORIGINS, new FindNeededOrigins(outOrigins))
        .map(needed ->
            new NeededCounts(
                OutagePolicy.countFailures(needed.originIds(), origins),
                outOrigins.stream()
                    .collect(
                        Collectors.toMap(
                            id -> id,
                            id ->
                                OutagePolicy.countFailuresInClassOf(
                                    id, needed.originIds(), origins)))));
  }

  /// @param onNeededCount receives the result of [#countNeeded] before any task is queued
  Future<RebuildCounts> queueRebuilds(
      List<String> outOrigins,
      List<OriginState> origins,
      List<CandidateOrigin> candidates,
      Consumer<NeededCounts> onNeededCount) {
    return countNeeded(outOrigins, origins)
        .compose(counts -> {
          onNeededCount.accept(counts);
          return counts.total() == 0
              ? Future.succeededFuture(RebuildCounts.NONE)
              : sweep(
                  CatalogOutageContract.ENQUEUE_BACKFILLS,
                  after ->
                      new EnqueueBackfills(
                          outOrigins,
                          counts.total(),
                          candidates,
                          after,
                          PAGE_SEGMENTS,
                          counts.inClass()),
                  BackfillsEnqueued::nextAfter,
                  new RebuildCounts(0, 0, 0, counts.total()),
                  RebuildCounts::plus);
        });
  }

  Future<TrimCounts> queueTrims() {
    return sweep(
        CatalogOutageContract.ENQUEUE_TRIMS,
        after -> new EnqueueTrims(after, PAGE_SEGMENTS),
        TrimsEnqueued::nextAfter,
        new TrimCounts(0, 0),
        TrimCounts::plus);
  }

  /// Queues segments that can now get their bucket's layout. Returns how many still lack it.
  ///
  /// @param usable matches origins that accept new shards
  /// @param paused whether to dequeue them instead
  Future<Long> queueRestripes(
      List<OriginState> origins, Predicate<OriginState> usable, boolean paused) {

    var candidates =
        PoolTopology.toCandidates(
            origins, usable, origin -> origin.freeBytes() - OriginDefinition.DEFAULT_RESERVE_BYTES);
    return sweep(
        CatalogRestripeContract.ENQUEUE_RESTRIPES,
        after -> new EnqueueRestripes(after, RESTRIPE_PAGE_SEGMENTS, candidates, paused),
        CatalogRestripeContract.RestripesEnqueued::nextAfter,
        0L,
        (pending, page) -> {
          if (page.enqueued() > 0) {
            LOG.info("Queued restripes segments={}", page.enqueued());
          }
          return pending + page.pending();
        });
  }

  /// Takes a fifth of the time until it has found work, unless it queues rebuilds.
  private <Q extends Record, P extends Record, T> Future<T> sweep(
      RpcMethod<Q, P> method,
      Function<@Nullable String, Q> request,
      PagingLoop.NextCursor<P, String> next,
      T initial,
      BiFunction<T, P, T> add) {
    var total = new AtomicReference<>(initial);
    PagingLoop.PageReader<String, P> reader =
        after -> {
          beforePage.run();
          long startNanos = env.nanos();
          return env.bus()
              .request(method, request.apply(after))
              .compose(page -> {
                boolean found = !initial.equals(total.updateAndGet(sum -> add.apply(sum, page)));
                var pause = Duration.ofNanos(4 * (env.nanos() - startNanos));
                return found || next.of(page) == null || initial instanceof RebuildCounts
                    ? Future.succeededFuture(page)
                    : Future.<P>future(rested -> env.after(pause, () -> rested.complete(page)));
              });
        };
    return PagingLoop.forEach(reader, next, Future::succeededFuture)
        .map(_ -> Objects.requireNonNull(total.get()));
  }
}
