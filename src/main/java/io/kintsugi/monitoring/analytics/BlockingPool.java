package io.kintsugi.monitoring.analytics;

import static java.util.Objects.requireNonNull;

import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.WorkerExecutor;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

/// Named threads for one kind of blocking work, so that analytics cannot occupy those of others.
final class BlockingPool {
  private final WorkerExecutor executor;

  BlockingPool(Vertx vertx, String name, int threads) {
    executor = vertx.createSharedWorkerExecutor("analytics-" + name, threads, 1, TimeUnit.HOURS);
  }

  <T> Future<T> run(Callable<T> work) {
    return executor.executeBlocking(work, false).map(result -> requireNonNull(result));
  }
}
