package io.kintsugi.core.stream;

import io.netty.buffer.Unpooled;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.buffer.impl.BufferImpl;
import io.vertx.core.internal.buffer.BufferInternal;
import java.nio.ByteBuffer;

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

  /// Returns a read-only view of the buffer.
  public static ByteBuffer view(Buffer buffer) {
    return ((BufferInternal) buffer).getByteBuf().nioBuffer().asReadOnlyBuffer();
  }

  /// Returns an array that starts with the buffer's bytes. It is the backing array, unless the
  /// buffer is a view of a part of it. The caller gives up the buffer.
  public static byte[] takeArray(Buffer buffer) {
    var bytes = ((BufferImpl) buffer).unwrap();
    boolean ownsArray =
        bytes.hasArray()
            && bytes.arrayOffset() + bytes.readerIndex() == 0
            && bytes.capacity() == bytes.array().length;
    return ownsArray ? bytes.array() : buffer.getBytes();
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
