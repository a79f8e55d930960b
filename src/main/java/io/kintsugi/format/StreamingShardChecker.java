package io.kintsugi.format;

/// Feeds a [ShardChecker] from sequential chunks of any size, buffering at most one block.
public final class StreamingShardChecker {
  private final ShardChecker checker;
  private final byte[] scratch = new byte[ShardChecker.MAX_WANT_BYTES];
  private int held;
  private long position;

  public StreamingShardChecker(ShardChecker checker) {
    this.checker = checker;
  }

  /// Consumes the next bytes of the file, starting at offset 0. Bytes the checker does not need are
  /// skipped.
  public void feed(byte[] source, int offset, int length) {
    int at = offset;
    int end = offset + length;
    while (at < end) {
      var want = checker.next();
      if (want == null) {
        return;
      }
      long skipped = Math.min(end - at, want.offset() - (position - held));
      if (held == 0 && skipped > 0) {
        at += (int) skipped;
        position += skipped;
        continue;
      }
      int taken = Math.min(end - at, want.length() - held);
      System.arraycopy(source, at, scratch, held, taken);
      at += taken;
      held += taken;
      position += taken;
      if (held == want.length()) {
        hand();
      }
    }
  }

  /// Signals the end of the file and returns the result.
  public ShardCheckResult finish() {
    for (var want = checker.next(); want != null; want = checker.next()) {
      hand();
    }
    return checker.report();
  }

  private void hand() {
    int length = held;
    held = 0;
    checker.accept(scratch, 0, length);
  }
}
