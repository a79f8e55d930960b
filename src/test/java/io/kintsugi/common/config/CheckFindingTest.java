package io.kintsugi.common.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests how `config check` judges clocks and the expiry of certificates.
class CheckFindingTest {
  @ParameterizedTest
  @CsvSource({
    "5, clock of n2: in step",
    "-2, clock of n2: in step",
    "13, warning: The clock of n2 is 3 s ahead",
    "-3, warning: The clock of n2 is 3 s behind",
    "-901, error: The clock of n2 is 901 s behind"
  })
  void slowResponseIsNotMistakenForAWrongClock(long remoteSeconds, String expected) {
    var sent = Instant.EPOCH;
    assertThat(
            CheckFinding.ofClock("n2", sent.plusSeconds(remoteSeconds), sent, sent.plusSeconds(10)))
        .asString()
        .startsWith(expected);
  }

  @Test
  void certificateIsReportedAMonthBeforeItExpires() {
    assertThat(CheckFinding.ofExpiry("a", Instant.now().plus(Duration.ofDays(29)))).isPresent();
    assertThat(CheckFinding.ofExpiry("a", Instant.now().plus(Duration.ofDays(31)))).isEmpty();
  }
}
