package io.kintsugi.object.read;

import io.kintsugi.contract.model.Segment;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Resolves a requested byte range against the object size and maps it to segments.
@Pure
public sealed interface SegmentRangeResolver {
  record Satisfiable(long offset, long lengthBytes) implements SegmentRangeResolver {}

  /// The range is outside the object.
  record Unsatisfiable() implements SegmentRangeResolver {}

  /// The bounds are inconsistent.
  record Malformed(String reason) implements SegmentRangeResolver {}

  /// A byte range relative to the start of a segment.
  record SegmentSlice(Segment segment, long offset, long lengthBytes) {}

  static SegmentRangeResolver resolve(
      long sizeBytes, @Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
    if (suffixBytes != null) {
      return resolveSuffix(sizeBytes, first, last, suffixBytes);
    }
    if (first == null) {
      return last == null
          ? new Satisfiable(0, sizeBytes)
          : new Malformed("The range has an end but no start");
    }
    if (first < 0 || (last != null && last < first)) {
      return new Malformed("The range starts before 0 or ends before its start");
    }
    if (first >= sizeBytes) {
      return new Unsatisfiable();
    }
    long end = last == null ? sizeBytes - 1 : Math.min(last, sizeBytes - 1);
    return new Satisfiable(first, end - first + 1);
  }

  private static SegmentRangeResolver resolveSuffix(
      long sizeBytes, @Nullable Long first, @Nullable Long last, long suffixBytes) {
    if (first != null || last != null || suffixBytes < 0) {
      return new Malformed("A suffix range must not be negative or have a start or end");
    }
    if (suffixBytes == 0 || sizeBytes == 0) {
      return new Unsatisfiable();
    }
    long length = Math.min(suffixBytes, sizeBytes);
    return new Satisfiable(sizeBytes - length, length);
  }

  /// Splits a range into non-empty segment slices. The segments must be consecutive, but leading
  /// ones may be omitted. Positions are accumulated from sizes, because stored offsets can be
  /// relative to a part.
  static List<SegmentSlice> slices(List<Segment> segments, long offset, long lengthBytes) {
    var slices = new ArrayList<SegmentSlice>();
    long end = offset + lengthBytes;
    boolean startsAtFirstSegment = segments.isEmpty() || segments.getFirst().ordinal() == 0;
    long segmentStart = startsAtFirstSegment ? 0 : segments.getFirst().offset();
    for (var segment : segments) {
      long from = Math.max(offset, segmentStart);
      long to = Math.min(end, segmentStart + segment.sizeBytes());
      if (from < to) {
        slices.add(new SegmentSlice(segment, from - segmentStart, to - from));
      }
      segmentStart += segment.sizeBytes();
    }
    long coveredBytes = slices.stream().mapToLong(SegmentSlice::lengthBytes).sum();
    if (coveredBytes != lengthBytes) {
      // Otherwise a truncated read would appear complete.
      throw new IllegalArgumentException(
          "The segments cover only %d of %d bytes from offset %d"
              .formatted(coveredBytes, lengthBytes, offset));
    }
    return slices;
  }
}
