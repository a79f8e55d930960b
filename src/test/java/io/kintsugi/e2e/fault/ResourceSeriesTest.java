package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.fault.ResourceSeries.Level;
import java.util.function.IntToDoubleFunction;
import org.junit.jupiter.api.Test;

class ResourceSeriesTest {
  private static boolean levelsOff(Level level, IntToDoubleFunction valueAtMinute) {
    var series = new ResourceSeries("test", level, 10);
    for (int minute = 0; minute < 45; minute++) {
      series.add(valueAtMinute.applyAsDouble(minute));
    }
    return series.hasLevelledOff();
  }

  @Test
  void warmUpAndSingleSpikeAreNotGrowth() {
    assertThat(levelsOff(Level.MEDIAN, minute -> minute == 40 ? 900 : Math.min(minute, 14)))
        .isTrue();
  }

  @Test
  void slowLeakIsGrowth() {
    assertThat(levelsOff(Level.MEDIAN, minute -> 100 + minute)).isFalse();
  }

  @Test
  void sawtoothLevelsOffOnlyIfItsPeaksDo() {
    assertThat(levelsOff(Level.PEAK, minute -> 10 + minute % 7)).isTrue();
    assertThat(levelsOff(Level.PEAK, minute -> 10 + minute % 7 + minute / 7)).isFalse();
  }
}
