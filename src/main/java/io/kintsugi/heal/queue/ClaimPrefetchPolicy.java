package io.kintsugi.heal.queue;

import java.time.Duration;
import java.util.ArrayDeque;

/// Decides how many heal tasks to claim beyond the free worker slots.
///
/// For fast heals, a claim per task takes about a sixth of the heal's time and leaves the worker
/// idle. The policy prefetches as many tasks as started in the recent window, and none when heals
/// are slow.
public final class ClaimPrefetchPolicy {
  /// Prefetched tasks that have not started by then are released, so that more urgent ones can go
  /// first.
  public static final Duration TIMEOUT = Duration.ofSeconds(1);

  static final int MAX = 32;

  /// With a lower worker limit, strict priority order matters more than throughput.
  private static final int WORKERS_MIN = 4;

  private static final Duration LATELY = Duration.ofMillis(250);

  private final ArrayDeque<Long> begunNanos = new ArrayDeque<>();

  public void begun(long nowNanos) {
    if (begunNanos.size() == MAX) {
      begunNanos.remove();
    }
    begunNanos.add(nowNanos);
  }

  public int tasks(int workers, long nowNanos) {
    begunNanos.removeIf(begun -> nowNanos - begun > LATELY.toNanos());
    // One start per worker does not show that heals are fast.
    boolean quick = begunNanos.size() > Math.min(workers, MAX - 1);
    return workers >= WORKERS_MIN && quick ? begunNanos.size() : 0;
  }
}
