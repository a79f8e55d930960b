package io.kintsugi.monitoring.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.metrics.MetricsContract.MetricValue;
import io.kintsugi.contract.metrics.MetricsContract.QueryMetrics;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests counter increases computed from the sample history.
class MetricsHistoryTest {
  private static final Instant T0 = Instant.parse("2024-01-15T10:00:00Z");

  private static double[] sampleWithHeals(double count) {
    var sample = new double[MetricDefinition.values().length];
    sample[MetricDefinition.HEALS_COMPLETED.slot()] = count;
    return sample;
  }

  private static double increase(MetricsHistory history, int fromSecond, double current) {
    return history.increase(MetricDefinition.HEALS_COMPLETED, T0.plusSeconds(fromSecond), current);
  }

  @Test
  void increaseIsZeroWithoutSamples() {
    assertThat(increase(new MetricsHistory(4), 0, 7)).isZero();
  }

  @Test
  void increaseCoversOnlyThePeriod() {
    var history = new MetricsHistory(8);
    for (int i = 0; i < 5; i++) {
      history.add(T0.plusSeconds(i * 10L), sampleWithHeals(i * 100));
    }
    assertThat(increase(history, 25, 410)).isEqualTo(210);
    assertThat(increase(history, 100, 410)).isEqualTo(10);
  }

  @Test
  void handlesCounterReset() {
    var history = new MetricsHistory(8);
    history.add(T0, sampleWithHeals(100));
    history.add(T0.plusSeconds(10), sampleWithHeals(120));
    history.add(T0.plusSeconds(20), sampleWithHeals(5));
    assertThat(increase(history, -1, 8)).isEqualTo(20 + 5 + 3);
  }

  @Test
  @DisplayName("A11: past successes do not hide recent failures")
  void successRateCoversOnlyThePeriod() {
    var history = new MetricsHistory(8);
    history.add(T0, sampleWithHeals(1_000_000));
    var current = sampleWithHeals(1_000_001);
    current[MetricDefinition.HEALS_FAILED.slot()] = 3;
    var hour = new QueryMetrics(3_600_000, List.of("heal_success_rate"));
    assertThat(MetricsResponseBuilder.build(hour, current, history, T0.plusSeconds(60)).metrics())
        .extracting(MetricValue::value)
        .containsExactly(0.25);
  }

  @Test
  @DisplayName("A11: a gap in the samples does not affect the increase")
  void skipsUnknownSamples() {
    var history = new MetricsHistory(8);
    history.add(T0, sampleWithHeals(100));
    history.add(T0.plusSeconds(10), sampleWithHeals(Double.NaN));
    history.add(T0.plusSeconds(20), sampleWithHeals(103));
    assertThat(increase(history, -1, 104)).isEqualTo(4);
  }

  @Test
  void evictsOldestSamples() {
    var history = new MetricsHistory(3);
    for (int i = 0; i < 10; i++) {
      history.add(T0.plusSeconds(i), sampleWithHeals(i));
    }
    assertThat(history.oldestSampleTime()).isEqualTo(T0.plusSeconds(7));
    assertThat(increase(history, -1, 9)).isEqualTo(2);
  }
}
