package io.kintsugi.storage.origin.io;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/// Holds the background operations of one origin until its [DeviceScheduler] admits them. They use
/// no thread meanwhile. Confined to the origin's context.
public final class BackgroundIoQueue {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(3);

  /// An operation then starts regardless, so that its caller does not time out, and so that a hung
  /// origin fails it as soon as any other.
  static final Duration MAX_WAIT = Duration.ofSeconds(4);

  /// One operation transfers while the next is queued. More would only delay clients.
  private static final int SEEK_BOUND_DEPTH = 2;

  private record Waiter(IoClass ioClass, Object stream, long sinceNanos, Promise<Void> admitted) {}

  private final RuntimeEnvironment env;
  private final OriginIoExecutor executor;

  /// By class, then oldest first.
  private final List<Waiter> waiters = new ArrayList<>();

  private int running;
  private boolean polling;
  private boolean dispatching;

  public BackgroundIoQueue(RuntimeEnvironment env, OriginIoExecutor executor) {
    this.env = env;
    this.executor = executor;
  }

  <T> Future<T> submit(IoClass ioClass, Object stream, Supplier<Future<T>> operation) {
    Promise<Void> admitted = Promise.promise();
    var result = admitted.future().compose(_ -> operation.get());
    int index = waiters.size();
    while (index > 0 && waiters.get(index - 1).ioClass().compareTo(ioClass) > 0) {
      index--;
    }
    waiters.add(index, new Waiter(ioClass, stream, env.nanos(), admitted));
    dispatch();
    return result.andThen(_ -> {
      running--;
      dispatch();
    });
  }

  long nanos() {
    return env.nanos();
  }

  private void dispatch() {
    if (dispatching) {
      return;
    }
    dispatching = true;
    try {
      for (int index = nextIndex(); index >= 0; index = nextIndex()) {
        running++;
        waiters.remove(index).admitted().complete();
      }
    } finally {
      dispatching = false;
    }
    if (!waiters.isEmpty() && !polling) {
      polling = true;
      env.after(
          POLL_INTERVAL,
          () -> {
            polling = false;
            dispatch();
          });
    }
  }

  /// Returns the index of the waiter that may start, or -1.
  private int nextIndex() {
    var device = executor.device();
    boolean hasRoom = running < (device.isSeekBound() ? SEEK_BOUND_DEPTH : executor.threads());
    long now = env.nanos();
    int next = -1;
    for (int index = 0; index < waiters.size(); index++) {
      var waiter = waiters.get(index);
      if (executor.isClosed() || now - waiter.sinceNanos() >= MAX_WAIT.toNanos()) {
        return index;
      }
      // A lower class overtakes for its guaranteed share, or it would never find room.
      boolean preferred =
          next < 0
              || (waiters.get(next).ioClass() != waiter.ioClass()
                  && device.isDue(waiter.ioClass()));
      if (hasRoom && preferred && device.admits(waiter.ioClass(), waiter.stream())) {
        next = index;
      }
    }
    return next;
  }

  /// Hands all waiters to the closed executor, which fails them.
  public void close() {
    dispatch();
  }
}
