package io.kintsugi.common.checksum;

import io.kintsugi.core.Pure;
import java.util.zip.Checksum;

/// The S3 checksum CRC64NVME (reflected, initial value and final XOR all ones), computed with
/// slicing-by-8.
@Pure
public final class Crc64Nvme implements Checksum {
  static final long POLYNOMIAL_REFLECTED = 0x9a6c9329ac4bc9b5L;
  private static final long[][] TABLES = buildTables();

  private long state = -1L;

  private static long[][] buildTables() {
    var tables = new long[8][256];
    for (int i = 0; i < 256; i++) {
      long value = i;
      for (int bit = 0; bit < 8; bit++) {
        value = (value & 1) == 0 ? value >>> 1 : (value >>> 1) ^ POLYNOMIAL_REFLECTED;
      }
      tables[0][i] = value;
    }
    for (int i = 0; i < 256; i++) {
      for (int t = 1; t < 8; t++) {
        long previous = tables[t - 1][i];
        tables[t][i] = tables[0][(int) (previous & 0xff)] ^ (previous >>> 8);
      }
    }
    return tables;
  }

  @Override
  public void update(int b) {
    state = TABLES[0][(int) ((state ^ b) & 0xff)] ^ (state >>> 8);
  }

  @Override
  public void update(byte[] bytes, int from, int length) {
    int position = from;
    int end = from + length;
    for (; end - position >= 8; position += 8) {
      long word = state;
      for (int i = 0; i < 8; i++) {
        word ^= (bytes[position + i] & 0xffL) << (8 * i);
      }
      state = 0;
      for (int i = 0; i < 8; i++) {
        state ^= TABLES[7 - i][(int) ((word >>> (8 * i)) & 0xff)];
      }
    }
    for (; position < end; position++) {
      update(bytes[position]);
    }
  }

  @Override
  public long getValue() {
    return ~state;
  }

  @Override
  public void reset() {
    state = -1L;
  }
}
