package io.kintsugi.heal.backfill;

import io.kintsugi.contract.catalog.CatalogOutageContract.Spot;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.OpenRelays;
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
  private final BooleanSupplier over;

  RestripeScheduler(RuntimeEnvironment env, BooleanSupplier over) {
    this.env = env;
    this.over = over;
  }

  /// @param usable matches origins that accept new shards
  Future<Void> consider(List<OriginState> origins, Predicate<OriginState> usable) {
    var spots =
        origins.stream()
            .map(o ->
                new Spot(
                    o.id(),
                    o.domain(),
                    usable.test(o),
                    o.freeBytes() - OriginDefinition.DEFAULT_RESERVE_BYTES))
            .toList();
    int domains = (int) spots.stream().filter(Spot::usable).map(Spot::domain).distinct().count();
    return page(domains, spots, null, 0)
        .map(opened -> {
          if (opened > 0) {
            LOG.info("Queued restripes segments={}", opened);
          }
          return null;
        });
  }

  private Future<Long> page(int domains, List<Spot> spots, @Nullable String after, long sum) {
    return env.bus()
        .request(
            CatalogRestripeContract.OPEN_RELAYS,
            new OpenRelays(domains, after, PAGE_SEGMENTS, spots))
        .compose(page -> {
          long opened = sum + page.opened();
          return page.nextAfter() == null || over.getAsBoolean()
              ? Future.succeededFuture(opened)
              : page(domains, spots, page.nextAfter(), opened);
        });
  }
}
