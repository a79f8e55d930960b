package io.kintsugi.core.erasure;

/// The inner loops of erasure coding: sums of source cells in GF(2^8).
///
/// Each method reads `[from, to)` of the sources and writes the same range of its targets. The
/// range length must be a multiple of [#stepBytes], and targets must not alias sources.
/// `bin/compiler.options` refers to these methods by name.
interface CodingKernel {
  String name();

  /// Returns the number of bytes processed per loop iteration.
  int stepBytes();

  /// Computes the XOR of the first `count` sources.
  void sum(int count, byte[][] sources, byte[] target, int from, int to);

  /// Computes the sum of the sources, each multiplied by its coefficient.
  void weightedSum(CoefficientTables weights, byte[][] sources, byte[] target, int from, int to);

  /// Computes [#sum] and [#weightedSum] in one pass. The plain sum is nearly free while the data is
  /// in registers.
  void bothSums(
      CoefficientTables weights, byte[][] sources, byte[] plain, byte[] weighted, int from, int to);
}
