package io.kintsugi.erasure;

/// The coefficients of one matrix row and their multiplication tables, stored contiguously per
/// source for the vector kernels.
///
/// Multiplication distributes over XOR, so a byte's low and high bits can be looked up separately.
/// A vector of L lanes splits the byte after log2(L) bits. All widths share the table for the low
/// bits; each has its own for the high bits.
final class CoefficientTables {
  static final int STRIDE = 192;
  private static final int LANES_MAX = 64;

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
      case 64 -> LANES_MAX;
      case 32 -> 2 * LANES_MAX;
      case 16 -> 2 * LANES_MAX + LANES_MAX / 2;
      default -> throw new IllegalArgumentException("Unsupported lane count: " + lanes);
    };
  }

  private void fill(int at, int coefficient) {
    for (int lane = 0; lane < LANES_MAX; lane++) {
      tables[at + lane] = (byte) GaloisField.multiply(coefficient, lane);
    }
    for (int lanes = LANES_MAX; lanes >= LANES_MAX / 4; lanes /= 2) {
      int lowBits = Integer.numberOfTrailingZeros(lanes);
      for (int lane = 0; lane < lanes; lane++) {
        int high = (lane << lowBits) & 0xff;
        tables[at + highOffset(lanes) + lane] = (byte) GaloisField.multiply(coefficient, high);
      }
    }
  }
}
