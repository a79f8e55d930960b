package io.kintsugi.metadata.catalog;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.concurrent.atomic.AtomicInteger;

/// Stands in for the catalog and the journal in tests of features that own journaled tables.
public final class CatalogFenceStub {
  private final MessageBus bus;
  private final AtomicInteger fenceChecks = new AtomicInteger();
  private volatile FenceState fence = new FenceState(FenceCode.READY, null);
  private volatile boolean journalReachable = true;
  private volatile boolean journalHung;

  public CatalogFenceStub(MessageBus bus) {
    this.bus = bus;
    bus.handle(
        CatalogJournalContract.GET_JOURNAL_STATE,
        _ -> Future.succeededFuture(new JournalState("cluster", 1, 1, 0, false, fence)));
    bus.handle(
        CatalogJournalContract.CHECK_FENCE,
        _ -> {
          fenceChecks.incrementAndGet();
          return fence.isUnfenced()
              ? Future.succeededFuture(new EmptyResponse())
              : Future.failedFuture(
                  KintsugiException.of(
                      FailureCode.UNAVAILABLE, "Refused by the stub", FailureReason.CATALOG));
        });
    bus.handle(
        CatalogJournalContract.AWAIT_JOURNAL,
        _ ->
            journalHung
                ? Promise.<EmptyResponse>promise().future()
                : respond(journalReachable, FailureCode.TIMEOUT));
  }

  private static Future<EmptyResponse> respond(boolean succeeds, FailureCode otherwise) {
    return succeeds
        ? Future.succeededFuture(new EmptyResponse())
        : Future.failedFuture(KintsugiException.of(otherwise, "Refused by the stub"));
  }

  public void setFence(FenceCode code) {
    fence = new FenceState(code, null);
    bus.publish(CatalogJournalContract.FENCE_CHANGED, fence);
  }

  public int fenceChecks() {
    return fenceChecks.get();
  }

  public void hangJournal() {
    journalHung = true;
  }

  public void setJournalReachable(boolean reachable) {
    journalReachable = reachable;
  }
}
