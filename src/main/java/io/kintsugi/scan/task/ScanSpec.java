package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract.Scope;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// What a scan is to look at, as it was asked for; kept as JSON with the scan.
///
/// @param mode Quick, Normal or Deep
/// @param buckets empty: all
/// @param cause asked, interval or replace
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

  /// The ways to choose what a scan looks at that only have a name so far.
  public static final List<String> LATER_STRATEGIES = List.of("Incremental", "Smart", "Targeted");

  static final List<String> MODES = List.of("Quick", "Normal", "Deep");

  public ScanSpec {
    buckets = List.copyOf(buckets);
  }

  /// A scan of the whole store.
  public static ScanSpec whole(String mode, boolean includeSystemObjects, String cause) {
    return new ScanSpec(FULL, mode, List.of(), includeSystemObjects, null, cause);
  }

  /// The mode by its word in any case, or null.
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

  /// How coverage of this depth is called.
  String depthWord() {
    return mode.toLowerCase(Locale.ROOT);
  }

  /// Whether a completed scan of this plan has looked at everything.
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
