package io.kintsugi.core.erasure;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class ReedSolomonCodecProperties {
  private static final int SAMPLES_PER_SHAPE = 12;

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
  void encodeMatchesReferenceAndWritesOnlyParity(long seed) {
    var random = new Random(seed);
    int k = 1 + random.nextInt(ReedSolomonCodec.MAX_K);
    int m = random.nextInt(ReedSolomonCodec.MAX_M + 1);
    int offset = random.nextInt(70);
    int cellBytes = 1 + random.nextInt(1500);
    byte[][] shards = randomShards(random, k + m, offset + cellBytes + random.nextInt(70));
    byte[][] before = copy(shards);

    ReedSolomonCodec.of(k, m).encode(shards, offset, cellBytes);

    for (int i = 0; i < m; i++) {
      byte[] expected = before[k + i].clone();
      byte[] parity = ReferenceReedSolomon.parity(k, i, before, offset, cellBytes);
      System.arraycopy(parity, 0, expected, offset, cellBytes);
      before[k + i] = expected;
    }
    assertThat(shards).isDeepEqualTo(before);
  }

  @ParameterizedTest(name = "{0}+{1}")
  @MethodSource("smallShapes")
  void reconstructsEveryErasurePatternOfSmallGeometries(int k, int m) {
    var random = new Random(31L * k + m);
    byte[][] shards = encoded(random, k, m, 37);
    int patterns = 0;
    for (int sources = 0; sources < 1 << (k + m); sources++) {
      int others = ~sources & ((1 << (k + m)) - 1);
      if (Integer.bitCount(sources) == k) {
        for (int missing = others; missing > 0; missing = (missing - 1) & others) {
          assertReconstructs(shards, k, m, indexes(sources), indexes(missing));
          patterns++;
        }
      }
    }
    assertThat(patterns).isEqualTo(binomial(k + m, k) * ((1 << m) - 1));
  }

  static Stream<Arguments> smallShapes() {
    return IntStream.rangeClosed(1, 6)
        .boxed()
        .flatMap(k -> IntStream.rangeClosed(0, 3).mapToObj(m -> Arguments.of(k, m)));
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  void reconstructsSampledPatternsOfLargeGeometries(long seed) {
    var random = new Random(seed);
    for (int k = 7; k <= ReedSolomonCodec.MAX_K; k++) {
      for (int m = 1; m <= ReedSolomonCodec.MAX_M; m++) {
        byte[][] shards = encoded(random, k, m, 130);
        for (int sample = 0; sample < SAMPLES_PER_SHAPE; sample++) {
          int[] order = shuffled(random, k + m);
          int[] sources = sorted(order, 0, k);
          int[] missing = sorted(order, k, k + 1 + random.nextInt(m));
          assertReconstructs(shards, k, m, sources, missing);
        }
      }
    }
  }

  @ParameterizedTest(name = "{0}+{1}")
  @MethodSource("smallShapes")
  void rejectsMoreErasuresThanParity(int k, int m) {
    var shards = new byte[k + m][8];
    int[] survivors = IntStream.range(m + 1, k + m).toArray();
    int[] lost = IntStream.rangeClosed(0, m).toArray();

    assertThatIllegalArgumentException()
        .isThrownBy(() -> ReedSolomonCodec.of(k, m).rebuild(shards, survivors, lost, 0, 8));
    if (m < k) {
      int[] enough = IntStream.range(m, k + m).toArray();
      assertThatIllegalArgumentException()
          .isThrownBy(() -> ReedSolomonCodec.of(k, m).rebuild(shards, enough, lost, 0, 8));
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6})
  void allKernelsMatchScalarKernel(long seed) {
    var random = new Random(seed);
    for (var kernel : KernelSelector.candidates()) {
      int k = 1 + random.nextInt(ReedSolomonCodec.MAX_K);
      int offset = random.nextInt(70);
      byte[][] rows = randomShards(random, 5, k);
      Arrays.fill(rows[random.nextInt(5)], (byte) 1);
      int to = offset + 1 + random.nextInt(2000);
      assertMatchesScalar(kernel, random, rows, offset, to);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 64})
  void allKernelsHandleShortCells(int offset) {
    var random = new Random(offset);
    byte[][] rows = CodingMatrix.parity(6, 3);
    for (int cellBytes = 1; cellBytes <= 200; cellBytes++) {
      byte[][] shards = encoded(random, 6, 3, cellBytes);
      assertReconstructs(shards, 6, 3, new int[] {1, 3, 4, 5, 6, 8}, new int[] {0, 2, 7});
      for (var kernel : KernelSelector.candidates()) {
        assertMatchesScalar(kernel, random, rows, offset, offset + cellBytes);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {2048, 2049, 10_000})
  void allKernelsHandleLongSixPlusTwoCells(int cellBytes) {
    for (var kernel : KernelSelector.candidates()) {
      assertMatchesScalar(
          kernel, new Random(cellBytes), CodingMatrix.parity(6, 2), 3, 3 + cellBytes);
    }
  }

  private static void assertMatchesScalar(
      CodingKernel kernel, Random random, byte[][] rows, int from, int to) {
    byte[][] sources = randomShards(random, rows[0].length, to + random.nextInt(3));
    byte[][] expected = randomShards(random, rows.length, to + 5);
    byte[][] actual = copy(expected);
    var multiplier = MatrixMultiplier.of(rows);

    multiplier.apply(ScalarKernel.INSTANCE, sources, expected, from, to);
    multiplier.apply(kernel, sources, actual, from, to);

    assertThat(actual).as(kernel.name()).isDeepEqualTo(expected);
  }

  private static void assertReconstructs(
      byte[][] original, int k, int m, int[] sources, int[] missing) {
    var damaged = new byte[k + m][];
    Arrays.fill(damaged, new byte[0]);
    for (int source : sources) {
      damaged[source] = original[source].clone();
    }
    for (int lost : missing) {
      damaged[lost] = new byte[original[lost].length];
      Arrays.fill(damaged[lost], (byte) 0x5a);
    }
    ReedSolomonCodec.of(k, m).rebuild(damaged, sources, missing, 3, original[0].length - 3);
    for (int lost : missing) {
      assertThat(Arrays.copyOfRange(damaged[lost], 3, original[lost].length))
          .as("shard %d of %d+%d from %s", lost, k, m, Arrays.toString(sources))
          .isEqualTo(Arrays.copyOfRange(original[lost], 3, original[lost].length));
    }
    for (int source : sources) {
      assertThat(damaged[source]).isEqualTo(original[source]);
    }
  }

  private static byte[][] encoded(Random random, int k, int m, int cellBytes) {
    byte[][] shards = randomShards(random, k + m, 3 + cellBytes);
    ReedSolomonCodec.of(k, m).encode(shards, 3, cellBytes);
    return shards;
  }

  private static byte[][] randomShards(Random random, int count, int bytes) {
    var shards = new byte[count][bytes];
    for (byte[] shard : shards) {
      random.nextBytes(shard);
    }
    return shards;
  }

  private static byte[][] copy(byte[][] shards) {
    return Arrays.stream(shards).map(byte[]::clone).toArray(byte[][]::new);
  }

  private static int[] indexes(int bits) {
    return IntStream.range(0, Integer.SIZE).filter(i -> (bits >> i & 1) != 0).toArray();
  }

  private static int[] shuffled(Random random, int count) {
    var order = new ArrayList<>(IntStream.range(0, count).boxed().toList());
    Collections.shuffle(order, random);
    return order.stream().mapToInt(Integer::intValue).toArray();
  }

  private static int[] sorted(int[] order, int from, int to) {
    return Arrays.stream(order, from, to).sorted().toArray();
  }

  private static int binomial(int n, int k) {
    int ways = 1;
    for (int i = 0; i < k; i++) {
      ways = ways * (n - i) / (i + 1);
    }
    return ways;
  }
}
