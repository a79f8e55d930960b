package io.kintsugi.scan.task;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.ScanMode;
import io.kintsugi.contract.model.ScanStrategy;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// The scope and mode of a scan. Stored as JSON in the catalog.
///
/// @param buckets the buckets to scan, or empty for all
@Pure
public record ScanSpec(
    ScanStrategy strategy,
    ScanMode mode,
    List<String> buckets,
    boolean includeSystemObjects,
    @Nullable Long maxObjects,
    Trigger cause) {
  /// What started the scan.
  public enum Trigger {
    @JsonProperty("asked")
    ON_DEMAND,
    @JsonProperty("interval")
    INTERVAL,
    @JsonProperty("replace")
    ORIGIN_REPLACED
  }

  public ScanSpec {
    buckets = List.copyOf(buckets);
  }

  public static ScanSpec fullScan(ScanMode mode, boolean includeSystemObjects, Trigger cause) {
    return new ScanSpec(ScanStrategy.FULL, mode, List.of(), includeSystemObjects, null, cause);
  }

  public VerifyDepth depth() {
    return VerifyDepth.valueOf(mode.name());
  }

  /// Returns the depth name used in the catalog's coverage records.
  String coverageDepth() {
    return mode.name().toLowerCase(Locale.ROOT);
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
