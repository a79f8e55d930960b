package io.kintsugi.maintenance.scan.plan;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract.UnitHistory;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.StoragePaths;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Chooses the units of a smart scan.
///
/// A quarter of the sample consists of the least recently scanned units, so every unit is reached
/// within `4 / sample_rate` scans (rounded up). The rest is a weighted random sample without
/// replacement: each unit draws an exponential variate divided by its weight, and the smallest win.
@Pure
final class SmartSampler {
  private static final int OLDEST_FIRST_DIVISOR = 4;
  private static final double MAX_AGE_FACTOR = 4;
  private static final double UNSCANNED_FACTOR = 4;
  private static final double NEAR_DAMAGE_FACTOR = 4;
  private static final double MAX_FAULT_FACTOR = 64;

  /// Keeps a single fault from making an origin look as bad as many.
  private static final int FAULT_SMOOTHING = 3;

  record Candidate(String originId, UnitHistory history) {
    Instant verified() {
      return Objects.requireNonNullElse(history.verified(), Instant.EPOCH);
    }

    boolean hasUnscannedData() {
      return history.verified() == null
          || (history.written() != null && history.written().isAfter(verified()));
    }
  }

  private record Draw(Candidate candidate, double key) {}

  private final Map<String, Long> faultsByOrigin = new HashMap<>();
  private final Set<String> nearDamage = new HashSet<>();
  private final List<Candidate> candidates;
  private final boolean favorUnscanned;
  private final Instant now;
  private final long totalFaults;
  private final long maxAgeMillis;

  /// @param faulty the units with faults, including packs that no longer exist
  SmartSampler(
      List<Candidate> candidates, List<Candidate> faulty, boolean favorUnscanned, Instant now) {
    this.candidates = candidates;
    this.favorUnscanned = favorUnscanned;
    this.now = now;
    for (var candidate : faulty) {
      faultsByOrigin.merge(candidate.originId(), candidate.history().faults(), Long::sum);
      neighbors(candidate.history().unit())
          .forEach(unit -> nearDamage.add(unit + "@" + candidate.originId()));
    }
    totalFaults = faulty.stream().mapToLong(candidate -> candidate.history().faults()).sum();
    maxAgeMillis =
        candidates.stream()
            .filter(candidate -> candidate.history().verified() != null)
            .mapToLong(this::ageMillis)
            .reduce(1, Math::max);
  }

  /// Returns `count` candidates, or all if there are fewer.
  List<Candidate> select(int count, RandomGenerator random) {
    var byAge = new ArrayList<>(candidates);
    Collections.shuffle(byAge, random);
    byAge.sort(Comparator.comparing(Candidate::verified));
    int oldest = Math.min(byAge.size(), Math.ceilDiv(count, OLDEST_FIRST_DIVISOR));
    var weighted =
        byAge.subList(oldest, byAge.size()).stream()
            .map(candidate -> new Draw(candidate, random.nextExponential() / weight(candidate)))
            .sorted(Comparator.comparingDouble(Draw::key))
            .limit(count - oldest)
            .map(Draw::candidate);
    return Stream.concat(byAge.subList(0, oldest).stream(), weighted).toList();
  }

  private double weight(Candidate candidate) {
    double age = Math.min(1, (double) ageMillis(candidate) / maxAgeMillis);
    double faultShare =
        (double) faultsByOrigin.getOrDefault(candidate.originId(), 0L)
            / (totalFaults + FAULT_SMOOTHING);
    return (1 + (MAX_AGE_FACTOR - 1) * age)
        * (1 + (MAX_FAULT_FACTOR - 1) * faultShare)
        * (favorUnscanned && candidate.hasUnscannedData() ? UNSCANNED_FACTOR : 1)
        * (nearDamage.contains(candidate.history().unit() + "@" + candidate.originId())
            ? NEAR_DAMAGE_FACTOR
            : 1);
  }

  private long ageMillis(Candidate candidate) {
    return Math.max(0, Duration.between(candidate.verified(), now).toMillis());
  }

  /// Returns the unit and, for a partition, those that were filled just before and after it.
  private static List<String> neighbors(String unit) {
    if (!StoragePaths.isPartition(unit)) {
      return List.of(unit);
    }
    int number = Integer.parseInt(unit, 16);
    return IntStream.rangeClosed(number - 1, number + 1)
        .mapToObj(next -> StoragePaths.partition(Math.floorMod(next, StoragePaths.PARTITIONS)))
        .toList();
  }
}
