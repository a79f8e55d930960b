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

  static final int MAX_PREFETCH = 32;

  /// With a lower worker limit, strict priority order matters more than throughput.
  private static final int MIN_WORKERS = 4;

  private static final Duration WINDOW = Duration.ofMillis(250);

  private final ArrayDeque<Long> recentStartsNanos = new ArrayDeque<>();

  public void recordStart(long nowNanos) {
    if (recentStartsNanos.size() == MAX_PREFETCH) {
      recentStartsNanos.remove();
    }
    recentStartsNanos.add(nowNanos);
  }

  public int prefetchCount(int workers, long nowNanos) {
    recentStartsNanos.removeIf(startNanos -> nowNanos - startNanos > WINDOW.toNanos());
    // One start per worker does not show that heals are fast.
    boolean healsAreFast = recentStartsNanos.size() > Math.min(workers, MAX_PREFETCH - 1);
    return workers >= MIN_WORKERS && healsAreFast ? recentStartsNanos.size() : 0;
  }
}
