package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.core.Pure;
import io.kintsugi.core.Schedules;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/// Decides when an automatic scan is due and which mode it uses.
@Pure
public final class AutoScanPolicy {
  public record DueScan(ScanSpec spec, Priority priority) {}

  private AutoScanPolicy() {}

  public record OpenScan(ScanSpec spec, boolean notStarted) {}

  /// Returns whether a replacement scan exists that has not started and will thus cover all data.
  public static boolean isReplacementScanPending(Collection<OpenScan> openScans) {
    return openScans.stream()
        .anyMatch(
            scan -> scan.notStarted() && scan.spec().cause() == ScanSpec.Trigger.ORIGIN_REPLACED);
  }

  /// All shards of a replaced origin are missing, so a quick scan finds them.
  public static DueScan afterOriginReplaced() {
    return new DueScan(
        ScanSpec.fullScan(ScanMode.QUICK, true, ScanSpec.Trigger.ORIGIN_REPLACED), Priority.HIGH);
  }

  /// Returns a scan for this cause, or null if one is open already.
  static @Nullable DueScan selectiveScanUnlessOpen(
      ScanSpec.Trigger cause, Priority priority, Collection<OpenScan> openScans) {
    return openScans.stream().anyMatch(scan -> scan.spec().cause() == cause)
        ? null
        : new DueScan(ScanSpec.selectiveScan(cause), priority);
  }

  static boolean blocksPeriodicScans(ScanSpec open) {
    return open.isFullScan() || open.isRolling();
  }

  /// Returns the periodic scan to start, or null if none is due.
  ///
  /// @param lastEnded when the last full scan ended
  /// @param random a fresh uniform value in [0, 1)
  public static @Nullable DueScan periodicScanIfDue(
      ScanPolicy policy,
      Instant lastEnded,
      Instant now,
      Collection<OpenScan> openScans,
      double random) {
    var interval = Duration.ofMillis(policy.defaultScanIntervalMillis());
    if (!Schedules.isDue(lastEnded, interval, now)
        || openScans.stream().anyMatch(scan -> blocksPeriodicScans(scan.spec()))) {
      return null;
    }
    var mode = random < policy.deepScanProbability() ? ScanMode.DEEP : policy.defaultScanMode();
    var spec = ScanSpec.fullScan(mode, !policy.skipSystemObjects(), ScanSpec.Trigger.INTERVAL);
    return new DueScan(spec, Priority.LOW);
  }
}
