package io.kintsugi.core.stream;

import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;

/// Memory that belongs to a pool.
///
/// @param release returns it to the pool; run at most once, after the last access
public record BorrowedBuffer(ByteBuffer bytes, Runnable release) {
  /// Hands the remaining bytes over to a buffer, which [BufferLease#release] returns to the pool.
  public Buffer toBuffer() {
    try (var lease = new BufferLease(release)) {
      return lease.share(bytes);
    }
  }
}
