package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;

/// Runs concurrent requests for different keys in one transaction (group commit).
///
/// If one request may have failed the transaction, each gets a transaction of its own. So do the
/// requests of a batch that names a key twice, because one depends on the result of the other.
final class BatchedTransaction<Q, A> {
  private final Database db;
  private final Function<Q, String> keyOf;
  private final BiFunction<SqlConnection, List<Q>, Future<List<A>>> work;
  private final RequestBatcher<Q, Future<A>> batcher =
      new RequestBatcher<>((_, requests) -> runBatch(requests));

  /// @param work is idempotent, and returns the responses in the order of the requests
  BatchedTransaction(
      Database db,
      Function<Q, String> keyOf,
      BiFunction<SqlConnection, List<Q>, Future<List<A>>> work) {
    this.db = db;
    this.keyOf = keyOf;
    this.work = work;
  }

  /// Pipelines the statements of all requests. It ends only when all have ended, even after a
  /// failure, because a statement that follows the rollback would commit by itself.
  static <Q, A> Future<List<A>> forEach(List<Q> requests, Function<Q, Future<A>> step) {
    var results =
        requests.stream().map(request -> Future.succeededFuture(request).compose(step)).toList();
    return Future.join(results).map(_ -> results.stream().map(Future::result).toList());
  }

  Future<A> submit(String group, Q request) {
    return batcher.submit(group, request).compose(response -> response);
  }

  private Future<List<Future<A>>> runBatch(List<Q> requests) {
    if (requests.stream().map(keyOf).distinct().count() < requests.size()) {
      return runSeparately(requests);
    }
    return run(requests)
        .map(responses -> responses.stream().map(Future::succeededFuture).toList())
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          boolean concernsAll =
              failure.is(FailureCode.UNAVAILABLE) || failure.is(FailureCode.TIMEOUT);
          return requests.size() == 1 || concernsAll
              ? Future.failedFuture(cause)
              : runSeparately(requests);
        });
  }

  private Future<List<Future<A>>> runSeparately(List<Q> requests) {
    return Future.succeededFuture(
        requests.stream().map(request -> run(List.of(request)).map(List::getFirst)).toList());
  }

  private Future<List<A>> run(List<Q> requests) {
    return db.inTransaction(tx -> work.apply(tx, requests));
  }
}
