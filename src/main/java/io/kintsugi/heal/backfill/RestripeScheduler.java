package io.kintsugi.heal.backfill;

import io.kintsugi.contract.catalog.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueRestripes;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Queues restripe tasks for segments that were written with fewer shards than their bucket's
/// layout requires, once enough failure domains are available.
final class RestripeScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(RestripeScheduler.class);
  private static final int PAGE_SEGMENTS = 5_000;

  private final RuntimeEnvironment env;
  private final BooleanSupplier cancelled;

  RestripeScheduler(RuntimeEnvironment env, BooleanSupplier cancelled) {
    this.env = env;
    this.cancelled = cancelled;
  }

  /// @param usable matches origins that accept new shards
  Future<Void> queueRestripes(List<OriginState> origins, Predicate<OriginState> usable) {
    var candidates =
        origins.stream()
            .map(origin ->
                new CandidateOrigin(
                    origin.id(),
                    origin.domain(),
                    usable.test(origin),
                    origin.freeBytes() - OriginDefinition.DEFAULT_RESERVE_BYTES))
            .toList();
    int domains =
        (int)
            candidates.stream()
                .filter(CandidateOrigin::writable)
                .map(CandidateOrigin::domain)
                .distinct()
                .count();
    return queuePages(domains, candidates, null, 0)
        .map(queued -> {
          if (queued > 0) {
            LOG.info("Queued restripes segments={}", queued);
          }
          return null;
        });
  }

  private Future<Long> queuePages(
      int domains, List<CandidateOrigin> candidates, @Nullable String after, long total) {
    return env.bus()
        .request(
            CatalogRestripeContract.ENQUEUE_RESTRIPES,
            new EnqueueRestripes(domains, after, PAGE_SEGMENTS, candidates))
        .compose(page -> {
          long queued = total + page.enqueued();
          return page.nextAfter() == null || cancelled.getAsBoolean()
              ? Future.succeededFuture(queued)
              : queuePages(domains, candidates, page.nextAfter(), queued);
        });
  }
}
