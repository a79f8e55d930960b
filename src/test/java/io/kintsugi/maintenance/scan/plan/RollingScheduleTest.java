package io.kintsugi.maintenance.scan.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.maintenance.scan.plan.RollingSchedule.UnitAge;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests which units rolling scans choose, and when they stop.
class RollingScheduleTest {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private static Instant day(int number) {
    return START.plus(Duration.ofDays(number));
  }

  /// Runs the Deep scans of 100 days and returns the longest time that a partition has waited.
  private static Duration longestWait(int unitsPerDay, boolean oneOriginFails, int missedDays) {
    var ages = new HashMap<String, UnitAge>();
    for (int number = 0; number < 240; number++) {
      var id = StoragePaths.partition(number);
      ages.put(id, new UnitAge(id, START, START));
    }
    var waits = new ArrayList<Duration>();
    for (int number = 1; number <= 100; number++) {
      var now = day(number);
      ages.values().forEach(age -> waits.add(Duration.between(age.anywhere(), now)));
      RollingSchedule.selectDeep(List.copyOf(ages.values()), now).stream()
          .limit(number >= 40 && number < 40 + missedDays ? 0 : unitsPerDay)
          .forEach(id -> ages.put(id, new UnitAge(id, oneOriginFails ? START : now, now)));
    }
    return Collections.max(waits);
  }

  @Test
  void passTakes24Days() {
    assertThat(longestWait(240, false, 0)).hasDays(24);
  }

  @Test
  void catchesUpAfterMissedDays() {
    assertThat(longestWait(20, false, 5)).hasDays(29);
  }

  @Test
  void failingOriginDoesNotStopThePassOfTheOthers() {
    assertThat(longestWait(10, true, 0)).hasDays(24);
  }

  @Test
  void resumedScanTakesOnlyWhatIsStillOverdue() {
    var ages =
        List.of(
            new UnitAge("000", day(30), day(30)),
            new UnitAge("001", day(20), day(20)),
            new UnitAge("002", day(1), day(25)));
    assertThat(RollingSchedule.selectDeep(ages, day(30))).containsExactly("002");
  }

  @Test
  void windowsReplaceTheTimeLimitOfTheDeepScan() {
    var policy =
        new ScanPolicy(
            7,
            ScanMode.NORMAL,
            86_400_000,
            0.1,
            0,
            4,
            false,
            List.of(),
            List.of("18:00-08:00"),
            Map.of(),
            ScanSchedule.AUTO);
    var active = Duration.ofHours(10);
    assertThat(RollingSchedule.isTimeUp(policy, ScanMode.DEEP, active, active)).isFalse();
    assertThat(RollingSchedule.isTimeUp(policy, ScanMode.DEEP, active, Duration.ofDays(1)))
        .isTrue();
  }
}
