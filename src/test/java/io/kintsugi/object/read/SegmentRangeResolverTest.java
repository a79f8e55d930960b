package io.kintsugi.object.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SegmentRangeResolverTest {
  @Test
  void defaultsToEntireObject() {
    assertThat(resolve(10, null, null, null))
        .isEqualTo(new SegmentRangeResolver.Satisfiable(0, 10));
    assertThat(resolve(0, null, null, null)).isEqualTo(new SegmentRangeResolver.Satisfiable(0, 0));
  }

  @Test
  void clampsEndToObjectSize() {
    assertThat(resolve(10, 3L, 99L, null)).isEqualTo(new SegmentRangeResolver.Satisfiable(3, 7));
    assertThat(resolve(10, 3L, null, null)).isEqualTo(new SegmentRangeResolver.Satisfiable(3, 7));
    assertThat(resolve(10, 3L, 3L, null)).isEqualTo(new SegmentRangeResolver.Satisfiable(3, 1));
    assertThat(resolve(10, 0L, Long.MAX_VALUE, null))
        .isEqualTo(new SegmentRangeResolver.Satisfiable(0, 10));
  }

  @Test
  void clampsSuffixToObjectSize() {
    assertThat(resolve(10, null, null, 4L)).isEqualTo(new SegmentRangeResolver.Satisfiable(6, 4));
    assertThat(resolve(10, null, null, 400L))
        .isEqualTo(new SegmentRangeResolver.Satisfiable(0, 10));
  }

  @Test
  void rangeOutsideObjectIsUnsatisfiable() {
    assertThat(resolve(10, 10L, 12L, null)).isEqualTo(new SegmentRangeResolver.Unsatisfiable());
    assertThat(resolve(0, 0L, null, null)).isEqualTo(new SegmentRangeResolver.Unsatisfiable());
    assertThat(resolve(10, null, null, 0L)).isEqualTo(new SegmentRangeResolver.Unsatisfiable());
    assertThat(resolve(0, null, null, 5L)).isEqualTo(new SegmentRangeResolver.Unsatisfiable());
  }

  @Test
  void inconsistentBoundsAreMalformed() {
    assertThat(resolve(10, 5L, 4L, null)).isInstanceOf(SegmentRangeResolver.Malformed.class);
    assertThat(resolve(10, -1L, 4L, null)).isInstanceOf(SegmentRangeResolver.Malformed.class);
    assertThat(resolve(10, null, 4L, null)).isInstanceOf(SegmentRangeResolver.Malformed.class);
    assertThat(resolve(10, 1L, null, 4L)).isInstanceOf(SegmentRangeResolver.Malformed.class);
    assertThat(resolve(10, null, null, -4L)).isInstanceOf(SegmentRangeResolver.Malformed.class);
  }

  /// Offsets of part segments are relative to the part, so only order and size determine positions.
  @Test
  void splitsRangeAtSegmentBoundaries() {
    var segments = List.of(segment(0, 10), segment(1, 0), segment(2, 5), segment(3, 20));
    assertThat(SegmentRangeResolver.slices(segments, 8, 10))
        .extracting(
            piece -> piece.segment().ordinal(),
            SegmentRangeResolver.SegmentSlice::offset,
            SegmentRangeResolver.SegmentSlice::lengthBytes)
        .containsExactly(tuple(0, 8L, 2L), tuple(2, 0L, 5L), tuple(3, 0L, 3L));
    assertThat(SegmentRangeResolver.slices(segments, 15, 1))
        .extracting(
            piece -> piece.segment().ordinal(),
            SegmentRangeResolver.SegmentSlice::offset,
            SegmentRangeResolver.SegmentSlice::lengthBytes)
        .containsExactly(tuple(3, 0L, 1L));
    assertThat(SegmentRangeResolver.slices(segments, 0, 0)).isEmpty();
    assertThatThrownBy(() -> SegmentRangeResolver.slices(segments, 8, 1000))
        .hasMessageContaining("of 1000 bytes");
  }

  @Test
  void allowsOmittedLeadingSegments() {
    var later =
        new Segment(
            7, "0".repeat(32), 700, 100, new ErasureLayout(1, 0), 1, "", List.of(), 1, List.of());
    assertThat(SegmentRangeResolver.slices(List.of(later), 750, 20))
        .extracting(
            SegmentRangeResolver.SegmentSlice::offset,
            SegmentRangeResolver.SegmentSlice::lengthBytes)
        .containsExactly(tuple(50L, 20L));
  }

  private static SegmentRangeResolver resolve(
      long size, @Nullable Long first, @Nullable Long last, @Nullable Long suffix) {
    return SegmentRangeResolver.resolve(size, first, last, suffix);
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
