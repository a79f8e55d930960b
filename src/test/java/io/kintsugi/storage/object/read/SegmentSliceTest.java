package io.kintsugi.storage.object.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import java.util.List;
import org.junit.jupiter.api.Test;

class SegmentSliceTest {
  /// Offsets of part segments are relative to the part, so only order and size determine positions.
  @Test
  void splitsRangeAtSegmentBoundaries() {
    var segments = List.of(segment(0, 10), segment(1, 0), segment(2, 5), segment(3, 20));
    assertThat(SegmentSlice.split(segments, 8, 10))
        .extracting(
            piece -> piece.segment().ordinal(), SegmentSlice::offset, SegmentSlice::lengthBytes)
        .containsExactly(tuple(0, 8L, 2L), tuple(2, 0L, 5L), tuple(3, 0L, 3L));
    assertThat(SegmentSlice.split(segments, 15, 1))
        .extracting(
            piece -> piece.segment().ordinal(), SegmentSlice::offset, SegmentSlice::lengthBytes)
        .containsExactly(tuple(3, 0L, 1L));
    assertThat(SegmentSlice.split(segments, 0, 0)).isEmpty();
    assertThatThrownBy(() -> SegmentSlice.split(segments, 8, 1000))
        .hasMessageContaining("of 1000 bytes");
  }

  @Test
  void allowsOmittedLeadingSegments() {
    var later =
        new Segment(
            7, "0".repeat(32), 700, 100, new ErasureLayout(1, 0), 1, "", List.of(), 1, List.of());
    assertThat(SegmentSlice.split(List.of(later), 750, 20))
        .extracting(SegmentSlice::offset, SegmentSlice::lengthBytes)
        .containsExactly(tuple(50L, 20L));
  }

  private static Segment segment(int ordinal, long sizeBytes) {
    return new Segment(
        ordinal,
        "0".repeat(32),
        0,
        sizeBytes,
        new ErasureLayout(1, 0),
        1,
        "",
        List.of(),
        1,
        List.of());
  }
}
