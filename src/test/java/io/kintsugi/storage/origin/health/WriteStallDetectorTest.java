package io.kintsugi.storage.origin.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.SimulatedTime;
import io.vertx.core.Future;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/// Tests the distinction between stalled and slow origins with simulated time.
class WriteStallDetectorTest {
  private final SimulatedTime time = new SimulatedTime(null);
  private long taskStartNanos = -1;
  private int changes;
  private final WriteStallDetector detector = detector(OriginKind.LOCAL);

  private WriteStallDetector detector(OriginKind kind) {
    return new WriteStallDetector(
        time, kind, () -> taskStartNanos < 0 ? 0 : time.nanos() - taskStartNanos, () -> changes++);
  }

  private void advance(long millis) {
    time.advance(Duration.ofMillis(millis));
  }

  /// Starts a task about which a writer asks after half a second.
  private Future<Boolean> block(WriteStallDetector target) {
    taskStartNanos = time.nanos();
    advance(500);
    return target.check();
  }

  /// Runs a slow task on all threads and returns whether it counted as a stall.
  private boolean pause(long millis) {
    var verdict = block(detector);
    advance(millis - 500);
    for (int thread = 0; thread < 4; thread++) {
      detector.recordTask(time.nanos() - taskStartNanos);
    }
    taskStartNanos = -1;
    advance(250);
    assertThat(detector.isStalled()).isFalse();
    return verdict.result();
  }

  @Test
  void stallsAfterTwoSecondsAndRecoversByItself() {
    var verdict = block(detector);
    advance(1_500);
    assertThat(verdict.isComplete()).isFalse();
    advance(250);
    assertThat(verdict.result()).isTrue();
    advance(60_000);
    assertThat(detector.check().result()).isTrue();

    taskStartNanos = -1;
    advance(250);

    assertThat(detector.isStalled()).isFalse();
    assertThat(changes).isEqualTo(2);
  }

  @Test
  void remoteOriginGetsMoreTime() {
    var verdict = block(detector(OriginKind.S3));
    advance(2_500);
    assertThat(verdict.isComplete()).isFalse();
    advance(250);
    assertThat(verdict.result()).isTrue();
  }

  @Test
  void neverStallsUnlessAWriterAsks() {
    taskStartNanos = time.nanos();
    advance(20_000);
    assertThat(changes).isZero();
  }

  @Test
  void busyOriginIsNotStalledWhileOtherWritesBecomeDurable() {
    var verdict = block(detector);
    for (int i = 0; i < 10; i++) {
      advance(1_000);
      detector.recordDurableWrite();
      detector.check();
    }
    assertThat(verdict.result()).isFalse();
    assertThat(changes).isZero();
  }

  @Test
  void pauseOfTheProcessIsNoStall() {
    taskStartNanos = time.nanos();
    advance(10_000);
    var verdict = detector.check();
    taskStartNanos = -1;
    advance(250);
    assertThat(verdict.result()).isFalse();
  }

  @Test
  void freezeCountsOnceAlthoughSomeOfItsTasksBeganInThePauseBefore() {
    pause(1_000);
    advance(10_000);
    for (long millis : new long[] {11_000, 10_000, 11_000}) {
      detector.recordTask(Duration.ofMillis(millis).toNanos());
    }
    advance(250);

    assertThat(pause(4_000)).isTrue();
  }

  @Test
  void longPausesStillLeaveAWriteTimeToMove() {
    pause(25_000);
    pause(25_000);

    assertThat(pause(14_000)).isFalse();
    assertThat(pause(16_000)).isTrue();
  }

  @Test
  void learnsRepeatedPausesButNotASingleFreeze() {
    assertThat(pause(4_000)).isTrue();
    assertThat(pause(4_000)).isTrue();
    for (int i = 0; i < 20; i++) {
      assertThat(pause(i % 2 == 0 ? 600 : 6_000)).isFalse();
    }

    for (int i = 0; i < StallTolerance.FORGET_AFTER_WRITES; i++) {
      detector.recordDurableWrite();
    }

    assertThat(pause(4_000)).isTrue();
  }
}
