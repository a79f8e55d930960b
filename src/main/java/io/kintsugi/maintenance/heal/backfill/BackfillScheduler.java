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
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Pages through all segments and queues heal tasks for those with a shard on an out origin, an
/// excess copy of a shard, or a layout other than their bucket's.
final class BackfillScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(BackfillScheduler.class);
  private static final int PAGE_SEGMENTS = 2_000;
  private static final int RESTRIPE_PAGE_SEGMENTS = 5_000;

  private final RuntimeEnvironment env;
  private final BooleanSupplier cancelled;

  BackfillScheduler(RuntimeEnvironment env, BooleanSupplier cancelled) {
    this.env = env;
    this.cancelled = cancelled;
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

  /// Counts the independent failures among the out origins that hold a shard available nowhere
  /// else.
  ///
  /// @param origins all origins of the pool
  Future<Integer> countNeeded(List<String> outOrigins, List<OriginState> origins) {
    return env.bus()
        .request(CatalogOutageContract.FIND_NEEDED_ORIGINS, new FindNeededOrigins(outOrigins))
        .map(needed -> OutagePolicy.countFailures(needed.originIds(), origins));
  }

  /// @param onNeededCount receives the result of [#countNeeded] before any task is queued
  Future<RebuildCounts> queueRebuilds(
      List<String> outOrigins,
      List<OriginState> origins,
      List<CandidateOrigin> candidates,
      IntConsumer onNeededCount) {
    return countNeeded(outOrigins, origins)
        .compose(count -> {
          onNeededCount.accept(count);
          return count == 0
              ? Future.succeededFuture(RebuildCounts.NONE)
              : queueRebuilds(outOrigins, candidates, null, new RebuildCounts(0, 0, 0, count));
        });
  }

  private Future<RebuildCounts> queueRebuilds(
      List<String> outOrigins,
      List<CandidateOrigin> candidates,
      @Nullable String after,
      RebuildCounts total) {
    return env.bus()
        .request(
            CatalogOutageContract.ENQUEUE_BACKFILLS,
            new EnqueueBackfills(outOrigins, total.needed(), candidates, after, PAGE_SEGMENTS))
        .compose(page -> {
          var next = total.plus(page);
          return page.nextAfter() == null || cancelled.getAsBoolean()
              ? Future.succeededFuture(next)
              : queueRebuilds(outOrigins, candidates, page.nextAfter(), next);
        });
  }

  Future<TrimCounts> queueTrims() {
    return queueTrims(null, new TrimCounts(0, 0));
  }

  private Future<TrimCounts> queueTrims(@Nullable String after, TrimCounts total) {
    return env.bus()
        .request(CatalogOutageContract.ENQUEUE_TRIMS, new EnqueueTrims(after, PAGE_SEGMENTS))
        .compose(page -> {
          var next = total.plus(page);
          return page.nextAfter() == null || cancelled.getAsBoolean()
              ? Future.succeededFuture(next)
              : queueTrims(page.nextAfter(), next);
        });
  }

  /// Queues segments that can now get their bucket's layout. Returns how many still lack it.
  ///
  /// @param usable matches origins that accept new shards
  /// @param paused whether to dequeue them instead
  Future<Long> queueRestripes(
      List<OriginState> origins, Predicate<OriginState> usable, boolean paused) {

    var topology = PoolTopology.of(origins);
    var candidates =
        origins.stream()
            .map(origin ->
                topology.toCandidate(
                    origin,
                    usable.test(origin),
                    origin.freeBytes() - OriginDefinition.DEFAULT_RESERVE_BYTES))
            .toList();
    return queueRestripes(candidates, paused, null, 0);
  }

  private Future<Long> queueRestripes(
      List<CandidateOrigin> candidates, boolean paused, @Nullable String after, long total) {

    return env.bus()
        .request(
            CatalogRestripeContract.ENQUEUE_RESTRIPES,
            new EnqueueRestripes(after, RESTRIPE_PAGE_SEGMENTS, candidates, paused))
        .compose(page -> {
          if (page.enqueued() > 0) {
            LOG.info("Queued restripes segments={}", page.enqueued());
          }
          long pending = total + page.pending();
          return page.nextAfter() == null || cancelled.getAsBoolean()
              ? Future.succeededFuture(pending)
              : queueRestripes(candidates, paused, page.nextAfter(), pending);
        });
  }
}
