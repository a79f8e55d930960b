package io.kintsugi.core.delta;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests content-defined chunk boundaries (B10).
class FastCdcChunkerProperties {
  private static final ChunkSizes SIZES = new ChunkSizes(1024, 4096, 16384);
  private static final int BYTES = 1 << 20;

  static byte[] randomBytes(long seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private static List<Integer> boundaries(byte[] bytes) {
    var chunker = new FastCdcChunker(SIZES);
    var ends = new ArrayList<Integer>();
    int pos = 0;
    for (int end = chunker.findBoundary(bytes, 0, bytes.length);
        end >= 0;
        end = chunker.findBoundary(bytes, pos, bytes.length)) {
      ends.add(end);
      pos = end;
    }
    assertThat(chunker.pendingBytes()).isEqualTo(bytes.length - pos);
    if (chunker.pendingBytes() > 0) {
      ends.add(bytes.length);
    }
    return ends;
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  @DisplayName("B10: chunks are contiguous and within the size bounds")
  void chunkSizesStayWithinBounds(long seed) {
    var bytes = randomBytes(seed, BYTES + (int) seed * 977);
    var ends = boundaries(bytes);
    assertThat(ends).isSorted().doesNotHaveDuplicates().last().isEqualTo(bytes.length);
    int begin = 0;
    for (int i = 0; i < ends.size(); i++) {
      int length = ends.get(i) - begin;
      assertThat(length).isLessThanOrEqualTo(SIZES.maxBytes());
      if (i < ends.size() - 1) {
        assertThat(length).isGreaterThan(SIZES.minBytes());
      }
      begin = ends.get(i);
    }
    assertThat(bytes.length / ends.size())
        .isBetween(SIZES.normalBytes() / 2, SIZES.normalBytes() * 2);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6})
  @DisplayName("B10: boundaries do not depend on input buffering")
  void boundariesDoNotDependOnBuffering(long seed) {
    var bytes = randomBytes(seed, BYTES / 4);
    var random = new Random(seed);
    var chunker = new FastCdcChunker(SIZES);
    var ends = new ArrayList<Integer>();
    for (int from = 0; from < bytes.length; ) {
      int length = Math.min(bytes.length - from, 1 + random.nextInt(1 + random.nextInt(9000)));
      var piece = piece(bytes, from, length, random.nextInt(3));
      int begin = piece.position();
      while (piece.hasRemaining()) {
        if (chunker.findBoundary(piece)) {
          ends.add(from + piece.position() - begin);
        }
      }
      from += length;
    }
    if (chunker.pendingBytes() > 0) {
      ends.add(bytes.length);
    }
    assertThat(ends).isEqualTo(boundaries(bytes));
  }

  private static ByteBuffer piece(byte[] bytes, int from, int length, int kind) {
    return switch (kind) {
      case 0 -> ByteBuffer.wrap(bytes, from, length).slice();
      case 1 ->
          ByteBuffer.allocateDirect(length + 3)
              .position(3)
              .put(bytes, from, length)
              .flip()
              .position(3);
      default -> ByteBuffer.wrap(bytes, from, length).asReadOnlyBuffer();
    };
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  @DisplayName("B10: an insertion or deletion moves only nearby boundaries")
  void editMovesOnlyNearbyBoundaries(long seed) {
    var random = new Random(seed);
    var before = randomBytes(seed, BYTES);
    int pos = random.nextInt(BYTES - 2000);
    int length = 1 + random.nextInt(1000);
    boolean inserts = random.nextBoolean();
    var after = new byte[inserts ? BYTES + length : BYTES - length];
    System.arraycopy(before, 0, after, 0, pos);
    if (inserts) {
      System.arraycopy(randomBytes(seed + 99, length), 0, after, pos, length);
      System.arraycopy(before, pos, after, pos + length, BYTES - pos);
    } else {
      System.arraycopy(before, pos + length, after, pos, BYTES - pos - length);
    }
    var old = indexOf(before);
    var target = indexOf(after);
    var known = new HashSet<ChunkIndex.Key>();
    for (int i = 0; i < old.count(); i++) {
      known.add(old.key(i));
    }
    int newChunks = 0;
    for (int i = 0; i < target.count(); i++) {
      newChunks += known.contains(target.key(i)) ? 0 : 1;
    }
    assertThat(newChunks).as("new chunks of %d", target.count()).isBetween(1, 12);
  }

  static ChunkIndex indexOf(byte[] bytes) {
    var builder = new ChunkIndexBuilder(SIZES);
    builder.update(ByteBuffer.wrap(bytes));
    return builder.build();
  }

  @Test
  @DisplayName("B10: uniform content yields maximum-size chunks")
  void uniformContentYieldsMaximumSizeChunks() {
    var index = indexOf(new byte[BYTES]);
    assertThat(index.count()).isEqualTo(BYTES / SIZES.maxBytes());
    assertThat(indexOf(new byte[0]).count()).isZero();
    assertThat(indexOf(new byte[1]).sizeBytes()).isEqualTo(1);
  }

  /// Stored chunk indexes depend on these values. Never update them.
  @Test
  @DisplayName("B10: boundaries are stable across releases")
  void boundariesMatchGoldenValues() {
    assertThat(GearTable.generate()[0]).isEqualTo(GOLDEN_FIRST_GEAR);
    assertThat(boundaries(randomBytes(42, 60_000))).containsExactly(GOLDEN_BOUNDARIES);
  }

  private static final long GOLDEN_FIRST_GEAR = -6579110553831796933L;
  private static final Integer[] GOLDEN_BOUNDARIES = {
    3178, 7869, 12347, 17303, 23544, 27732, 32382, 36759, 38173, 42637, 48832, 53605, 59257, 60000
  };
}
