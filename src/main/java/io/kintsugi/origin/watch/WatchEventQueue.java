package io.kintsugi.origin.watch;

import io.kintsugi.driver.StorageDriver.Change;
import io.vertx.core.Context;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/// A bounded queue that passes events from a watch thread to a verticle's context. Dropped events
/// are reported as an overflow.
final class WatchEventQueue implements Consumer<Change> {
  private static final int ROOM = 4096;

  private final Context context;
  private final String directory;
  private final BiConsumer<WatchEventQueue, Change> listener;
  private final BlockingQueue<Change> waiting = new ArrayBlockingQueue<>(ROOM);
  private final AtomicBoolean lost = new AtomicBoolean();
  private final AtomicBoolean due = new AtomicBoolean();

  WatchEventQueue(Context context, String directory, BiConsumer<WatchEventQueue, Change> listener) {
    this.context = context;
    this.directory = directory;
    this.listener = listener;
  }

  @Override
  public void accept(Change change) {
    if (!waiting.offer(change)) {
      lost.set(true);
    }
    if (due.compareAndSet(false, true)) {
      context.runOnContext(_ -> drain());
    }
  }

  private void drain() {
    due.set(false);
    for (var next = waiting.poll(); next != null; next = waiting.poll()) {
      listener.accept(this, next);
    }
    if (lost.getAndSet(false)) {
      listener.accept(this, new Change.Overflowed(directory));
    }
  }
}
