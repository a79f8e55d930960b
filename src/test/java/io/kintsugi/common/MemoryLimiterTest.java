package io.kintsugi.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.SimulatedTime;
import org.junit.jupiter.api.Test;

class MemoryLimiterTest {
  private static final long MIB = 1 << 20;

  private final MemoryLimiter limiter = new MemoryLimiter(new SimulatedTime(null), 64 * MIB);

  @Test
  void cancelledWaiterUnblocksTheQueue() {
    var running = limiter.acquire(40 * MIB);
    var cancelled = limiter.acquire(40 * MIB);
    var next = limiter.acquire(10 * MIB);
    assertThat(next.isComplete()).isFalse();
    limiter.cancel(cancelled);
    assertThat(next.succeeded()).isTrue();
    limiter.cancel(running);
    assertThat(limiter.usedBytes()).isEqualTo(10 * MIB);
  }

  @Test
  void rejectsImmediatelyWhenQueueIsFull() {
    for (int i = 0; i <= 1_000; i++) {
      assertThat(limiter.acquire(40 * MIB).failed()).isFalse();
    }
    assertThat(limiter.acquire(40 * MIB).failed()).isTrue();
  }

  @Test
  void grantsWaitingRequestsInOrder() {
    var first = limiter.acquire(100 * MIB);
    var second = limiter.acquire(30 * MIB);
    var third = limiter.acquire(MIB * 2);
    assertThat(first.succeeded()).isTrue();
    assertThat(second.isComplete() || third.isComplete()).isFalse();
    first.result().release();
    assertThat(second.succeeded() && third.succeeded()).isTrue();
    assertThat(limiter.usedBytes()).isEqualTo(32 * MIB);
  }
}
