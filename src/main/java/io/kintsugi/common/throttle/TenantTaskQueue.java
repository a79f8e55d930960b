package io.kintsugi.common.throttle;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/// Runs one task of each tenant at a time, so that no tenant waits for another's backlog. Confined
/// to one event loop.
public final class TenantTaskQueue {
  private static final int MAX_TASKS = 128;

  /// Shorter than the timeout of a bus request, so that nothing starts after its caller has left.
  private static final Duration MAX_WAIT = Duration.ofSeconds(20);

  private final RuntimeEnvironment env;
  private final KeyedSerialExecutor executor = new KeyedSerialExecutor();
  private final Map<String, Integer> counts = new HashMap<>();

  public TenantTaskQueue(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Fails with SLOW_DOWN, without running the task, if the tenant's backlog is too long.
  public <T> Future<T> run(String tenant, Supplier<Future<T>> task) {
    if (counts.getOrDefault(tenant, 0) >= MAX_TASKS) {
      return slowDown();
    }
    counts.merge(tenant, 1, Integer::sum);
    long startNanos = env.nanos();
    return executor
        .<T>submit(
            tenant, () -> env.nanos() - startNanos > MAX_WAIT.toNanos() ? slowDown() : task.get())
        .andThen(_ -> counts.computeIfPresent(tenant, (_, count) -> count == 1 ? null : count - 1));
  }

  private static <T> Future<T> slowDown() {
    return Future.failedFuture(
        KintsugiException.unavailable(
            "At most %d requests may wait for the settings of one owner's buckets, for %d seconds."
                .formatted(MAX_TASKS, MAX_WAIT.toSeconds()),
            FailureReason.SLOW_DOWN));
  }
}
