package io.kintsugi.gateway.rest.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.SimulatedTime;
import org.junit.jupiter.api.Test;

/// Tests the order in which [BlockMemoryLimiter] admits requests.
class BlockMemoryQueueTest {
  private static final long MIB = 1 << 20;

  private final BlockMemoryLimiter limiter =
      new BlockMemoryLimiter(new SimulatedTime(null), 64 * MIB, (_, _) -> {});

  @Test
  void cancelledWaiterUnblocksTheQueue() {
    var running = limiter.reserve(40 * MIB);
    var cancelled = limiter.reserve(40 * MIB);
    var next = limiter.reserve(10 * MIB);
    assertThat(next.granted().future().isComplete()).isFalse();
    limiter.release(cancelled);
    assertThat(next.granted().future().succeeded()).isTrue();
    limiter.release(running);
    assertThat(limiter.usedBytes()).isEqualTo(10 * MIB);
  }

  @Test
  void rejectsImmediatelyWhenQueueIsFull() {
    for (int i = 0; i <= 1_000; i++) {
      assertThat(limiter.reserve(40 * MIB).granted().future().failed()).isFalse();
    }
    assertThat(limiter.reserve(40 * MIB).granted().future().failed()).isTrue();
  }

  @Test
  void grantsWaitingRequestsInOrder() {
    var first = limiter.reserve(100 * MIB);
    var second = limiter.reserve(30 * MIB);
    var third = limiter.reserve(MIB * 2);
    assertThat(first.granted().future().succeeded()).isTrue();
    assertThat(second.granted().future().isComplete() || third.granted().future().isComplete())
        .isFalse();
    limiter.release(first);
    assertThat(second.granted().future().succeeded() && third.granted().future().succeeded())
        .isTrue();
    assertThat(limiter.usedBytes()).isEqualTo(32 * MIB);
  }
}
