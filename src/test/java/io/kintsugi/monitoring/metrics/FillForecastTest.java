package io.kintsugi.monitoring.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.kintsugi.contract.analytics.AnalyticsContract.Summary;
import io.kintsugi.contract.analytics.AnalyticsContract.WindowSummary;
import io.kintsugi.monitoring.metrics.FillForecast.Subject;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;

/// Tests the estimate of when an origin is full.
class FillForecastTest {
  private static double forecast(Subject subject, double first, double growthPerHour) {
    var hours = new ArrayList<WindowSummary>();
    for (int hour = 0; hour <= 20; hour++) {
      double value = first + hour * growthPerHour;
      long start = 1_700_000_000_000L + hour * 3_600_000L;
      hours.add(
          new WindowSummary(
              start, start + 3_600_000, new Summary(1, value, value, value, 0, 0, 0)));
    }
    return FillForecast.secondsUntilFull(subject, hours);
  }

  @Test
  void extrapolatesSteadyGrowth() {
    assertThat(forecast(Subject.ORIGIN, 0.5, 0.01)).isCloseTo(30 * 3_600, within(1.0));
  }

  @Test
  void originThatDoesNotGrowReportsTheHorizon() {
    assertThat(forecast(Subject.ORIGIN, 0.5, 0)).isEqualTo(FillForecast.HORIZON_SECONDS);
    assertThat(forecast(Subject.ORIGIN, 0.5, -0.01)).isEqualTo(FillForecast.HORIZON_SECONDS);
  }

  @Test
  void dataDirectoryIsFullWhenItsFreeSpaceEnds() {
    assertThat(forecast(Subject.NODE, 50e9, -1e9)).isCloseTo(30 * 3_600, within(1.0));
    assertThat(forecast(Subject.NODE, 50e9, 0)).isEqualTo(FillForecast.HORIZON_SECONDS);
  }
}
