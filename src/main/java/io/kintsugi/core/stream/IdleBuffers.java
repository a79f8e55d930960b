package io.kintsugi.core.stream;

import java.util.Deque;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/// Knows the unused buffers of all pools, so that a quiet node can give their memory back.
public final class IdleBuffers {
  private static final List<Deque<?>> POOLS = new CopyOnWriteArrayList<>();

  private IdleBuffers() {}

  /// Returns the argument, which must be thread-safe and may from now on be emptied at any time.
  public static <T> Deque<T> register(Deque<T> buffers) {
    POOLS.add(buffers);
    return buffers;
  }

  /// Leaves all unused buffers to the garbage collector.
  public static void dropAll() {
    POOLS.forEach(Deque::clear);
  }
}
