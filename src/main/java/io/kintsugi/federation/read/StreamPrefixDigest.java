package io.kintsugi.federation.read;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/// Bytes that went by, as a running hash: two that agree have seen the same ones.
final class StreamPrefixDigest {
  /// Less than this is hashed faster than it is handed over.
  private static final int INLINE_BYTES_MAX = 16 * 1024;

  private final RuntimeEnvironment env;
  private final MessageDigest digest;
  private Future<Void> taken = Future.succeededFuture();
  private long seenBytes;

  StreamPrefixDigest(RuntimeEnvironment env) {
    this.env = env;
    try {
      digest = MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java has SHA-256", e);
    }
  }

  long seenBytes() {
    return seenBytes;
  }

  void see(Buffer bytes) {
    seenBytes += bytes.length();
    taken =
        taken.compose(_ -> {
          if (bytes.length() <= INLINE_BYTES_MAX) {
            digest.update(ZeroCopyBuffers.view(bytes));
            return Future.succeededFuture();
          }
          return env.compute(
                  () -> {
                    digest.update(ZeroCopyBuffers.view(bytes));
                    return true;
                  })
              .mapEmpty();
        });
  }

  /// Done when all that was seen so far is hashed; whoever waits for it holds one piece at a time.
  Future<Void> taken() {
    return taken;
  }

  /// Whether another has seen the same bytes; neither may see more until that is told.
  Future<Boolean> agrees(StreamPrefixDigest other) {
    return Future.all(taken, other.taken)
        .map(_ -> seenBytes == other.seenBytes && MessageDigest.isEqual(sum(), other.sum()));
  }

  private byte[] sum() {
    try {
      return ((MessageDigest) digest.clone()).digest();
    } catch (CloneNotSupportedException e) {
      throw new IllegalStateException("SHA-256 can be gone on with", e);
    }
  }
}
