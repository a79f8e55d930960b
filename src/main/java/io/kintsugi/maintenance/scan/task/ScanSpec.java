package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentSource;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSelection;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// The scope and mode of a scan. Stored as JSON in the catalog.
///
/// @param buckets the buckets to scan, or empty for all
/// @param selection null for full and automatic scans
@Pure
public record ScanSpec(
    ScanStrategy strategy,
    ScanMode mode,
    List<String> buckets,
    boolean includeSystemObjects,
    @Nullable Long maxObjects,
    Trigger cause,
    @Nullable ScanSelection selection) {
  /// What started the scan.
  public enum Trigger {
    ON_DEMAND,
    INTERVAL,
    ORIGIN_REPLACED,
    VERIFICATION_AGE,
    DEVICE_FAILING
  }

  public ScanSpec {
    buckets = List.copyOf(buckets);
  }

  public static ScanSpec fullScan(ScanMode mode, boolean includeSystemObjects, Trigger cause) {
    return new ScanSpec(
        ScanStrategy.FULL, mode, List.of(), includeSystemObjects, null, cause, null);
  }

  /// Returns a deep scan whose units are chosen according to its cause instead of sampled.
  public static ScanSpec selectiveScan(Trigger cause) {
    return new ScanSpec(ScanStrategy.SMART, ScanMode.DEEP, List.of(), true, null, cause, null);
  }

  /// Returns one day's part of the periodic scans of a large store.
  public static ScanSpec rollingScan(ScanMode mode) {
    return new ScanSpec(ScanStrategy.SMART, mode, List.of(), true, null, Trigger.INTERVAL, null);
  }

  public boolean isRolling() {
    return strategy == ScanStrategy.SMART && cause == Trigger.INTERVAL;
  }

  public ScanSelection parameters() {
    return selection == null ? ScanSelection.NONE : selection;
  }

  /// Returns the segment sources of an incremental or targeted scan.
  public List<SegmentSource> sources() {
    return strategy == ScanStrategy.INCREMENTAL
        ? List.of(new SegmentSource(parameters().since(), null))
        : parameters().targets().stream().map(target -> new SegmentSource(null, target)).toList();
  }

  public VerifyDepth depth() {
    return VerifyDepth.valueOf(mode.name());
  }

  /// Returns the depth to which the scan checks one origin. A periodic scan does not download a
  /// remote origin, and one that bills requests is only listed unless it is downloaded.
  public VerifyDepth depthOn(@Nullable OriginState origin) {
    if (origin == null || !origin.remote() || mode == ScanMode.QUICK) {
      return depth();
    }
    if (mode == ScanMode.DEEP && cause != Trigger.INTERVAL) {
      return VerifyDepth.DEEP;
    }
    return origin.billsRequests() ? VerifyDepth.QUICK : VerifyDepth.NORMAL;
  }

  /// Returns the depth name used in the catalog's coverage records.
  public String coverageDepth(@Nullable OriginState origin) {
    return depthOn(origin).name().toLowerCase(Locale.ROOT);
  }

  public boolean isFullScan() {
    return strategy == ScanStrategy.FULL && buckets.isEmpty() && maxObjects == null;
  }

  BucketScope scope() {
    return new BucketScope(buckets, includeSystemObjects);
  }

  boolean includes(SegmentRow row) {
    return scope().includes(row.bucket());
  }
}
