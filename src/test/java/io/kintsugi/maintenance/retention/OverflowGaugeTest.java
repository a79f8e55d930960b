package io.kintsugi.maintenance.retention;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class OverflowGaugeTest {
  private static final long SECOND = 1_000_000_000;
  private final OverflowGauge gauge = new OverflowGauge();

  @Test
  void aimsBelowTheLevelAndCountsWhatIsLeaving() {
    assertThat(gauge.measure(0, 790, 1_000, 80, 0)).isZero();
    assertThat(gauge.measure(0, 799, 1_000, 80, 0)).isEqualTo(49);
    assertThat(gauge.measure(1, 900, 1_000, 80, 40)).isEqualTo(110);
    assertThat(gauge.measure(2, 900, 1_000, 80, 110)).isZero();
  }

  @Test
  void collectedGarbageCountsUntilTheOriginsHaveReportedTheSpace() {
    assertThat(gauge.measure(0, 900, 1_000, 80, 0)).isEqualTo(150);
    gauge.recordAssigned(150);

    assertThat(gauge.measure(10 * SECOND, 900, 1_000, 80, 0)).isZero();
    assertThat(gauge.measure(20 * SECOND, 990, 1_000, 80, 0)).isEqualTo(90);
    long later = OverflowGauge.SETTLING_TIME.toNanos() + 21 * SECOND;
    assertThat(gauge.measure(later, 900, 1_000, 80, 0)).isEqualTo(150);
  }
}
