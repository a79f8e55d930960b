package io.kintsugi.metadata.catalog.db;

import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;

/// Combines concurrent requests of the same group, such as a bucket, because a database round trip
/// or transaction costs several times as much as one more key.
///
/// A single request runs immediately. Requests that arrive while a batch runs form the next one, so
/// each sees every write that was committed before it arrived. A failure fails the entire batch.
public final class RequestBatcher<Q, A> {
  private static final int MAX_BATCH_SIZE = 256;
  private static final int MAX_WAITING = 10_000;

  private record Waiting<Q, A>(Q request, Promise<A> response) {}

  private final BiFunction<String, List<Q>, Future<List<A>>> execute;

  /// Has an entry for each group with a running batch.
  private final Map<String, ArrayDeque<Waiting<Q, A>>> queues = new HashMap<>();

  private int waitingCount;

  /// @param execute takes a group and its requests, and returns the responses in the same order
  public RequestBatcher(BiFunction<String, List<Q>, Future<List<A>>> execute) {
    this.execute = execute;
  }

  public Future<A> submit(String group, Q request) {
    if (waitingCount == MAX_WAITING) {
      return Future.failedFuture(
          KintsugiException.unavailable("The catalog is overloaded. Retry later."));
    }
    boolean running = queues.containsKey(group);
    var queue = queues.computeIfAbsent(group, _ -> new ArrayDeque<>());
    Promise<A> response = Promise.promise();
    queue.add(new Waiting<>(request, response));
    waitingCount++;
    if (!running) {
      runBatch(group, queue);
    }
    return response.future();
  }

  private void runBatch(String group, ArrayDeque<Waiting<Q, A>> queue) {
    var batch = new ArrayList<Waiting<Q, A>>();
    while (batch.size() < MAX_BATCH_SIZE && !queue.isEmpty()) {
      batch.add(queue.remove());
    }
    waitingCount -= batch.size();
    Future.succeededFuture(batch.stream().map(Waiting::request).toList())
        .compose(requests -> execute.apply(group, requests))
        .onComplete(result -> {
          if (queue.isEmpty()) {
            queues.remove(group);
          } else {
            runBatch(group, queue);
          }
          for (int i = 0; i < batch.size(); i++) {
            if (result.succeeded()) {
              batch.get(i).response().complete(result.result().get(i));
            } else {
              batch.get(i).response().fail(result.cause());
            }
          }
        });
  }
}
