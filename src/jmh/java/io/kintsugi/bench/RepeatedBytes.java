package io.kintsugi.bench;

import java.io.InputStream;

/// Input stream that repeats one chunk, replacing its first eight bytes with the repetition's
/// index.
final class RepeatedBytes extends InputStream {
  private final byte[] chunk;
  private final long end;
  private long position;

  /// @param from start position, a multiple of the chunk length
  RepeatedBytes(byte[] chunk, long from, long end) {
    this.chunk = chunk.clone();
    position = from;
    this.end = end;
  }

  @Override
  public int read() {
    var single = new byte[1];
    return read(single, 0, 1) < 0 ? -1 : single[0] & 0xff;
  }

  @Override
  public int read(byte[] target, int offset, int length) {
    if (position == end) {
      return -1;
    }
    int from = (int) (position % chunk.length);
    if (from == 0) {
      writeIndex(position / chunk.length);
    }
    int count = (int) Math.min(Math.min(length, chunk.length - from), end - position);
    System.arraycopy(chunk, from, target, offset, count);
    position += count;
    return count;
  }

  private void writeIndex(long number) {
    for (int i = 0; i < Long.BYTES; i++) {
      chunk[i] = (byte) (number >>> 8 * i);
    }
  }
}
