package io.kintsugi.bench;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;

import io.kintsugi.core.erasure.KernelSelector;
import io.kintsugi.core.erasure.ReedSolomonCodec;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/// Compares the codec with ISA-L in source bytes per CPU second, as medians of interleaved rounds.
/// The codec uses unaligned heap arrays, as in production; ISA-L gets aligned native memory, its
/// best case.
public final class ErasureBenchmark {
  private static final int ROUNDS = 11;
  private static final int ROUNDS_WARM_UP = 3;
  private static final long ROUND_NANOS = 150_000_000L;
  private static final int OFFSET = 64;
  private static final long COLD_BYTES = 192L << 20;
  private static final int PRODUCTION_CELL = 262_016;
  private static final int TILE_BYTES = 16 << 10;

  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  private ErasureBenchmark() {}

  private interface StripeTask {
    void run(int stripe);
  }

  private record Rate(double median, double best) {}

  public static void main(String[] arguments) {
    KernelSelector.awaitSelection(Duration.ofSeconds(30));
    System.out.printf(
        "kernel %s, java %s, %d rounds, median (best) GB per CPU second%n",
        KernelSelector.activeName(), Runtime.version(), ROUNDS);
    for (int cellBytes : new int[] {64 << 10, PRODUCTION_CELL}) {
      for (var temperature : List.of("hot", "cold")) {
        boolean cold = temperature.equals("cold");
        compare(6, 2, cellBytes, cold, new int[0]);
        compare(6, 2, cellBytes, cold, new int[] {2});
        compare(6, 2, cellBytes, cold, new int[] {1, 4});
      }
    }
    compare(6, 2, PRODUCTION_CELL, false, new int[] {2, 6});
    compare(4, 2, PRODUCTION_CELL, false, new int[0]);
    compare(4, 2, PRODUCTION_CELL, true, new int[0]);
    compare(10, 4, PRODUCTION_CELL, false, new int[0]);
    compare(16, 8, PRODUCTION_CELL, false, new int[0]);
    compareWithChecksums(false);
    compareWithChecksums(true);
    compareTable();
  }

  private static void compare(int k, int m, int cellBytes, boolean cold, int[] lost) {
    var scenario = new Scenario(k, m, cellBytes, lost);
    int stripes = cold ? (int) (COLD_BYTES / ((long) (k + m) * cellBytes)) : 1;
    var ours = new ArrayList<byte[][]>();
    var sources = new ArrayList<MemorySegment>();
    var targets = new ArrayList<MemorySegment>();
    for (int i = 0; i < stripes; i++) {
      ours.add(scenario.stripe(i));
      sources.add(scenario.sources(ours.get(i)));
      targets.add(IsaL.allocateCells(scenario.targets().length, cellBytes));
    }
    StripeTask ourWork = stripe -> scenario.code(ours.get(stripe));
    var library = new IsaL(scenario.matrix());
    StripeTask theirWork =
        stripe -> library.multiply(cellBytes, sources.get(stripe), targets.get(stripe));
    ourWork.run(0);
    theirWork.run(0);
    scenario.requireEqual(ours.get(0), targets.get(0));
    print(scenario, cold, measure(stripes, (long) k * cellBytes, ourWork, theirWork));
  }

  /// Compares encoding plus CRC32C in three variants: fused per tile, in two passes, and ISA-L in
  /// two passes.
  private static void compareWithChecksums(boolean cold) {
    var scenario = new Scenario(6, 2, PRODUCTION_CELL, new int[0]);
    int shards = scenario.k() + scenario.m();
    int stripes = cold ? (int) (COLD_BYTES / ((long) shards * PRODUCTION_CELL)) : 1;
    var ours = new ArrayList<byte[][]>();
    var theirs = new ArrayList<MemorySegment[]>();
    for (int i = 0; i < stripes; i++) {
      ours.add(scenario.stripe(i));
      theirs.add(
          new MemorySegment[] {
            scenario.sources(ours.get(i)), IsaL.allocateCells(scenario.m(), PRODUCTION_CELL)
          });
    }
    var library = new IsaL(scenario.matrix());
    var checksums = new int[3][shards];
    StripeTask fused =
        stripe -> scenario.encodeAndChecksum(ours.get(stripe), TILE_BYTES, checksums[0]);
    StripeTask twoPass =
        stripe -> scenario.encodeAndChecksum(ours.get(stripe), PRODUCTION_CELL, checksums[1]);
    StripeTask isaL =
        stripe -> {
          var cells = theirs.get(stripe);
          library.multiply(PRODUCTION_CELL, cells[0], cells[1]);
          for (int i = 0; i < shards; i++) {
            boolean data = i < scenario.k();
            var cell = IsaL.cell(cells[data ? 0 : 1], data ? i : i - scenario.k(), PRODUCTION_CELL);
            checksums[2][i] = IsaL.crc32c(cell, PRODUCTION_CELL);
          }
        };
    fused.run(0);
    twoPass.run(0);
    isaL.run(0);
    if (!Arrays.equals(checksums[0], checksums[1]) || !Arrays.equals(checksums[0], checksums[2])) {
      throw new IllegalStateException("Checksums differ");
    }
    long bytes = (long) scenario.k() * PRODUCTION_CELL;
    var rates = measure(stripes, bytes, fused, twoPass, isaL);
    System.out.printf(
        " 6+2  encode + CRC32C %7d B  %-4s  tiles %5.1f (%5.1f)  passes %5.1f (%5.1f)  isa-l %5.1f"
            + " (%5.1f)  tiles to passes %.2f, passes to isa-l %.2f%n",
        PRODUCTION_CELL,
        cold ? "cold" : "hot",
        rates[0].median(),
        rates[0].best(),
        rates[1].median(),
        rates[1].best(),
        rates[2].median(),
        rates[2].best(),
        rates[0].median() / rates[1].median(),
        rates[1].median() / rates[2].median());
  }

  /// Compares with a scalar encoder, which is CPU-bound instead of memory-bound.
  private static void compareTable() {
    var scenario = new Scenario(6, 2, PRODUCTION_CELL, new int[0]);
    var ours = scenario.stripe(0);
    var theirs = new byte[scenario.m()][OFFSET + PRODUCTION_CELL];
    var table = new TableCoder(scenario.matrix());
    StripeTask theirWork = _ -> table.multiply(ours, theirs, OFFSET, PRODUCTION_CELL);
    theirWork.run(0);
    for (int i = 0; i < scenario.m(); i++) {
      int end = OFFSET + PRODUCTION_CELL;
      if (!Arrays.equals(theirs[i], OFFSET, end, ours[scenario.k() + i], OFFSET, end)) {
        throw new IllegalStateException("Table coder output differs");
      }
    }
    long bytes = (long) scenario.k() * PRODUCTION_CELL;
    var rates = measure(1, bytes, _ -> scenario.code(ours), theirWork);
    System.out.printf(
        " 6+2  encode           %7d B  hot   ours %5.1f (%5.1f)  a table coder %5.2f (%5.2f)  ratio"
            + " %.0f%n",
        PRODUCTION_CELL,
        rates[0].median(),
        rates[0].best(),
        rates[1].median(),
        rates[1].best(),
        rates[0].median() / rates[1].median());
  }

  private static void print(Scenario scenario, boolean cold, Rate[] rates) {
    System.out.printf(
        "%2d+%d  %-16s %7d B  %-4s  ours %5.1f (%5.1f)  isa-l %5.1f (%5.1f)  ratio %.2f%n",
        scenario.k(),
        scenario.m(),
        scenario.label(),
        scenario.cellBytes(),
        cold ? "cold" : "hot",
        rates[0].median(),
        rates[0].best(),
        rates[1].median(),
        rates[1].best(),
        rates[0].median() / rates[1].median());
  }

  private static Rate[] measure(int stripes, long bytesPerRun, StripeTask... tasks) {
    var rates = new double[tasks.length][ROUNDS];
    for (int round = -ROUNDS_WARM_UP; round < ROUNDS; round++) {
      for (int i = 0; i < tasks.length; i++) {
        double rate = rate(stripes, bytesPerRun, tasks[i]);
        if (round >= 0) {
          rates[i][round] = rate;
        }
      }
    }
    return Arrays.stream(rates)
        .map(row -> Arrays.stream(row).sorted().toArray())
        .map(sorted -> new Rate(sorted[ROUNDS / 2], sorted[ROUNDS - 1]))
        .toArray(Rate[]::new);
  }

  private static double rate(int stripes, long bytesPerRun, StripeTask task) {
    long started = THREADS.getCurrentThreadCpuTime();
    long elapsed;
    long bytes = 0;
    int stripe = 0;
    do {
      for (int i = 0; i < 16; i++) {
        task.run(stripe);
        stripe = stripe + 1 == stripes ? 0 : stripe + 1;
        bytes += bytesPerRun;
      }
      elapsed = THREADS.getCurrentThreadCpuTime() - started;
    } while (elapsed < ROUND_NANOS);
    return bytes / (double) elapsed;
  }

  /// Computes parity if `lost` is empty, and otherwise the lost shards from the first k others.
  private record Scenario(int k, int m, int cellBytes, List<Integer> lost) {
    Scenario(int k, int m, int cellBytes, int[] lost) {
      this(k, m, cellBytes, Arrays.stream(lost).boxed().toList());
    }

    String label() {
      return lost.isEmpty() ? "encode" : "rebuild " + lost;
    }

    int[] sourceIndexes() {
      return IntStream.range(0, k + m).filter(i -> !lost.contains(i)).limit(k).toArray();
    }

    int[] targets() {
      return lost.isEmpty()
          ? IntStream.range(k, k + m).toArray()
          : lost.stream().mapToInt(i -> i).toArray();
    }

    void code(byte[][] shards) {
      if (lost.isEmpty()) {
        ReedSolomonCodec.of(k, m).encode(shards, OFFSET, cellBytes);
      } else {
        ReedSolomonCodec.of(k, m).rebuild(shards, sourceIndexes(), targets(), OFFSET, cellBytes);
      }
    }

    /// Encodes and computes the CRC32C of every cell.
    void encodeAndChecksum(byte[][] shards, int tileBytes, int[] checksums) {
      var running = new CRC32C[k + m];
      Arrays.setAll(running, _ -> new CRC32C());
      for (int from = 0; from < cellBytes; from += tileBytes) {
        int length = Math.min(tileBytes, cellBytes - from);
        ReedSolomonCodec.of(k, m).encode(shards, OFFSET + from, length);
        for (int i = 0; i < k + m; i++) {
          running[i].update(shards[i], OFFSET + from, length);
        }
      }
      for (int i = 0; i < k + m; i++) {
        checksums[i] = (int) running[i].getValue();
      }
    }

    byte[][] stripe(long seed) {
      var random = new Random(seed);
      var shards = new byte[k + m][OFFSET + cellBytes];
      for (int i = 0; i < k; i++) {
        random.nextBytes(shards[i]);
      }
      ReedSolomonCodec.of(k, m).encode(shards, OFFSET, cellBytes);
      return shards;
    }

    MemorySegment sources(byte[][] shards) {
      var pointers = IsaL.allocateCells(k, cellBytes);
      int[] indexes = sourceIndexes();
      for (int i = 0; i < k; i++) {
        MemorySegment.copy(
            shards[indexes[i]], OFFSET, IsaL.cell(pointers, i, cellBytes), JAVA_BYTE, 0, cellBytes);
      }
      return pointers;
    }

    /// Derives the coding matrix from the codec: encoding a unit vector yields one column.
    byte[][] matrix() {
      int[] sources = sourceIndexes();
      int[] targets = targets();
      var matrix = new byte[targets.length][k];
      for (int j = 0; j < k; j++) {
        var shards = new byte[k + m][1];
        shards[sources[j]][0] = 1;
        if (lost.isEmpty()) {
          ReedSolomonCodec.of(k, m).encode(shards, 0, 1);
        } else {
          ReedSolomonCodec.of(k, m).rebuild(shards, sources, targets, 0, 1);
        }
        for (int i = 0; i < targets.length; i++) {
          matrix[i][j] = shards[targets[i]][0];
        }
      }
      return matrix;
    }

    void requireEqual(byte[][] shards, MemorySegment theirs) {
      int[] targets = targets();
      for (int i = 0; i < targets.length; i++) {
        var ours = MemorySegment.ofArray(shards[targets[i]]).asSlice(OFFSET, cellBytes);
        if (ours.mismatch(IsaL.cell(theirs, i, cellBytes)) >= 0) {
          throw new IllegalStateException("ISA-L output differs");
        }
      }
    }
  }
}
