package io.kintsugi.maintenance.scan;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.scan.ScanWindows;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScanWindowsTest {
  @ParameterizedTest
  @CsvSource({
    "21:59, false",
    "22:00, true",
    "00:00, true",
    "05:59, true",
    "06:00, false",
    "12:15, true"
  })
  void windowsWrapAroundMidnight(String time, boolean open) {
    var instant = Instant.parse("2026-01-15T" + time + ":00Z");
    assertThat(ScanWindows.isOpen(List.of("22:00-06:00", "12:00-12:30"), instant)).isEqualTo(open);
  }

  @Test
  void overlappingWindowsCountOnce() {
    assertThat(ScanWindows.openFraction(List.of("22:00-02:00", "01:00-04:00"))).isEqualTo(0.25);
    assertThat(ScanWindows.openFraction(List.of())).isEqualTo(1);
  }

  @Test
  void rejectsEmptyAndMalformedWindows() {
    assertThat(List.of("01:00-01:00", "24:00-01:00", "1:00-2:00", "night"))
        .noneMatch(ScanWindows::isValid);
  }
}
