package io.kintsugi.bench;

/// Conventional scalar Reed-Solomon encoder, used as a baseline: one multiplication table lookup
/// per byte and coefficient.
final class TableCoder {
  private static final int POLYNOMIAL = 0x11d;
  private static final byte[][] PRODUCTS = products();

  private final byte[][] matrix;

  TableCoder(byte[][] matrix) {
    this.matrix = matrix;
  }

  /// Multiplies the matrix by `[offset, offset + cellBytes)` of the cells and writes to the
  /// targets.
  void multiply(byte[][] cells, byte[][] targets, int offset, int cellBytes) {
    int end = offset + cellBytes;
    for (int j = 0; j < matrix[0].length; j++) {
      byte[] source = cells[j];
      for (int i = 0; i < matrix.length; i++) {
        byte[] products = PRODUCTS[matrix[i][j] & 0xff];
        byte[] target = targets[i];
        if (j == 0) {
          for (int p = offset; p < end; p++) {
            target[p] = products[source[p] & 0xff];
          }
        } else {
          for (int p = offset; p < end; p++) {
            target[p] ^= products[source[p] & 0xff];
          }
        }
      }
    }
  }

  private static byte[][] products() {
    var products = new byte[256][256];
    for (int a = 0; a < 256; a++) {
      for (int b = 0; b < 256; b++) {
        products[a][b] = (byte) product(a, b);
      }
    }
    return products;
  }

  private static int product(int a, int b) {
    int product = 0;
    int power = a;
    for (int rest = b; rest != 0; rest >>= 1) {
      if ((rest & 1) != 0) {
        product ^= power;
      }
      power = power < 128 ? power << 1 : (power << 1) ^ POLYNOMIAL;
    }
    return product;
  }
}
