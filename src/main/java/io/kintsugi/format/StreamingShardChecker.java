package io.kintsugi.format;

/// Feeds a [ShardChecker] from sequential chunks of any size, buffering at most one block.
public final class StreamingShardChecker {
  private final ShardChecker checker;
  private final byte[] buffer = new byte[ShardChecker.MAX_READ_BYTES];
  private int bufferedBytes;
  private long position;

  public StreamingShardChecker(ShardChecker checker) {
    this.checker = checker;
  }

  /// Consumes the next bytes of the file, starting at offset 0. Bytes the checker does not need are
  /// skipped.
  public void feed(byte[] source, int offset, int length) {
    int pos = offset;
    int end = offset + length;
    while (pos < end) {
      var range = checker.nextRange();
      if (range == null) {
        return;
      }
      long skipped = Math.min(end - pos, range.offset() - (position - bufferedBytes));
      if (bufferedBytes == 0 && skipped > 0) {
        pos += (int) skipped;
        position += skipped;
        continue;
      }
      int copied = Math.min(end - pos, range.length() - bufferedBytes);
      System.arraycopy(source, pos, buffer, bufferedBytes, copied);
      pos += copied;
      bufferedBytes += copied;
      position += copied;
      if (bufferedBytes == range.length()) {
        flushBuffer();
      }
    }
  }

  /// Signals the end of the file and returns the result.
  public ShardCheckResult finish() {
    for (var range = checker.nextRange(); range != null; range = checker.nextRange()) {
      flushBuffer();
    }
    return checker.result();
  }

  private void flushBuffer() {
    int length = bufferedBytes;
    bufferedBytes = 0;
    checker.accept(buffer, 0, length);
  }
}
