package io.kintsugi.storage.tree.read;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.security.MessageDigest;

/// Running SHA-256 of a stream, used to check that two streams start with the same bytes.
final class StreamPrefixDigest {
  /// Smaller buffers are cheaper to hash on the event loop than to hand to a worker.
  private static final int MAX_INLINE_HASH_BYTES = 16 * 1024;

  private final RuntimeEnvironment env;
  private final MessageDigest digest = Digests.newDigest("SHA-256");
  private Future<Void> pending = Future.succeededFuture();
  private long lengthBytes;

  StreamPrefixDigest(RuntimeEnvironment env) {
    this.env = env;
  }

  long lengthBytes() {
    return lengthBytes;
  }

  void update(Buffer bytes) {
    lengthBytes += bytes.length();
    pending =
        pending.compose(_ -> {
          if (bytes.length() <= MAX_INLINE_HASH_BYTES) {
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

  /// Completes when all submitted buffers are hashed. Callers wait for it to bound memory use.
  Future<Void> whenHashed() {
    return pending;
  }

  /// Compares two digests. Neither may be updated until the future completes.
  Future<Boolean> matches(StreamPrefixDigest other) {
    return Future.all(pending, other.pending)
        .map(_ ->
            lengthBytes == other.lengthBytes
                && MessageDigest.isEqual(currentHash(), other.currentHash()));
  }

  private byte[] currentHash() {
    try {
      return ((MessageDigest) digest.clone()).digest();
    } catch (CloneNotSupportedException e) {
      throw new IllegalStateException("The SHA-256 provider does not support cloning", e);
    }
  }
}
