package io.kintsugi.common.journal;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.AwaitJournal;
import io.kintsugi.contract.catalog.CatalogJournalContract.CheckFence;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.function.Function;
import java.util.function.Supplier;

/// Runs a feature's writes to journaled tables, and acknowledges them once they are on the origins.
///
/// A write fails with UNAVAILABLE while the catalog is fenced, and with TIMEOUT if it is committed
/// but could not be journaled. The catalog's `JournaledTables` explains how to declare a table.
public final class JournaledWriter {
  private final MessageBus bus;

  public JournaledWriter(MessageBus bus) {
    this.bus = bus;
  }

  /// Also delays NOT_FOUND and CONFLICT. They may result from an earlier attempt that is not
  /// journaled yet, and the caller would take them as proof that it is durable.
  public <T> Future<T> write(Supplier<Future<T>> write) {
    return requireUnfenced()
        .compose(_ -> write.get())
        .transform(outcome ->
            outcome.succeeded() || dependsOnStoredRows(outcome.cause())
                ? awaitJournal()
                    .compose(_ ->
                        outcome.succeeded()
                            ? Future.succeededFuture(outcome.result())
                            : Future.failedFuture(outcome.cause()))
                : Future.failedFuture(outcome.cause()));
  }

  /// Returns a bus handler that runs `handler` as a [#write].
  public <Q, A> Function<Q, Future<A>> journaled(Function<Q, Future<A>> handler) {
    return request -> write(() -> handler.apply(request));
  }

  /// Completes when all committed writes are on the origins.
  public Future<?> awaitJournal() {
    return bus.request(CatalogJournalContract.AWAIT_JOURNAL, new AwaitJournal());
  }

  /// Fails with UNAVAILABLE while the catalog is fenced.
  public Future<EmptyResponse> requireUnfenced() {
    return bus.request(CatalogJournalContract.CHECK_FENCE, new CheckFence());
  }

  private static boolean dependsOnStoredRows(Throwable cause) {
    return cause instanceof KintsugiException failure
        && (failure.is(FailureCode.NOT_FOUND) || failure.is(FailureCode.CONFLICT));
  }
}
