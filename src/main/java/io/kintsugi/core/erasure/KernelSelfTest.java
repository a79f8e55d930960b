package io.kintsugi.core.erasure;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/// Finds the widest kernel that the JIT compiles to vector instructions, that matches the scalar
/// kernel and that is faster than it.
///
/// Until a loop is optimized, the Vector API computes lane by lane and allocates each vector, which
/// is hundreds of times slower. So the warm-up codes as few bytes as it can, and ends with the
/// first round that allocates no vector. Unlike a time, that does not depend on the load.
final class KernelSelfTest {
  /// Limits the work on a kernel that the JIT cannot turn into vector instructions.
  private static final int MAX_WARM_UP_ROUNDS = 6000;

  /// Leaves the processor to requests and to the JIT, which may have a backlog.
  private static final Duration WARM_UP_PAUSE = Duration.ofMillis(4);

  /// With a single step, the JIT would optimize for loops that never repeat.
  private static final int WARM_UP_STEPS = 2;

  /// The iterators of a round take less than this, and the vectors of one loop more.
  private static final int MAX_ROUND_GARBAGE_BYTES = 256;

  private static final int TIMED_ROUNDS = 5;
  private static final int MAX_SOURCES = 8;
  private static final int CELL_BYTES = 2048;

  /// Deliberately odd, so that vectors are unaligned and the last step overlaps.
  private static final int OFFSET = 13;

  private static final int END = OFFSET + CELL_BYTES - 7;

  private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  private final byte[][] sources = new byte[MAX_SOURCES][OFFSET + CELL_BYTES];
  private final byte[][] targets = new byte[2][OFFSET + CELL_BYTES];
  private final List<MatrixMultiplier> multipliers = new ArrayList<>();

  /// These reach every loop of every kernel.
  private final List<MatrixMultiplier> warmUpMultipliers;

  private KernelSelfTest() {
    var random = new Random(0x6b696e74);
    for (byte[] source : sources) {
      random.nextBytes(source);
    }
    multipliers.add(MatrixMultiplier.of(CodingMatrix.parity(6, 2)));
    addMultipliers(2, random);
    warmUpMultipliers = List.copyOf(multipliers);
    for (int count = 3; count <= MAX_SOURCES; count++) {
      addMultipliers(count, random);
    }
  }

  private void addMultipliers(int sourceCount, Random random) {
    var ones = new byte[sourceCount];
    Arrays.fill(ones, (byte) 1);
    var weights = new byte[sourceCount];
    random.nextBytes(weights);
    multipliers.add(MatrixMultiplier.of(new byte[][] {ones}));
    multipliers.add(MatrixMultiplier.of(new byte[][] {weights}));
    multipliers.add(MatrixMultiplier.of(new byte[][] {ones, weights}));
  }

  /// Returns the first kernel that passes. `candidates` lists the widest first, and last the
  /// reference, which is the fallback.
  static CodingKernel select(List<CodingKernel> candidates) throws InterruptedException {
    var reference = candidates.getLast();
    for (var candidate : candidates.subList(0, candidates.size() - 1)) {
      var selfTest = new KernelSelfTest();
      if (selfTest.warmUp(candidate)
          && selfTest.matchesReference(candidate, reference)
          && selfTest.bestRoundNanos(candidate) < selfTest.bestRoundNanos(reference)) {
        return candidate;
      }
    }
    return reference;
  }

  /// Returns whether the kernel now runs without allocating.
  private boolean warmUp(CodingKernel kernel) throws InterruptedException {
    int to = OFFSET + WARM_UP_STEPS * kernel.stepBytes();
    for (int round = 0; round < MAX_WARM_UP_ROUNDS; round++) {
      long before = threads.getCurrentThreadAllocatedBytes();
      runRound(warmUpMultipliers, kernel, to);
      if (threads.getCurrentThreadAllocatedBytes() - before < MAX_ROUND_GARBAGE_BYTES) {
        return true;
      }
      Thread.sleep(WARM_UP_PAUSE);
    }
    return false;
  }

  private long bestRoundNanos(CodingKernel kernel) {
    long best = Long.MAX_VALUE;
    for (int round = 0; round < TIMED_ROUNDS; round++) {
      long before = System.nanoTime();
      runRound(multipliers, kernel, END);
      best = Math.min(best, System.nanoTime() - before);
    }
    return best;
  }

  private void runRound(List<MatrixMultiplier> round, CodingKernel kernel, int to) {
    for (var multiplier : round) {
      multiplier.apply(kernel, sources, targets, OFFSET, to);
    }
  }

  private boolean matchesReference(CodingKernel kernel, CodingKernel reference) {
    for (var multiplier : multipliers) {
      multiplier.apply(kernel, sources, targets, OFFSET, END);
      byte[][] actual = {targets[0].clone(), targets[1].clone()};
      multiplier.apply(reference, sources, targets, OFFSET, END);
      if (!Arrays.deepEquals(actual, targets)) {
        return false;
      }
    }
    return true;
  }
}
