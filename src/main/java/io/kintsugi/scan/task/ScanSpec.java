package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract.Scope;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.origin.OriginContract.Depth;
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
  public static final String ASKED = "asked";
  public static final String INTERVAL = "interval";
  public static final String REPLACE = "replace";

  /// Strategies that the API defines but that are not implemented.
  public static final List<String> LATER_STRATEGIES = List.of("Incremental", "Smart", "Targeted");

  static final List<String> MODES = List.of("Quick", "Normal", "Deep");

  public ScanSpec {
    buckets = List.copyOf(buckets);
  }

  public static ScanSpec whole(String mode, boolean includeSystemObjects, String cause) {
    return new ScanSpec(FULL, mode, List.of(), includeSystemObjects, null, cause);
  }

  /// Returns the canonical spelling of a mode, or null if it is unknown.
  public static @Nullable String mode(String word) {
    for (String mode : MODES) {
      if (mode.equalsIgnoreCase(word)) {
        return mode;
      }
    }
    return null;
  }

  public Depth depth() {
    return Depth.valueOf(mode.toUpperCase(Locale.ROOT));
  }

  /// Returns the depth name used in the catalog's coverage records.
  String depthWord() {
    return mode.toLowerCase(Locale.ROOT);
  }

  public boolean isWhole() {
    return buckets.isEmpty() && maxObjects == null;
  }

  Scope scope() {
    return new Scope(buckets, includeSystemObjects);
  }

  boolean wants(SegmentRow row) {
    return scope().has(row.bucket());
  }
}
