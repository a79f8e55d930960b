package io.kintsugi.storage.origin.watch;

import io.kintsugi.storage.driver.StorageDriver.Change;
import io.vertx.core.Context;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/// A bounded queue that passes events from a watch thread to a verticle's context. Dropped events
/// are reported as an overflow.
final class WatchEventQueue implements Consumer<Change> {
  private static final int CAPACITY = 4096;

  private final Context context;
  private final String directory;
  private final BiConsumer<WatchEventQueue, Change> listener;
  private final BlockingQueue<Change> events = new ArrayBlockingQueue<>(CAPACITY);
  private final AtomicBoolean overflowed = new AtomicBoolean();
  private final AtomicBoolean drainScheduled = new AtomicBoolean();

  WatchEventQueue(Context context, String directory, BiConsumer<WatchEventQueue, Change> listener) {
    this.context = context;
    this.directory = directory;
    this.listener = listener;
  }

  @Override
  public void accept(Change change) {
    if (!events.offer(change)) {
      overflowed.set(true);
    }
    if (drainScheduled.compareAndSet(false, true)) {
      context.runOnContext(_ -> drain());
    }
  }

  private void drain() {
    drainScheduled.set(false);
    for (var next = events.poll(); next != null; next = events.poll()) {
      listener.accept(this, next);
    }
    if (overflowed.getAndSet(false)) {
      listener.accept(this, new Change.Overflowed(directory));
    }
  }
}
