package io.kintsugi.maintenance.scan.plan;

import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanWindows;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.StoragePaths;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/// The automatic schedule of a store that is too large to be scanned completely every day.
///
/// Two _rolling scans_ run back to back in each scan interval, by default daily: a Quick and a Deep
/// one. Both start with the units that have waited longest and stop when their time is up. Their
/// only state is the coverage in the catalog, so what one leaves comes first the next time.
@Pure
public final class RollingSchedule {
  /// Leaves six days to catch up before the alert on data that is unverified for 30 days.
  private static final int PASS_DAYS = 24;

  private static final Duration MAX_QUICK_TIME = Duration.ofMinutes(30);
  private static final Duration MAX_DEEP_TIME = Duration.ofHours(6);

  /// A Deep scan then makes way for the next day's Quick scan, however little it has run.
  private static final Duration MAX_DEEP_AGE = Duration.ofHours(23);

  /// Up to these sizes, a pool of hard disks is scanned in about half an hour.
  private static final long MAX_SMALL_OBJECTS = 1_000_000;

  private static final long MAX_SMALL_BYTES = 1_000_000_000_000L;

  /// When a unit was last checked; the epoch stands for never.
  ///
  /// @param everywhere on all origins that can be read, which decides whether it is overdue
  /// @param anywhere on any of them. This decides the order, so that the units which one origin
  ///   keeps failing cannot displace all others.
  public record UnitAge(String unitId, Instant everywhere, Instant anywhere) {}

  private RollingSchedule() {}

  public static boolean isLarge(long objects, long storedBytes) {
    return objects > MAX_SMALL_OBJECTS || storedBytes > MAX_SMALL_BYTES;
  }

  /// Returns whether a scan must start no further unit. Windows or a bandwidth limit take the place
  /// of the Deep scan's own limit.
  public static boolean isTimeUp(ScanPolicy policy, ScanMode mode, Duration active, Duration age) {
    return millisLeft(policy, mode, active, age) <= 0;
  }

  /// Returns how long a scan can run until its time is up.
  public static long millisLeft(ScanPolicy policy, ScanMode mode, Duration active, Duration age) {
    if (mode == ScanMode.QUICK) {
      double openMillis =
          ScanWindows.openFraction(policy.scanWindows()) * Duration.ofDays(1).toMillis();
      return Math.min(MAX_QUICK_TIME.toMillis(), Math.round(openMillis / 4)) - active.toMillis();
    }
    boolean limited = !policy.scanWindows().isEmpty() || policy.bandwidthLimitMbps() > 0;
    long byAge = MAX_DEEP_AGE.minus(age).toMillis();
    return limited ? byAge : Math.min(byAge, MAX_DEEP_TIME.minus(active).toMillis());
  }

  /// Orders the units that have not been checked since a scan began. Those of one day stay in the
  /// order of their ids, which the listings of object stores rely on.
  public static List<String> oldestFirst(List<UnitAge> units, Instant began) {
    return units.stream()
        .filter(unit -> unit.anywhere().isBefore(began))
        .sorted(
            Comparator.comparingLong((UnitAge unit) -> -daysBetween(unit.anywhere(), began))
                .thenComparing(UnitAge::unitId))
        .map(UnitAge::unitId)
        .toList();
  }

  /// Returns what is left of one day's share of the partitions and of the packs.
  public static Set<String> dailyShare(List<UnitAge> units, Instant began) {
    var share = new HashSet<String>();
    var kinds =
        units.stream()
            .collect(Collectors.partitioningBy(unit -> StoragePaths.isPartition(unit.unitId())));
    for (var kind : kinds.values()) {
      var remaining = oldestFirst(kind, began);
      int left = Math.ceilDiv(kind.size(), PASS_DAYS) - (kind.size() - remaining.size());
      share.addAll(remaining.subList(0, Math.max(0, left)));
    }
    return share;
  }

  /// Returns the units of a Deep scan: the daily share, and all that are overdue.
  public static List<String> selectDeep(List<UnitAge> units, Instant began) {
    var share = dailyShare(units, began);
    return oldestFirst(
        units.stream()
            .filter(unit ->
                share.contains(unit.unitId()) || daysBetween(unit.everywhere(), began) >= PASS_DAYS)
            .toList(),
        began);
  }

  private static long daysBetween(Instant from, Instant to) {
    return Duration.between(from, to).plusHours(12).toDays();
  }
}
