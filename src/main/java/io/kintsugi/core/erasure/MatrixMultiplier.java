package io.kintsugi.core.erasure;

import java.util.ArrayList;
import java.util.List;

/// Multiplies source cells by a coding matrix in as few passes as possible. A row of ones shares a
/// pass with a weighted row at almost no cost.
final class MatrixMultiplier {
  private interface Pass {
    void run(CodingKernel kernel, byte[][] sources, byte[][] targets, int from, int to);
  }

  private final List<Pass> passes;

  private MatrixMultiplier(List<Pass> passes) {
    this.passes = List.copyOf(passes);
  }

  static MatrixMultiplier of(byte[][] rows) {
    var passes = new ArrayList<Pass>();
    var done = new boolean[rows.length];
    for (int a = 0; a < rows.length; a++) {
      if (!done[a]) {
        int partner = findPartnerRow(rows, done, a);
        passes.add(partner < 0 ? singleRowPass(rows, a) : pairedRowPass(rows, a, partner));
        done[a] = true;
        if (partner >= 0) {
          done[partner] = true;
        }
      }
    }
    return new MatrixMultiplier(passes);
  }

  /// Computes one target per matrix row over `[from, to)`. A remainder shorter than the kernel's
  /// step is covered by an overlapping final step. Ranges shorter than one step use the scalar
  /// kernel.
  void apply(CodingKernel kernel, byte[][] sources, byte[][] targets, int from, int to) {
    int step = kernel.stepBytes();
    if (to - from < step) {
      apply(ScalarKernel.INSTANCE, sources, targets, from, to);
      return;
    }
    int alignedEnd = to - (to - from) % step;
    run(kernel, sources, targets, from, alignedEnd);
    if (alignedEnd < to) {
      run(kernel, sources, targets, to - step, to);
    }
  }

  private void run(CodingKernel kernel, byte[][] sources, byte[][] targets, int from, int to) {
    for (var pass : passes) {
      pass.run(kernel, sources, targets, from, to);
    }
  }

  /// Returns a row that can share a pass with row `a` (one all ones, one weighted), or -1.
  private static int findPartnerRow(byte[][] rows, boolean[] done, int a) {
    for (int b = a + 1; b < rows.length && copySource(rows[a]) < 0; b++) {
      if (!done[b] && copySource(rows[b]) < 0 && isAllOnes(rows[a]) != isAllOnes(rows[b])) {
        return b;
      }
    }
    return -1;
  }

  private static Pass singleRowPass(byte[][] rows, int a) {
    byte[] row = rows[a];
    int source = copySource(row);
    if (source >= 0) {
      return (_, sources, targets, from, to) ->
          System.arraycopy(sources[source], from, targets[a], from, to - from);
    }
    if (isAllOnes(row)) {
      return (kernel, sources, targets, from, to) ->
          kernel.sum(row.length, sources, targets[a], from, to);
    }
    var weights = new CoefficientTables(row);
    return (kernel, sources, targets, from, to) ->
        kernel.weightedSum(weights, sources, targets[a], from, to);
  }

  private static Pass pairedRowPass(byte[][] rows, int a, int b) {
    int plain = isAllOnes(rows[a]) ? a : b;
    int weighted = plain == a ? b : a;
    var weights = new CoefficientTables(rows[weighted]);
    return (kernel, sources, targets, from, to) ->
        kernel.bothSums(weights, sources, targets[plain], targets[weighted], from, to);
  }

  /// Returns the source index if the row merely copies one source, otherwise -1.
  private static int copySource(byte[] row) {
    int source = -1;
    for (int j = 0; j < row.length; j++) {
      if (row[j] != 0) {
        if (row[j] != 1 || source >= 0) {
          return -1;
        }
        source = j;
      }
    }
    return source;
  }

  private static boolean isAllOnes(byte[] row) {
    for (byte element : row) {
      if (element != 1) {
        return false;
      }
    }
    return true;
  }
}
