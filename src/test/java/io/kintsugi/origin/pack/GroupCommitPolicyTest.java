package io.kintsugi.origin.pack;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/// Tests when a pack flush waits for more writers.
class GroupCommitPolicyTest {
  private static final GroupCommitPolicy AFTER_TWO_WRITERS =
      GroupCommitPolicy.INITIAL
          .onRequest()
          .onFlush()
          .onRequest()
          .onResponse()
          .onFlush()
          .onResponse();

  @Test
  void singleWriterIsNotDelayed() {
    assertThat(
            GroupCommitPolicy.INITIAL
                .onRequest()
                .onFlush()
                .onResponse()
                .onRequest()
                .flushDelay(100, 1000))
        .isZero();
  }

  @Test
  void firstOfTwoWritersWaitsForSecond() {
    assertThat(AFTER_TWO_WRITERS.onRequest().flushDelay(100, 1000)).isEqualTo(Duration.ofMillis(8));
    assertThat(AFTER_TWO_WRITERS.onRequest().onRequest().flushDelay(100, 1000)).isZero();
  }

  @Test
  void fewRecordsOrManyBytesAreNotDelayed() {
    assertThat(AFTER_TWO_WRITERS.onRequest().flushDelay(3, 1000)).isZero();
    assertThat(AFTER_TWO_WRITERS.onRequest().flushDelay(100, 1 << 20)).isZero();
  }

  @Test
  void inactiveWriterIsNoLongerExpected() {
    var policy = AFTER_TWO_WRITERS;
    for (int flush = 0; flush < 4; flush++) {
      policy = policy.onRequest().onFlush().onResponse();
    }
    assertThat(policy.onRequest().flushDelay(100, 1000)).isZero();
  }
}
