package io.kintsugi.heal.backfill;

import io.kintsugi.contract.catalog.CatalogOutageContract;
import io.kintsugi.contract.catalog.CatalogOutageContract.FindNeeded;
import io.kintsugi.contract.catalog.CatalogOutageContract.OpenRebuilds;
import io.kintsugi.contract.catalog.CatalogOutageContract.OpenTrims;
import io.kintsugi.contract.catalog.CatalogOutageContract.RebuildsOpened;
import io.kintsugi.contract.catalog.CatalogOutageContract.Spot;
import io.kintsugi.contract.catalog.CatalogOutageContract.TrimsOpened;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/// Has rows opened for all segments that lack a shard because of absent origins, or have one twice,
/// a page at a time.
final class BackfillScheduler {
  private static final int PAGE_SEGMENTS = 2_000;

  private final RuntimeEnvironment env;
  private final BooleanSupplier over;

  /// @param over nobody wants to know any more
  BackfillScheduler(RuntimeEnvironment env, BooleanSupplier over) {
    this.env = env;
    this.over = over;
  }

  /// What a walk over all segments came to.
  ///
  /// @param needed how many absent origins hold a shard that lies on none but these
  record Rebuilds(long opened, long waiting, long held, int needed) {
    static final Rebuilds NONE = new Rebuilds(0, 0, 0, 0);

    Rebuilds plus(RebuildsOpened page) {
      return new Rebuilds(
          opened + page.opened(), waiting + page.waiting(), held + page.held(), needed);
    }
  }

  /// What a walk over all segments came to.
  record Trims(long opened, long skipped) {
    Trims plus(TrimsOpened page) {
      return new Trims(opened + page.opened(), skipped + page.skipped());
    }
  }

  /// @param known told how many of the origins are needed, before any row is opened
  Future<Rebuilds> rebuilds(List<String> absent, List<Spot> spots, IntConsumer known) {
    return env.bus()
        .request(CatalogOutageContract.FIND_NEEDED, new FindNeeded(absent))
        .compose(needed -> {
          int count = needed.originIds().size();
          known.accept(count);
          return count == 0
              ? Future.succeededFuture(Rebuilds.NONE)
              : rebuilds(absent, spots, null, new Rebuilds(0, 0, 0, count));
        });
  }

  private Future<Rebuilds> rebuilds(
      List<String> absent, List<Spot> spots, @Nullable String after, Rebuilds sum) {
    return env.bus()
        .request(
            CatalogOutageContract.OPEN_REBUILDS,
            new OpenRebuilds(absent, sum.needed(), spots, after, PAGE_SEGMENTS))
        .compose(page -> {
          var next = sum.plus(page);
          return page.nextAfter() == null || over.getAsBoolean()
              ? Future.succeededFuture(next)
              : rebuilds(absent, spots, page.nextAfter(), next);
        });
  }

  Future<Trims> trims() {
    return trims(null, new Trims(0, 0));
  }

  private Future<Trims> trims(@Nullable String after, Trims sum) {
    return env.bus()
        .request(CatalogOutageContract.OPEN_TRIMS, new OpenTrims(after, PAGE_SEGMENTS))
        .compose(page -> {
          var next = sum.plus(page);
          return page.nextAfter() == null || over.getAsBoolean()
              ? Future.succeededFuture(next)
              : trims(page.nextAfter(), next);
        });
  }
}
