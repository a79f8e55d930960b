package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.util.HexFormat;

/// Identifies a write or a write attempt by the random id of its write session and a counter.
/// Formatted as 32 lower-case hexadecimal digits and ordered as unsigned bytes.
public record WriteId(long session, long counter) implements Comparable<WriteId> {
  public static final int BYTES = 16;
  public static final int TEXT_CHARS = 2 * BYTES;

  private static final HexFormat HEX = HexFormat.of();

  /// The bits of a counter from here on name a key generation. So do those of the number of a pack
  /// or journal file.
  private static final int GENERATION_SHIFT = 44;

  /// Set in every write and attempt id, and in the number of every journal file, since store format
  /// 5. What lacks it can show the digests of encrypted objects, and is rewritten. The catalog's
  /// function `before_format_5` tests the same bit.
  public static final long FORMAT_5_BIT = 1L << (GENERATION_SHIFT - 1);

  /// Returns the lowest counter of a key generation.
  public static long firstCounter(int generation) {
    return (long) generation << GENERATION_SHIFT;
  }

  /// Returns the first counter that a session issues for segments and attempts.
  public static long firstShardCounter(int generation) {
    return firstCounter(generation) | FORMAT_5_BIT | 1;
  }

  public static int generationOf(long counter) {
    return (int) (counter >>> GENERATION_SHIFT);
  }

  /// Returns the key generation that protects the segment.
  public int generation() {
    return generationOf(counter);
  }

  public boolean isBeforeFormat5() {
    return (counter & FORMAT_5_BIT) == 0;
  }

  /// Returns a number that rises with each write of a session, to spread them over the origins.
  public long placementSeed() {
    return counter & ~FORMAT_5_BIT;
  }

  public static WriteId parse(String text) {
    if (!isValid(text)) {
      throw new IllegalArgumentException("Write id must be 32 lower-case hexadecimal digits");
    }
    return new WriteId(
        HexFormat.fromHexDigitsToLong(text, 0, TEXT_CHARS / 2),
        HexFormat.fromHexDigitsToLong(text, TEXT_CHARS / 2, TEXT_CHARS));
  }

  public static boolean isValid(String text) {
    return FormatStrings.isLowerHex(text, TEXT_CHARS);
  }

  /// Reads the 16-byte binary form.
  public static WriteId read(byte[] source, int offset) {
    var bytes = ByteBuffer.wrap(source, offset, BYTES);
    return new WriteId(bytes.getLong(), bytes.getLong());
  }

  /// Writes the 16-byte binary form.
  public void write(byte[] target, int offset) {
    ByteBuffer.wrap(target, offset, BYTES).putLong(session).putLong(counter);
  }

  public byte[] bytes() {
    var bytes = new byte[BYTES];
    write(bytes, 0);
    return bytes;
  }

  @Override
  public int compareTo(WriteId other) {
    int bySession = Long.compareUnsigned(session, other.session);
    return bySession != 0 ? bySession : Long.compareUnsigned(counter, other.counter);
  }

  @Override
  public String toString() {
    return HEX.toHexDigits(session) + HEX.toHexDigits(counter);
  }
}
