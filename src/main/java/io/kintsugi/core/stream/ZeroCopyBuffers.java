package io.kintsugi.core.stream;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.buffer.BufferInternal;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;

/// Converts between arrays and [Buffer]s without the copy that the public Vert.x API makes. A
/// converted array must not be modified.
public final class ZeroCopyBuffers {
  private ZeroCopyBuffers() {}

  public static Buffer wrap(byte[] array) {
    return wrap(array, 0, array.length);
  }

  public static Buffer wrap(byte[] array, int offset, int length) {
    return BufferInternal.buffer(Unpooled.wrappedBuffer(array, offset, length));
  }

  /// Returns a view of the buffers in order. It does not take over their leases.
  public static Buffer concatenate(List<Buffer> buffers) {
    if (buffers.size() == 1) {
      return buffers.getFirst();
    }
    var parts = new ByteBuf[buffers.size()];
    Arrays.setAll(parts, index -> ((BufferInternal) buffers.get(index)).getByteBuf());
    return BufferInternal.buffer(Unpooled.wrappedUnmodifiableBuffer(parts));
  }

  /// Returns a read-only view of the buffer.
  public static ByteBuffer view(Buffer buffer) {
    return ((BufferInternal) buffer).getByteBuf().nioBuffer().asReadOnlyBuffer();
  }

  /// Returns the backing array if the range covers it exactly, otherwise a copy of the range.
  public static byte[] toArray(Buffer buffer, int from, int to) {
    var bytes = ((BufferInternal) buffer).getByteBuf();
    boolean coversBackingArray =
        from == 0
            && to == buffer.length()
            && bytes.hasArray()
            && bytes.arrayOffset() + bytes.readerIndex() == 0
            && bytes.array().length == to;
    return coversBackingArray ? bytes.array() : buffer.getBytes(from, to);
  }
}
