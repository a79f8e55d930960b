package io.kintsugi.storage.origin.health;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests when read timeouts count as a stall, and how it ends.
class ReadStallDetectorTest {
  private final ReadStallDetector detector = new ReadStallDetector();

  private void timeOutBetweenProbes(int count) {
    for (int i = 0; i < count; i++) {
      detector.onReadTimedOut(0);
      detector.onProbeSucceeded();
    }
  }

  @Test
  void timeoutsOfOneOutageAreNoStall() {
    for (int i = 0; i < 100; i++) {
      detector.onReadTimedOut(0);
    }
    assertThat(detector.isStalled(0)).isFalse();
  }

  @Test
  void occasionalTimeoutsAreNoStall() {
    timeOutBetweenProbes(2);
    detector.onReadSucceeded();
    timeOutBetweenProbes(2);
    assertThat(detector.isStalled(0)).isFalse();
  }

  @Test
  void stallEndsByItselfAndReturnsWithTheNextTimeout() {
    timeOutBetweenProbes(ReadStallDetector.MAX_TIMEOUTS);
    long retryNanos = ReadStallDetector.RETRY_AFTER.toNanos();
    assertThat(detector.isStalled(retryNanos - 1)).isTrue();
    assertThat(detector.isStalled(retryNanos)).isFalse();
    detector.onReadTimedOut(retryNanos);
    assertThat(detector.isStalled(retryNanos)).isTrue();
  }
}
