package io.kintsugi.maintenance.scan.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract.UnitHistory;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.maintenance.scan.plan.SmartSampler.Candidate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

class SmartSamplerTest {
  private static final Instant NOW = Instant.parse("2026-01-15T00:00:00Z");
  private static final Instant YESTERDAY = NOW.minus(Duration.ofDays(1));

  /// 500 partitions on each of eight origins, all scanned yesterday.
  private static List<Candidate> store(UnaryOperator<Candidate> change) {
    return IntStream.range(0, 4000)
        .mapToObj(i ->
            new Candidate(
                "disk-" + i % 8,
                new UnitHistory(StoragePaths.partition(i / 8), YESTERDAY, null, 0)))
        .map(change)
        .toList();
  }

  private static Candidate with(
      Candidate unit, @Nullable Instant verified, @Nullable Instant written, long faults) {
    return new Candidate(
        unit.originId(), new UnitHistory(unit.history().unit(), verified, written, faults));
  }

  private static int number(Candidate unit) {
    return Integer.parseInt(unit.history().unit(), 16);
  }

  private static List<Candidate> sample(List<Candidate> units, boolean favorUnscanned, long seed) {
    var faulty = units.stream().filter(unit -> unit.history().faults() > 0).toList();
    return new SmartSampler(units, faulty, favorUnscanned, NOW).select(400, new Random(seed));
  }

  /// Returns the sampled fraction of the matching units; uniform sampling yields 0.1.
  private static double reached(
      List<Candidate> units, boolean favorUnscanned, Predicate<Candidate> filter) {
    return (double) sample(units, favorUnscanned, 1).stream().filter(filter).count()
        / units.stream().filter(filter).count();
  }

  @Test
  @DisplayName("A4: a faulty origin is sampled more than three times as often as uniformly")
  void concentratesOnFaultyOrigin() {
    Predicate<Candidate> faulty = unit -> unit.originId().equals("disk-3");
    var units =
        store(
            unit -> faulty.test(unit) && number(unit) == 7 ? with(unit, YESTERDAY, null, 3) : unit);
    assertThat(sample(units, true, 1)).hasSize(400).doesNotHaveDuplicates();
    assertThat(reached(units, true, faulty)).isGreaterThan(0.3);
  }

  @Test
  void prefersNeighborsOfDamage() {
    var units = store(unit -> number(unit) % 10 == 5 ? with(unit, YESTERDAY, null, 1) : unit);
    assertThat(reached(units, true, unit -> number(unit) % 10 == 4 || number(unit) % 10 == 6))
        .isGreaterThan(2 * reached(units, true, unit -> number(unit) % 10 < 3));
  }

  @Test
  void favorsUnscannedDataOnlyOnRequest() {
    Predicate<Candidate> recent = unit -> number(unit) % 10 == 0;
    var units = store(unit -> recent.test(unit) ? with(unit, YESTERDAY, NOW, 0) : unit);
    assertThat(reached(units, true, recent)).isGreaterThan(0.18);
    assertThat(reached(units, false, recent)).isLessThan(0.15);
  }

  @Test
  @DisplayName("A4: every unit is reached within 4 / sample_rate scans despite a faulty origin")
  void reachesEveryUnitWithinTheBound() {
    var units = store(unit -> with(unit, null, null, unit.originId().equals("disk-3") ? 100 : 0));
    for (int cycle = 0; cycle < 40; cycle++) {
      var chosen = Set.copyOf(sample(units, false, cycle));
      var time = YESTERDAY.plusSeconds(cycle);
      units =
          units.stream()
              .map(unit ->
                  chosen.contains(unit) ? with(unit, time, null, unit.history().faults()) : unit)
              .toList();
    }
    assertThat(units).noneMatch(Candidate::hasUnscannedData);
  }
}
