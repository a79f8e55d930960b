package io.kintsugi.erasure;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/// Warms up the candidate kernels, verifies their output against the scalar kernel and picks the
/// fastest.
final class KernelSelfTest {
  /// Enough calls to trigger optimizing compilation of every method.
  private static final int SHORT_ROUNDS = 300;

  private static final Duration SHORT_ROUNDS_LIMIT = Duration.ofSeconds(20);

  /// Bounds the time spent on a vector width that the CPU does not support natively.
  private static final Duration TIMING_LIMIT = Duration.ofSeconds(5);

  /// A kernel counts as warm once its best time has not improved for this long.
  private static final Duration SETTLED = Duration.ofMillis(200);

  private static final Duration RACE = Duration.ofMillis(500);

  private static final int SOURCES_MAX = 8;
  private static final int CELL_BYTES = 8 * 1024;

  /// Deliberately odd, so that vectors are unaligned and the last step overlaps.
  private static final int OFFSET = 13;

  private static final int TO = OFFSET + CELL_BYTES - 7;

  /// Warm-up uses short cells: interpreted vector code is slow, and compilation is triggered by
  /// call count.
  private static final int SHORT_TO = OFFSET + 1000;

  private final byte[][] sources = new byte[SOURCES_MAX][OFFSET + CELL_BYTES];
  private final byte[][] targets = new byte[2][OFFSET + CELL_BYTES];
  private final List<MatrixMultiplier> products = new ArrayList<>();

  private KernelSelfTest() {
    var random = new Random(0x6b696e74);
    for (byte[] source : sources) {
      random.nextBytes(source);
    }
    // Added repeatedly to give it more weight, since most data is written as 6+2.
    var usual = MatrixMultiplier.of(CodingMatrix.parity(6, 2));
    for (int count = 2; count <= SOURCES_MAX; count++) {
      var ones = new byte[count];
      Arrays.fill(ones, (byte) 1);
      var weights = new byte[count];
      random.nextBytes(weights);
      products.add(MatrixMultiplier.of(new byte[][] {ones}));
      products.add(MatrixMultiplier.of(new byte[][] {weights}));
      products.add(MatrixMultiplier.of(new byte[][] {ones, weights}));
      products.add(usual);
    }
  }

  /// Returns the fastest correct kernel. `candidates` lists the widest first and the reference
  /// last. The search stops at the first kernel that is slower than its predecessor.
  static CodingKernel fastest(List<CodingKernel> candidates) {
    var reference = candidates.getLast();
    if (candidates.size() == 1) {
      return reference;
    }
    var trial = new KernelSelfTest();
    var sound = new ArrayList<>(List.of(reference));
    long referenceNanos = trial.bestRoundNanos(reference, Long.MAX_VALUE);
    long previousNanos = Long.MAX_VALUE;
    for (var candidate : candidates.subList(0, candidates.size() - 1)) {
      long nanos = trial.bestRoundNanos(candidate, referenceNanos);
      if (trial.agrees(candidate, reference)) {
        sound.add(candidate);
      }
      if (nanos > previousNanos) {
        break;
      }
      previousNanos = nanos;
    }
    return trial.race(sound);
  }

  /// Returns the kernel with the best round time. Rounds are interleaved so that a load spike or
  /// late compilation cannot permanently favor a slower kernel.
  private CodingKernel race(List<CodingKernel> kernels) {
    var fastest = kernels.getFirst();
    long bestNanos = Long.MAX_VALUE;
    long deadline = System.nanoTime() + RACE.toNanos();
    do {
      for (var kernel : kernels) {
        long before = System.nanoTime();
        round(kernel, TO);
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
  private long bestRoundNanos(CodingKernel kernel, long toBeat) {
    warmUp(kernel);
    long started = System.nanoTime();
    long improved = started;
    long best = Long.MAX_VALUE;
    long now = started;
    while (now - started < TIMING_LIMIT.toNanos()) {
      long before = now;
      round(kernel, TO);
      now = System.nanoTime();
      if (now - before < best - best / 32) {
        best = now - before;
        improved = now;
      }
      if (best < toBeat && now - improved > SETTLED.toNanos()) {
        return best;
      }
    }
    return best;
  }

  private void warmUp(CodingKernel kernel) {
    long deadline = System.nanoTime() + SHORT_ROUNDS_LIMIT.toNanos();
    for (int i = 0; i < SHORT_ROUNDS && System.nanoTime() - deadline < 0; i++) {
      round(kernel, SHORT_TO);
    }
  }

  private void round(CodingKernel kernel, int to) {
    for (var product : products) {
      product.apply(kernel, sources, targets, OFFSET, to);
    }
  }

  private boolean agrees(CodingKernel kernel, CodingKernel reference) {
    for (var product : products) {
      product.apply(kernel, sources, targets, OFFSET, TO);
      byte[][] responses = {targets[0].clone(), targets[1].clone()};
      product.apply(reference, sources, targets, OFFSET, TO);
      if (!Arrays.deepEquals(responses, targets)) {
        return false;
      }
    }
    return true;
  }
}
