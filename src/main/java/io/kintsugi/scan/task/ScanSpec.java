package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// The scope and mode of a scan. Stored as JSON in the catalog.
///
/// @param mode Quick, Normal or Deep
/// @param buckets the buckets to scan, or empty for all
/// @param cause `asked` (on demand), `interval` or `replace`
@Pure
public record ScanSpec(
    String strategy,
    String mode,
    List<String> buckets,
    boolean includeSystemObjects,
    @Nullable Long maxObjects,
    String cause) {
  public static final String FULL = "Full";
  public static final String ON_DEMAND = "asked";
  public static final String INTERVAL = "interval";
  public static final String REPLACE = "replace";

  /// Strategies that the API defines but that are not implemented.
  public static final List<String> PLANNED_STRATEGIES = List.of("Incremental", "Smart", "Targeted");

  static final List<String> MODES = List.of("Quick", "Normal", "Deep");

  public ScanSpec {
    buckets = List.copyOf(buckets);
  }

  public static ScanSpec fullScan(String mode, boolean includeSystemObjects, String cause) {
    return new ScanSpec(FULL, mode, List.of(), includeSystemObjects, null, cause);
  }

  /// Returns the canonical spelling of a mode, or null if it is unknown.
  public static @Nullable String parseMode(String name) {
    for (String mode : MODES) {
      if (mode.equalsIgnoreCase(name)) {
        return mode;
      }
    }
    return null;
  }

  public VerifyDepth depth() {
    return VerifyDepth.valueOf(mode.toUpperCase(Locale.ROOT));
  }

  /// Returns the depth name used in the catalog's coverage records.
  String coverageDepth() {
    return mode.toLowerCase(Locale.ROOT);
  }

  public boolean isFullScan() {
    return buckets.isEmpty() && maxObjects == null;
  }

  BucketScope scope() {
    return new BucketScope(buckets, includeSystemObjects);
  }

  boolean includes(SegmentRow row) {
    return scope().includes(row.bucket());
  }
}
