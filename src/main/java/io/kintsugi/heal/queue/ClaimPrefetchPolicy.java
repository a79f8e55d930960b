package io.kintsugi.heal.queue;

import java.time.Duration;
import java.util.ArrayDeque;

/// How many tasks to claim beyond those that can begin now. Where heals are quick, a claim for each
/// costs a sixth of it, and its worker waits meanwhile; so as many are claimed ahead as have begun
/// lately. Where they are slow, that is none.
public final class ClaimPrefetchPolicy {
  /// What has not begun by then goes back into the queue, where something more urgent may wait.
  public static final Duration TIMEOUT = Duration.ofSeconds(1);

  static final int MAX = 32;

  /// Who allows fewer heals at once wants quiet and order, not speed.
  private static final int WORKERS_MIN = 4;

  private static final Duration LATELY = Duration.ofMillis(250);

  private final ArrayDeque<Long> begunNanos = new ArrayDeque<>();

  public void begun(long nowNanos) {
    if (begunNanos.size() == MAX) {
      begunNanos.remove();
    }
    begunNanos.add(nowNanos);
  }

  /// @param workers how many heals may run at once now
  public int tasks(int workers, long nowNanos) {
    begunNanos.removeIf(begun -> nowNanos - begun > LATELY.toNanos());
    // That every worker has begun one does not say that they are quick.
    boolean quick = begunNanos.size() > Math.min(workers, MAX - 1);
    return workers >= WORKERS_MIN && quick ? begunNanos.size() : 0;
  }
}
