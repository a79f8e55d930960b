package io.kintsugi.origin.pack;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/// Tests when a pack flush waits for more writers.
class GroupCommitPolicyTest {
  private static final GroupCommitPolicy AFTER_TWO =
      GroupCommitPolicy.NONE.asked().flushed().asked().answered().flushed().answered();

  @Test
  void whoHasAlwaysBeenAloneWaitsForNobody() {
    assertThat(GroupCommitPolicy.NONE.asked().flushed().answered().asked().patience(100, 1000))
        .isZero();
  }

  @Test
  void ofTwoWhoTookTurnsTheFirstWaitsForTheSecond() {
    assertThat(AFTER_TWO.asked().patience(100, 1000)).isEqualTo(Duration.ofMillis(8));
    assertThat(AFTER_TWO.asked().asked().patience(100, 1000)).isZero();
  }

  @Test
  void fewRecordsDoNotWaitNorDoManyBytes() {
    assertThat(AFTER_TWO.asked().patience(3, 1000)).isZero();
    assertThat(AFTER_TWO.asked().patience(100, 1 << 20)).isZero();
  }

  @Test
  void whoStaysAwayIsSoonForgotten() {
    var company = AFTER_TWO;
    for (int flush = 0; flush < 4; flush++) {
      company = company.asked().flushed().answered();
    }
    assertThat(company.asked().patience(100, 1000)).isZero();
  }
}
