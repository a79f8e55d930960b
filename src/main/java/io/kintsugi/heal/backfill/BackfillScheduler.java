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

/// Pages through all segments and queues heal tasks for those that have a shard on an out origin or
/// an excess copy of a shard.
final class BackfillScheduler {
  private static final int PAGE_SEGMENTS = 2_000;

  private final RuntimeEnvironment env;
  private final BooleanSupplier over;

  BackfillScheduler(RuntimeEnvironment env, BooleanSupplier over) {
    this.env = env;
    this.over = over;
  }

  /// Segment counts of one sweep.
  ///
  /// @param waiting segments without a spare failure domain
  /// @param blocked segments with more origins out than their parity covers
  /// @param needed the number of out origins that hold a shard available nowhere else
  record Rebuilds(long opened, long waiting, long held, int needed) {
    static final Rebuilds NONE = new Rebuilds(0, 0, 0, 0);

    Rebuilds plus(RebuildsOpened page) {
      return new Rebuilds(
          opened + page.opened(), waiting + page.waiting(), held + page.held(), needed);
    }
  }

  record Trims(long opened, long skipped) {
    Trims plus(TrimsOpened page) {
      return new Trims(opened + page.opened(), skipped + page.skipped());
    }
  }

  /// @param onNeededCount receives the number of needed origins before any task is queued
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
