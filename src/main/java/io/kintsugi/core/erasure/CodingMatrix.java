package io.kintsugi.core.erasure;

import java.util.Arrays;

/// Builds the Reed-Solomon encoding and reconstruction matrices over GF(2^8).
final class CodingMatrix {
  private CodingMatrix() {}

  /// Returns the m-by-k parity matrix: a Cauchy matrix scaled so that its first row and column are
  /// ones. Stored data depends on it, so it must never change.
  static byte[][] parity(int k, int m) {
    var rows = new byte[m][k];
    for (int i = 0; i < m; i++) {
      for (int j = 0; j < k; j++) {
        int numerator = GaloisField.multiply(cauchy(k, i, j), cauchy(k, 0, 0));
        int denominator = GaloisField.multiply(cauchy(k, 0, j), cauchy(k, i, 0));
        rows[i][j] = (byte) GaloisField.multiply(numerator, GaloisField.inverse(denominator));
      }
    }
    return rows;
  }

  /// Returns the matrix that computes the `missing` cells from the `sources`. Inverting the
  /// sources' rows of the generator matrix (identity above parity) yields the data, and a missing
  /// shard is its generator row applied to that data.
  static byte[][] reconstruction(int k, byte[][] parity, int[] sources, int[] missing) {
    var survivors = new byte[k][];
    for (int i = 0; i < k; i++) {
      survivors[i] = generatorRow(k, parity, sources[i]);
    }
    byte[][] dataFromSources = invert(survivors);
    var rows = new byte[missing.length][];
    for (int i = 0; i < missing.length; i++) {
      rows[i] =
          missing[i] < k
              ? dataFromSources[missing[i]]
              : multiply(parity[missing[i] - k], dataFromSources);
    }
    return rows;
  }

  private static int cauchy(int k, int i, int j) {
    return GaloisField.inverse((k + i) ^ j);
  }

  private static byte[] generatorRow(int k, byte[][] parity, int shard) {
    if (shard >= k) {
      return parity[shard - k];
    }
    var row = new byte[k];
    row[shard] = 1;
    return row;
  }

  private static byte[] multiply(byte[] row, byte[][] matrix) {
    var product = new byte[row.length];
    for (int i = 0; i < row.length; i++) {
      addScaled(product, matrix[i], row[i] & 0xff);
    }
    return product;
  }

  /// Gauss-Jordan elimination on `matrix | identity`. Any k generator rows are invertible.
  private static byte[][] invert(byte[][] matrix) {
    int size = matrix.length;
    var augmented = new byte[size][];
    for (int i = 0; i < size; i++) {
      augmented[i] = Arrays.copyOf(matrix[i], 2 * size);
      augmented[i][size + i] = 1;
    }
    for (int column = 0; column < size; column++) {
      swapInPivot(augmented, column);
      scale(augmented[column], GaloisField.inverse(augmented[column][column] & 0xff));
      for (int i = 0; i < size; i++) {
        if (i != column) {
          addScaled(augmented[i], augmented[column], augmented[i][column] & 0xff);
        }
      }
    }
    for (int i = 0; i < size; i++) {
      augmented[i] = Arrays.copyOfRange(augmented[i], size, 2 * size);
    }
    return augmented;
  }

  private static void swapInPivot(byte[][] augmented, int column) {
    int pivot = column;
    while (augmented[pivot][column] == 0) {
      pivot++;
    }
    byte[] row = augmented[pivot];
    augmented[pivot] = augmented[column];
    augmented[column] = row;
  }

  private static void scale(byte[] row, int factor) {
    for (int j = 0; j < row.length; j++) {
      row[j] = (byte) GaloisField.multiply(row[j] & 0xff, factor);
    }
  }

  private static void addScaled(byte[] sum, byte[] row, int factor) {
    for (int j = 0; j < sum.length; j++) {
      sum[j] ^= (byte) GaloisField.multiply(row[j] & 0xff, factor);
    }
  }
}
