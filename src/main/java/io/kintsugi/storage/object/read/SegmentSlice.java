package io.kintsugi.storage.object.read;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;

/// The part of a read that falls into one segment. `offset` is relative to the segment.
@Pure
record SegmentSlice(Segment segment, long offset, long lengthBytes) {
  /// Splits a range into non-empty segment slices. The segments must be consecutive, but leading
  /// ones may be omitted. Positions are accumulated from sizes, because stored offsets can be
  /// relative to a part.
  static List<SegmentSlice> split(List<Segment> segments, long offset, long lengthBytes) {
    var slices = new ArrayList<SegmentSlice>();
    long coveredBytes = 0;
    long end = offset + lengthBytes;
    long segmentStart = startOffset(segments);
    for (var segment : segments) {
      long from = Math.max(offset, segmentStart);
      long to = Math.min(end, segmentStart + segment.sizeBytes());
      if (from < to) {
        slices.add(new SegmentSlice(segment, from - segmentStart, to - from));
        coveredBytes += to - from;
      }
      segmentStart += segment.sizeBytes();
    }
    if (coveredBytes != lengthBytes) {
      // Otherwise a truncated read would appear complete.
      throw new IllegalArgumentException(
          "The segments cover only %d of %d bytes from offset %d"
              .formatted(coveredBytes, lengthBytes, offset));
    }
    return slices;
  }

  /// Returns how many bytes the segments hold from this offset on, or 0 if it is outside them.
  static long coveredBytes(List<Segment> segments, long offset) {
    return offset < startOffset(segments) ? 0 : Math.max(0, endOffset(segments) - offset);
  }

  static long endOffset(List<Segment> segments) {
    long end = startOffset(segments);
    for (var segment : segments) {
      end += segment.sizeBytes();
    }
    return end;
  }

  private static long startOffset(List<Segment> segments) {
    boolean startsAtFirstSegment = segments.isEmpty() || segments.getFirst().ordinal() == 0;
    return startsAtFirstSegment ? 0 : segments.getFirst().offset();
  }
}
