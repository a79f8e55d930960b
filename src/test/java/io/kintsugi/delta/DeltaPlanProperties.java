package io.kintsugi.delta;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.delta.DeltaPlan.Limits;
import io.kintsugi.delta.DeltaPlan.Piece;
import io.kintsugi.delta.DeltaPlan.Pieced;
import io.kintsugi.delta.DeltaPlan.Whole;
import io.kintsugi.delta.DeltaPlan.Why;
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
  private static final Limits FREE = new Limits(1, 1 << 20);

  private static DeltaPlan plan(byte[] wanted, byte @Nullable [] old, @Nullable Limits limits) {
    return DeltaPlan.of(
        FastCdcChunkerProperties.recipe(wanted),
        old == null ? null : FastCdcChunkerProperties.recipe(old),
        limits);
  }

  private static byte[] carriedOut(Pieced plan, byte[] wanted, byte[] old) {
    var made = new ByteArrayOutputStream();
    for (var piece : plan.pieces()) {
      assertThat(piece.position()).isEqualTo(made.size());
      int length = (int) piece.lengthBytes();
      switch (piece) {
        case Piece.Old(_, _, _, var from) -> made.write(old, (int) from, length);
        case Piece.Fresh(_, var from, _) -> made.write(wanted, (int) from, length);
      }
    }
    return made.toByteArray();
  }

  private static byte[] edited(byte[] bytes, Random random) {
    var now = bytes;
    for (int edit = random.nextInt(6); edit >= 0; edit--) {
      int at = random.nextInt(now.length);
      int length = Math.min(now.length - at, 1 + random.nextInt(1 << (4 + random.nextInt(14))));
      var made = new ByteArrayOutputStream();
      made.write(now, 0, at);
      switch (random.nextInt(5)) {
        case 0 -> made.writeBytes(FastCdcChunkerProperties.random(random.nextLong(), length));
        case 1 -> at += length;
        case 2 -> {
          made.writeBytes(FastCdcChunkerProperties.random(random.nextLong(), length));
          at += length;
        }
        case 3 -> made.write(now, at, length);
        default -> made.write(now, 0, at);
      }
      made.write(now, at, now.length - at);
      now = made.toByteArray();
    }
    return now;
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16})
  @DisplayName("B10: applying a plan yields the target within the backend's limits")
  void aPlanMakesTheNewFileOfTheOld(long seed) {
    var random = new Random(seed);
    var old = FastCdcChunkerProperties.random(seed, BYTES);
    var wanted = edited(old, random);
    long least = seed % 2 == 0 ? 1 : 1 + random.nextInt(300_000);
    var limits = new Limits(least, 1000);
    if (plan(wanted, old, limits) instanceof Pieced pieced) {
      assertThat(carriedOut(pieced, wanted, old)).isEqualTo(wanted);
      assertThat(pieced.freshBytes() + pieced.oldBytes()).isEqualTo(wanted.length);
      for (var piece : pieced.pieces().subList(0, pieced.pieces().size() - 1)) {
        assertThat(piece.lengthBytes()).isGreaterThanOrEqualTo(least);
      }
      var recipe = FastCdcChunkerProperties.recipe(wanted);
      for (var piece : pieced.pieces()) {
        assertThat(recipe.offset(piece.firstChunk())).isEqualTo(piece.position());
      }
    } else {
      assertThat(least).as("only a minimum piece size can force a full copy").isGreaterThan(1);
    }
  }

  @Test
  @DisplayName("B10: a small edit transfers under 10%, even if it shifts all content")
  void aSmallEditBringsLessThanATenth() {
    var old = FastCdcChunkerProperties.random(1, BYTES);
    var made = new ByteArrayOutputStream();
    made.write('!');
    made.writeBytes(old);
    assertThat(plan(made.toByteArray(), old, FREE))
        .isInstanceOfSatisfying(
            Pieced.class,
            pieced -> {
              assertThat(pieced.freshBytes()).isLessThan(BYTES / 10);
              assertThat(pieced.pieces()).hasSizeLessThan(5);
            });
  }

  @Test
  @DisplayName("B10: a full copy reports its reason")
  void aPlanSaysWhyAllOfAFileIsBrought() {
    var file = FastCdcChunkerProperties.random(1, BYTES);
    var other = FastCdcChunkerProperties.random(2, BYTES);
    var edited = file.clone();
    edited[77] ^= 1;
    assertThat(plan(file, file, null)).isEqualTo(new DeltaPlan.Same());
    assertThat(plan(new byte[0], new byte[0], null)).isEqualTo(new DeltaPlan.Same());
    assertThat(plan(file, null, FREE)).isEqualTo(new Whole(Why.NOTHING_THERE));
    assertThat(plan(edited, file, null)).isEqualTo(new Whole(Why.NO_COPYING));
    assertThat(plan(file, other, FREE)).isEqualTo(new Whole(Why.LITTLE_IN_COMMON));
    assertThat(plan(new byte[10], file, FREE)).isEqualTo(new Whole(Why.SHORT));
    assertThat(plan(edited, file, new Limits(1, 1))).isEqualTo(new Whole(Why.TOO_MANY_PIECES));
    assertThat(plan(edited, file, new Limits(BYTES, 9))).isEqualTo(new Whole(Why.LITTLE_IN_COMMON));
    var otherwise = new ChunkIndexBuilder(new ChunkSizes(256, 2048, 8192));
    otherwise.take(java.nio.ByteBuffer.wrap(file));
    assertThat(DeltaPlan.of(FastCdcChunkerProperties.recipe(edited), otherwise.end(), FREE))
        .isEqualTo(new Whole(Why.OTHER_SIZES));
  }

  @Test
  @DisplayName("B10: read-back covers all of a small file and the piece boundaries of a large one")
  void theSampleHoldsEachSeam() {
    var old = FastCdcChunkerProperties.random(1, BYTES);
    var wanted = old.clone();
    wanted[BYTES / 2] ^= 1;
    var recipe = FastCdcChunkerProperties.recipe(wanted);
    if (!(plan(wanted, old, FREE) instanceof Pieced pieced)) {
      throw new AssertionError("Expected a patch");
    }
    var sample = ChunkSampler.of(recipe, pieced.pieces(), new Random(1));
    assertThat(sample).isSorted().doesNotHaveDuplicates().contains(0, recipe.count() - 1);
    for (var piece : pieced.pieces()) {
      assertThat(sample).contains(piece.firstChunk());
    }
    assertThat(sample.stream().mapToLong(recipe::lengthBytes).sum()).isLessThan(300 << 10);
    var small = FastCdcChunkerProperties.recipe(FastCdcChunkerProperties.random(3, 100_000));
    assertThat(ChunkSampler.of(small, pieced.pieces(), new Random(1))).hasSize(small.count());
  }
}
