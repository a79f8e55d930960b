package io.kintsugi.core.erasure;

/// The coefficients of one matrix row and their multiplication tables, stored contiguously per
/// source for the vector kernels.
///
/// Multiplication distributes over XOR, so a byte's low and high bits can be looked up separately.
/// A vector of L lanes splits the byte after log2(L) bits. All widths share the table for the low
/// bits; each has its own for the high bits.
final class CoefficientTables {
  static final int STRIDE = 192;
  private static final int MAX_LANES = 64;

  final byte[] coefficients;
  final byte[] tables;

  CoefficientTables(byte[] coefficients) {
    this.coefficients = coefficients;
    this.tables = new byte[coefficients.length * STRIDE];
    for (int j = 0; j < coefficients.length; j++) {
      fill(j * STRIDE, coefficients[j] & 0xff);
    }
  }

  int count() {
    return coefficients.length;
  }

  /// Returns the offset of a high-bits table within a stride. These follow the low-bits table,
  /// widest first.
  static int highOffset(int lanes) {
    return switch (lanes) {
      case 64 -> MAX_LANES;
      case 32 -> 2 * MAX_LANES;
      case 16 -> 2 * MAX_LANES + MAX_LANES / 2;
      default -> throw new IllegalArgumentException("Unsupported lane count: " + lanes);
    };
  }

  private void fill(int offset, int coefficient) {
    for (int lane = 0; lane < MAX_LANES; lane++) {
      tables[offset + lane] = (byte) GaloisField.multiply(coefficient, lane);
    }
    for (int lanes = MAX_LANES; lanes >= MAX_LANES / 4; lanes /= 2) {
      int lowBits = Integer.numberOfTrailingZeros(lanes);
      for (int lane = 0; lane < lanes; lane++) {
        int high = (lane << lowBits) & 0xff;
        tables[offset + highOffset(lanes) + lane] = (byte) GaloisField.multiply(coefficient, high);
      }
    }
  }
}
