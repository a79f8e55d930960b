package io.kintsugi.common.checksum;

import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.core.Pure;

/// Computes the CRC of a concatenation from the CRCs and lengths of its pieces.
///
/// For a CRC whose initial value equals its final XOR, `crc(A + B) = crc(A) * x^(8 * length(B)) +
/// crc(B)`, in polynomials over GF(2) modulo the CRC's generator. All supported CRCs are reflected:
/// the highest bit of a value is the coefficient of `x^0`.
@Pure
public final class CrcCombiner {
  private final long generator;

  /// The polynomial `x^0`.
  private final long one;

  private long crc;

  /// Parts usually have the same length, so the last power is reused.
  private long lastLengthBytes;

  private long lastPower;

  public CrcCombiner(ChecksumAlgorithm algorithm) {
    generator =
        switch (algorithm) {
          case CRC32 -> 0xedb88320L;
          case CRC32C -> 0x82f63b78L;
          case CRC64NVME -> Crc64Nvme.POLYNOMIAL_REFLECTED;
          default -> throw new IllegalArgumentException(algorithm + " is not a CRC");
        };
    one = 1L << (algorithm.widthBytes() * Byte.SIZE - 1);
    lastPower = one;
  }

  public void append(long pieceCrc, long lengthBytes) {
    if (lengthBytes != lastLengthBytes) {
      lastLengthBytes = lengthBytes;
      lastPower = powerOfX(lengthBytes * Byte.SIZE);
    }
    crc = multiply(crc, lastPower) ^ pieceCrc;
  }

  public long value() {
    return crc;
  }

  private long powerOfX(long exponent) {
    long result = one;
    long square = one >>> 1;
    for (long rest = exponent; rest != 0; rest >>>= 1) {
      if ((rest & 1) != 0) {
        result = multiply(result, square);
      }
      square = multiply(square, square);
    }
    return result;
  }

  private long multiply(long left, long right) {
    long product = 0;
    long shifted = right;
    for (long bit = one; bit != 0; bit >>>= 1) {
      if ((left & bit) != 0) {
        product ^= shifted;
      }
      shifted = (shifted & 1) == 0 ? shifted >>> 1 : (shifted >>> 1) ^ generator;
    }
    return product;
  }
}
