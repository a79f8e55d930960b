package io.kintsugi.core.delta;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.delta.DeltaPlan.FullCopy;
import io.kintsugi.core.delta.DeltaPlan.FullCopyReason;
import io.kintsugi.core.delta.DeltaPlan.Limits;
import io.kintsugi.core.delta.DeltaPlan.Patch;
import io.kintsugi.core.delta.DeltaPlan.Piece;
import java.io.ByteArrayOutputStream;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests delta planning with random edits (B10).
class DeltaPlanProperties {
  private static final int BYTES = 2 << 20;
  private static final Limits UNLIMITED = new Limits(1, 1 << 20);

  private static DeltaPlan plan(byte[] target, byte @Nullable [] base, @Nullable Limits limits) {
    return DeltaPlan.compute(
        FastCdcChunkerProperties.indexOf(target),
        base == null ? null : FastCdcChunkerProperties.indexOf(base),
        limits);
  }

  private static byte[] apply(Patch plan, byte[] target, byte[] base) {
    var out = new ByteArrayOutputStream();
    for (var piece : plan.pieces()) {
      assertThat(piece.position()).isEqualTo(out.size());
      int length = (int) piece.lengthBytes();
      switch (piece) {
        case Piece.Reused(_, _, _, var from) -> out.write(base, (int) from, length);
        case Piece.Literal(_, var from, _) -> out.write(target, (int) from, length);
      }
    }
    return out.toByteArray();
  }

  private static byte[] editRandomly(byte[] bytes, Random random) {
    var current = bytes;
    for (int edit = random.nextInt(6); edit >= 0; edit--) {
      int pos = random.nextInt(current.length);
      int length =
          Math.min(current.length - pos, 1 + random.nextInt(1 << (4 + random.nextInt(14))));
      var out = new ByteArrayOutputStream();
      out.write(current, 0, pos);
      switch (random.nextInt(5)) {
        case 0 -> out.writeBytes(FastCdcChunkerProperties.randomBytes(random.nextLong(), length));
        case 1 -> pos += length;
        case 2 -> {
          out.writeBytes(FastCdcChunkerProperties.randomBytes(random.nextLong(), length));
          pos += length;
        }
        case 3 -> out.write(current, pos, length);
        default -> out.write(current, 0, pos);
      }
      out.write(current, pos, current.length - pos);
      current = out.toByteArray();
    }
    return current;
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16})
  @DisplayName("B10: applying a plan yields the target within the backend's limits")
  void applyingPlanYieldsTarget(long seed) {
    var random = new Random(seed);
    var base = FastCdcChunkerProperties.randomBytes(seed, BYTES);
    var target = editRandomly(base, random);
    long minPieceBytes = seed % 2 == 0 ? 1 : 1 + random.nextInt(300_000);
    var limits = new Limits(minPieceBytes, 1000);
    if (plan(target, base, limits) instanceof Patch patch) {
      assertThat(apply(patch, target, base)).isEqualTo(target);
      assertThat(patch.literalBytes() + patch.reusedBytes()).isEqualTo(target.length);
      for (var piece : patch.pieces().subList(0, patch.pieces().size() - 1)) {
        assertThat(piece.lengthBytes()).isGreaterThanOrEqualTo(minPieceBytes);
      }
      var index = FastCdcChunkerProperties.indexOf(target);
      for (var piece : patch.pieces()) {
        assertThat(index.offset(piece.firstChunk())).isEqualTo(piece.position());
      }
    } else {
      assertThat(minPieceBytes)
          .as("only a minimum piece size can force a full copy")
          .isGreaterThan(1);
    }
  }

  @Test
  @DisplayName("B10: a small edit transfers under 10%, even if it shifts all content")
  void smallEditTransfersUnderTenPercent() {
    var base = FastCdcChunkerProperties.randomBytes(1, BYTES);
    var out = new ByteArrayOutputStream();
    out.write('!');
    out.writeBytes(base);
    assertThat(plan(out.toByteArray(), base, UNLIMITED))
        .isInstanceOfSatisfying(
            Patch.class,
            patch -> {
              assertThat(patch.literalBytes()).isLessThan(BYTES / 10);
              assertThat(patch.pieces()).hasSizeLessThan(5);
            });
  }

  @Test
  @DisplayName("B10: a full copy reports its reason")
  void fullCopyReportsReason() {
    var file = FastCdcChunkerProperties.randomBytes(1, BYTES);
    var other = FastCdcChunkerProperties.randomBytes(2, BYTES);
    var edited = file.clone();
    edited[77] ^= 1;
    assertThat(plan(file, file, null)).isEqualTo(new DeltaPlan.Unchanged());
    assertThat(plan(new byte[0], new byte[0], null)).isEqualTo(new DeltaPlan.Unchanged());
    assertThat(plan(file, null, UNLIMITED)).isEqualTo(new FullCopy(FullCopyReason.NOTHING_THERE));
    assertThat(plan(edited, file, null)).isEqualTo(new FullCopy(FullCopyReason.NO_COPYING));
    assertThat(plan(file, other, UNLIMITED))
        .isEqualTo(new FullCopy(FullCopyReason.LITTLE_IN_COMMON));
    assertThat(plan(new byte[10], file, UNLIMITED)).isEqualTo(new FullCopy(FullCopyReason.SHORT));
    assertThat(plan(edited, file, new Limits(1, 1)))
        .isEqualTo(new FullCopy(FullCopyReason.TOO_MANY_PIECES));
    assertThat(plan(edited, file, new Limits(BYTES, 9)))
        .isEqualTo(new FullCopy(FullCopyReason.LITTLE_IN_COMMON));
    var otherSizes = new ChunkIndexBuilder(new ChunkSizes(256, 2048, 8192));
    otherSizes.update(java.nio.ByteBuffer.wrap(file));
    assertThat(
            DeltaPlan.compute(
                FastCdcChunkerProperties.indexOf(edited), otherSizes.build(), UNLIMITED))
        .isEqualTo(new FullCopy(FullCopyReason.OTHER_SIZES));
  }

  @Test
  @DisplayName("B10: read-back covers all of a small file and the piece boundaries of a large one")
  void sampleCoversPieceBoundaries() {
    var base = FastCdcChunkerProperties.randomBytes(1, BYTES);
    var target = base.clone();
    target[BYTES / 2] ^= 1;
    var index = FastCdcChunkerProperties.indexOf(target);
    if (!(plan(target, base, UNLIMITED) instanceof Patch patch)) {
      throw new AssertionError("Expected a patch");
    }
    var sample = ChunkSampler.sample(index, patch.pieces(), new Random(1));
    assertThat(sample).isSorted().doesNotHaveDuplicates().contains(0, index.count() - 1);
    for (var piece : patch.pieces()) {
      assertThat(sample).contains(piece.firstChunk());
    }
    assertThat(sample.stream().mapToLong(index::lengthBytes).sum()).isLessThan(300 << 10);
    var small = FastCdcChunkerProperties.indexOf(FastCdcChunkerProperties.randomBytes(3, 100_000));
    assertThat(ChunkSampler.sample(small, patch.pieces(), new Random(1))).hasSize(small.count());
  }
}
