package io.kintsugi.storage.origin.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class RefusalBackoffTest {
  private final RefusalBackoff backoff = new RefusalBackoff();
  private Instant now = Instant.EPOCH;

  private void assertNextDelay(int minutes) {
    assertThat(backoff.start(now)).isTrue();
    now = now.plus(Duration.ofMinutes(minutes));
    assertThat(backoff.start(now.minusSeconds(1))).as("restarted while it runs").isFalse();
    assertThat(backoff.isActive(now)).isFalse();
  }

  @Test
  void delayDoublesWhileRefusalsContinueAndStartsOverAfterAQuietHour() {
    List.of(1, 2, 4, 8, 16, 16).forEach(this::assertNextDelay);
    now = now.plus(Duration.ofHours(1));
    assertNextDelay(1);
  }
}
