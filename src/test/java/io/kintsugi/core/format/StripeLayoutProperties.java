package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Checks the layout calculations at block and stripe boundaries.
final class StripeLayoutProperties {
  static Stream<ErasureGeometry> geometries() {
    return Stream.of(
        new ErasureGeometry(1, 0),
        new ErasureGeometry(1, 2),
        new ErasureGeometry(4, 2),
        new ErasureGeometry(6, 2),
        new ErasureGeometry(16, 8));
  }

  private static List<Long> sizes(int k) {
    var sizes = new ArrayList<Long>(List.of(0L, 1L, 2L, 131_071L, 131_072L, 131_073L));
    long stripe = k * 262_016L;
    for (long base : new long[] {k, 262_016, stripe, 2 * stripe, 7 * stripe, 1L << 32, 1L << 40}) {
      for (long delta = -2; delta <= 2; delta++) {
        sizes.add(Math.clamp(base + delta, 0, 1L << 40));
      }
    }
    return sizes;
  }

  @ParameterizedTest
  @MethodSource("geometries")
  void everyByteMapsToExactlyOneCell(ErasureGeometry geometry) {
    for (long size : sizes(geometry.k())) {
      if (size > 1L << 24) {
        continue;
      }
      var layout = new StripeLayout(geometry, size);
      long total = 0;
      for (int s = 0; s < layout.stripes(); s++) {
        assertThat(layout.stripeOffset(s)).isEqualTo(total);
        int inCells = 0;
        for (int i = 0; i < geometry.k(); i++) {
          inCells += layout.dataBytes(s, i);
        }
        assertThat(inCells).isEqualTo(layout.stripeBytes(s)).isPositive();
        assertThat(layout.cellBytes(s)).isBetween(1, StripeLayout.PAYLOAD_BYTES);
        total += inCells;
      }
      assertThat(total).isEqualTo(size);
    }
  }

  @ParameterizedTest
  @MethodSource("geometries")
  void onlyLastBlockIsShortAndFooterFollowsIt(ErasureGeometry geometry) {
    for (long size : sizes(geometry.k())) {
      var layout = new StripeLayout(geometry, size);
      int stripes = layout.stripes();
      long fromSize = Math.ceilDiv(size, geometry.k() * 262_016L);
      assertThat((long) stripes).isEqualTo(fromSize);
      if (stripes == 0) {
        assertThat(layout.footerOffset()).isEqualTo(4096);
        assertThat(layout.lastCellBytes()).isZero();
        continue;
      }
      assertThat(layout.blockOffset(stripes - 1)).isEqualTo(4096 + (stripes - 1) * 262_144L);
      assertThat(layout.footerOffset())
          .isEqualTo(layout.blockOffset(stripes - 1) + layout.blockBytes(stripes - 1));
      assertThat(layout.shardFileBytes(77)).isEqualTo(layout.footerOffset() + 77);
      if (stripes > 1) {
        assertThat(layout.blockBytes(0)).isEqualTo(262_144);
        assertThat(layout.blockBytes(stripes - 2)).isEqualTo(262_144);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void rangeResolvesToOverlappingStripesAndShards(long seed) {
    var random = new Random(seed);
    for (var geometry : geometries().toList()) {
      long size = 1 + random.nextLong(3L * geometry.k() * 262_016);
      var layout = new StripeLayout(geometry, size);
      long offset = random.nextLong(size);
      long length = 1 + random.nextLong(size - offset);
      var range = layout.range(offset, length);
      long covered = 0;
      for (int s = range.firstStripe(); s <= range.lastStripe(); s++) {
        int from = range.from(s);
        int to = range.to(s);
        assertThat(to).isGreaterThan(from);
        assertThat(layout.stripeOffset(s) + from).isEqualTo(offset + covered);
        covered += to - from;
        int cell = layout.cellBytes(s);
        assertThat(from).isBetween(range.firstShard(s) * cell, (range.firstShard(s) + 1) * cell);
        assertThat(to - 1).isBetween(range.lastShard(s) * cell, (range.lastShard(s) + 1) * cell);
        assertThat(range.lastShard(s)).isLessThan(geometry.k());
      }
      assertThat(covered).isEqualTo(length);
    }
  }

  @Test
  void rejectsEmptyOrOutOfBoundsRange() {
    var layout = new StripeLayout(new ErasureGeometry(2, 1), 100);
    for (long[] wrong : new long[][] {{0, 0}, {-1, 2}, {100, 1}, {99, 2}, {0, Long.MAX_VALUE}}) {
      assertThatThrownBy(() -> layout.range(wrong[0], wrong[1]))
          .isInstanceOf(IllegalArgumentException.class);
    }
    assertThatThrownBy(() -> layout.stripeBytes(1)).isInstanceOf(IndexOutOfBoundsException.class);
  }

  @Test
  void smallSegmentsAreReplicated() {
    var wide = new ErasureGeometry(6, 2);
    assertThat(wide.forSize(0)).isEqualTo(new ErasureGeometry(1, 2));
    assertThat(wide.forSize(131_072)).isEqualTo(new ErasureGeometry(1, 2));
    assertThat(wide.forSize(131_073)).isEqualTo(wide);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 1000, 131_072, 131_073, 262_015, 262_016, 262_017, 524_032})
  void predictedFileSizeMatchesBytesWritten(int size) {
    for (var geometry : List.of(new ErasureGeometry(1, 2), new ErasureGeometry(2, 1))) {
      var draft = ShardSamples.draft(ShardSamples.WRITE, geometry, size);
      for (var file : ShardSamples.shardFiles(draft, ShardSamples.data(size), ShardSamples.KEY)) {
        assertThat((long) file.length)
            .isEqualTo(draft.layout().shardFileBytes(draft.footerBytes()))
            .isEqualTo(draft.header(0).fileBytes());
      }
    }
  }
}
