package io.kintsugi.core.erasure;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/// Warms up the candidate kernels, verifies their output against the scalar kernel and picks the
/// fastest.
final class KernelSelfTest {
  /// Enough calls to trigger optimizing compilation of every method.
  private static final int WARM_UP_ROUNDS = 300;

  private static final Duration WARM_UP_TIMEOUT = Duration.ofSeconds(20);

  /// Bounds the time spent on a vector width that the CPU does not support natively.
  private static final Duration MEASUREMENT_TIMEOUT = Duration.ofSeconds(5);

  /// A kernel counts as warm once its best time has not improved for this long.
  private static final Duration STABLE_PERIOD = Duration.ofMillis(200);

  private static final Duration COMPARISON_DURATION = Duration.ofMillis(500);

  private static final Duration STARVATION_PROBE_CPU_TIME = Duration.ofMillis(50);
  private static final Duration STARVATION_PROBE_TIMEOUT = Duration.ofMillis(250);

  private static final int MAX_SOURCES = 8;
  private static final int CELL_BYTES = 8 * 1024;

  /// Deliberately odd, so that vectors are unaligned and the last step overlaps.
  private static final int OFFSET = 13;

  private static final int END = OFFSET + CELL_BYTES - 7;

  /// Warm-up uses short cells: interpreted vector code is slow, and compilation is triggered by
  /// call count.
  private static final int WARM_UP_END = OFFSET + 1000;

  private final byte[][] sources = new byte[MAX_SOURCES][OFFSET + CELL_BYTES];
  private final byte[][] targets = new byte[2][OFFSET + CELL_BYTES];
  private final List<MatrixMultiplier> multipliers = new ArrayList<>();

  private KernelSelfTest() {
    var random = new Random(0x6b696e74);
    for (byte[] source : sources) {
      random.nextBytes(source);
    }
    // Added repeatedly to give it more weight, since most data is written as 6+2.
    var sixPlusTwo = MatrixMultiplier.of(CodingMatrix.parity(6, 2));
    for (int count = 2; count <= MAX_SOURCES; count++) {
      var ones = new byte[count];
      Arrays.fill(ones, (byte) 1);
      var weights = new byte[count];
      random.nextBytes(weights);
      multipliers.add(MatrixMultiplier.of(new byte[][] {ones}));
      multipliers.add(MatrixMultiplier.of(new byte[][] {weights}));
      multipliers.add(MatrixMultiplier.of(new byte[][] {ones, weights}));
      multipliers.add(sixPlusTwo);
    }
  }

  /// Returns whether this thread gets less than a fifth of a core. The test would then take the
  /// time that the node needs to stay in its cluster, and the JIT would not finish anyway.
  static boolean isStarved() {
    var threads = ManagementFactory.getThreadMXBean();
    long goalNanos = threads.getCurrentThreadCpuTime() + STARVATION_PROBE_CPU_TIME.toNanos();
    long deadline = System.nanoTime() + STARVATION_PROBE_TIMEOUT.toNanos();
    while (threads.getCurrentThreadCpuTime() < goalNanos) {
      if (System.nanoTime() - deadline > 0) {
        return true;
      }
    }
    return false;
  }

  /// Returns the fastest correct kernel. `candidates` lists the widest first and the reference
  /// last. The search stops at the first kernel that is slower than its predecessor.
  static CodingKernel selectFastest(List<CodingKernel> candidates) {
    var reference = candidates.getLast();
    if (candidates.size() == 1) {
      return reference;
    }
    var selfTest = new KernelSelfTest();
    var correct = new ArrayList<>(List.of(reference));
    long referenceNanos = selfTest.bestRoundNanos(reference, Long.MAX_VALUE);
    long previousNanos = Long.MAX_VALUE;
    for (var candidate : candidates.subList(0, candidates.size() - 1)) {
      long nanos = selfTest.bestRoundNanos(candidate, referenceNanos);
      if (selfTest.matchesReference(candidate, reference)) {
        correct.add(candidate);
      }
      if (nanos > previousNanos) {
        break;
      }
      previousNanos = nanos;
    }
    return selfTest.compareInterleaved(correct);
  }

  /// Returns the kernel with the best round time. Rounds are interleaved so that a load spike or
  /// late compilation cannot permanently favor a slower kernel.
  private CodingKernel compareInterleaved(List<CodingKernel> kernels) {
    var fastest = kernels.getFirst();
    long bestNanos = Long.MAX_VALUE;
    long deadline = System.nanoTime() + COMPARISON_DURATION.toNanos();
    do {
      for (var kernel : kernels) {
        long before = System.nanoTime();
        runRound(kernel, END);
        long nanos = System.nanoTime() - before;
        if (nanos < bestNanos) {
          fastest = kernel;
          bestNanos = nanos;
        }
      }
    } while (System.nanoTime() - deadline < 0);
    return fastest;
  }

  /// Warms up the kernel and measures until its time is stable and below the baseline, or until the
  /// timeout.
  private long bestRoundNanos(CodingKernel kernel, long baselineNanos) {
    warmUp(kernel);
    long started = System.nanoTime();
    long lastImprovedNanos = started;
    long best = Long.MAX_VALUE;
    long now = started;
    while (now - started < MEASUREMENT_TIMEOUT.toNanos()) {
      long before = now;
      runRound(kernel, END);
      now = System.nanoTime();
      if (now - before < best - best / 32) {
        best = now - before;
        lastImprovedNanos = now;
      }
      if (best < baselineNanos && now - lastImprovedNanos > STABLE_PERIOD.toNanos()) {
        return best;
      }
    }
    return best;
  }

  private void warmUp(CodingKernel kernel) {
    long deadline = System.nanoTime() + WARM_UP_TIMEOUT.toNanos();
    for (int i = 0; i < WARM_UP_ROUNDS && System.nanoTime() - deadline < 0; i++) {
      runRound(kernel, WARM_UP_END);
    }
  }

  private void runRound(CodingKernel kernel, int to) {
    for (var multiplier : multipliers) {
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
