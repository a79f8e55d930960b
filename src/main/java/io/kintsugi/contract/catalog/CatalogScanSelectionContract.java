package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.scan.ScanTarget;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs that select a part of the store for a scan.
///
/// A unit is a partition or a pack on one origin, and is identified by the name of either.
public final class CatalogScanSelectionContract {
  public static final RpcMethod<SplitSegments, SegmentRanges> SPLIT_SEGMENTS =
      new RpcMethod<>(
          "catalog.call.split-segments.v1", SplitSegments.class, SegmentRanges.class, 60_000);
  public static final RpcMethod<ListRange, SegmentIds> LIST_SEGMENT_RANGE =
      new RpcMethod<>("catalog.call.list-segment-range.v1", ListRange.class, SegmentIds.class);
  public static final RpcMethod<RecordSegmentsVerified, EmptyResponse> RECORD_SEGMENTS_VERIFIED =
      new RpcMethod<>(
          "catalog.call.record-segments-verified.v1",
          RecordSegmentsVerified.class,
          EmptyResponse.class);
  public static final RpcMethod<GetUnitHistory, UnitHistories> GET_UNIT_HISTORY =
      new RpcMethod<>(
          "catalog.call.get-unit-history.v1", GetUnitHistory.class, UnitHistories.class, 60_000);

  public static final RpcMethod<GetVerificationAge, VerificationAge> GET_VERIFICATION_AGE =
      new RpcMethod<>(
          "catalog.call.get-verification-age.v1",
          GetVerificationAge.class,
          VerificationAge.class,
          600_000);
  public static final RpcMethod<DescribeObjects, DescribedObjects> DESCRIBE_OBJECTS =
      new RpcMethod<>(
          "catalog.call.describe-objects.v1", DescribeObjects.class, DescribedObjects.class);
  public static final RpcMethod<ListDataNames, DataNames> LIST_DATA_NAMES =
      new RpcMethod<>("catalog.call.list-data-names.v1", ListDataNames.class, DataNames.class);

  /// Lists the 2,000 segments on an origin that were written or read in full longest ago.
  public static final RpcMethod<ListOldestSegments, OldestSegments> LIST_OLDEST_SEGMENTS =
      new RpcMethod<>(
          "catalog.call.list-oldest-segments.v1",
          ListOldestSegments.class,
          OldestSegments.class,
          600_000);

  public record ListOldestSegments(String originId) {}

  /// A segment and the last time that its shard on the origin was written or read in full.
  ///
  /// @param originIds the origins of all its shards
  /// @param healing whether it has an open heal task
  public record AgedSegment(
      String writeId, Instant verified, long shardBytes, List<String> originIds, boolean healing) {
    public AgedSegment {
      originIds = List.copyOf(originIds);
    }
  }

  /// Ordered by age, oldest first.
  public record OldestSegments(List<AgedSegment> segments) {
    public OldestSegments {
      segments = List.copyOf(segments);
    }
  }

  /// A sequence of segments: those of `target` by key, or else those written since `since` by time.
  public record SegmentSource(@Nullable Instant since, @Nullable ScanTarget target) {}

  /// Splits the next part of a source into ranges of about 1,000 objects or 1 GiB. An unknown
  /// bucket yields no ranges.
  ///
  /// @param after an opaque position, or empty for the start
  public record SplitSegments(SegmentSource source, String after) {}

  /// A range that starts after the preceding one and ends at `until`, inclusive.
  public record SegmentRange(String until, long objects, long bytes) {}

  public record SegmentRanges(List<SegmentRange> ranges, boolean more) {
    public SegmentRanges {
      ranges = List.copyOf(ranges);
    }
  }

  /// Lists the live segments between two positions by write id.
  ///
  /// @param afterWriteId null for the first page
  public record ListRange(
      SegmentSource source, String after, String until, @Nullable String afterWriteId) {}

  public record SegmentIds(List<String> writeIds, boolean more) {
    public SegmentIds {
      writeIds = List.copyOf(writeIds);
    }
  }

  /// Records that every byte of these segments was read and found intact. Idempotent.
  public record RecordSegmentsVerified(List<String> writeIds, Instant at) {
    public RecordSegmentsVerified {
      writeIds = List.copyOf(writeIds);
    }
  }

  /// Lists the units of an origin that were scanned, damaged or recently written.
  ///
  /// @param depth quick, normal or deep; scans at a greater depth count as well
  public record GetUnitHistory(String originId, String depth) {}

  /// What is known about one unit.
  ///
  /// @param verified when it was last scanned, or null if never
  /// @param written its last write, or null if that is not among the store's most recent
  /// @param faults damaged shards reported in it; forgotten after 30 days without a report
  public record UnitHistory(
      String unit, @Nullable Instant verified, @Nullable Instant written, long faults) {}

  public record UnitHistories(List<UnitHistory> units) {
    public UnitHistories {
      units = List.copyOf(units);
    }
  }

  /// Finds the data of a bucket that was neither written nor read in full since `dueBefore`.
  ///
  /// @param originIds the origins whose due units to list
  public record GetVerificationAge(String bucket, Instant dueBefore, List<String> originIds) {
    public GetVerificationAge {
      originIds = List.copyOf(originIds);
    }
  }

  /// The verification age of a bucket.
  ///
  /// @param oldest the earliest time at which a shard was last written or read in full; null if the
  ///   bucket is empty or unknown
  /// @param storedBytes the size of all its shards
  /// @param due up to 5,000 units, oldest first
  public record VerificationAge(@Nullable Instant oldest, long storedBytes, List<DueUnit> due) {
    public VerificationAge {
      due = List.copyOf(due);
    }
  }

  public record DueUnit(String originId, String unit, Instant verified) {}

  /// Looks up an object version that uses each of these segments.
  public record DescribeObjects(List<String> writeIds) {
    public DescribeObjects {
      writeIds = List.copyOf(writeIds);
    }
  }

  public record DescribedObject(
      String bucket, String key, String versionId, long sizeBytes, String etag, Instant created) {}

  public record DescribedObjects(List<DescribedObject> objects) {
    public DescribedObjects {
      objects = List.copyOf(objects);
    }
  }

  /// Lists up to 100 of the live versions that share a segment, current ones first.
  ///
  /// @param targets the keys to which the list is limited; empty for all
  public record ListDataNames(String writeId, List<ScanTarget> targets) {
    public ListDataNames {
      targets = List.copyOf(targets);
    }
  }

  public record DataName(String key, String versionId) {}

  /// Some of the names of a segment.
  ///
  /// @param truncated whether it has more that the request covers
  public record DataNames(List<DataName> names, boolean truncated) {
    public DataNames {
      names = List.copyOf(names);
    }
  }

  private CatalogScanSelectionContract() {}
}
