package io.kintsugi.core.stream;

import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.streams.WriteStream;
import org.jspecify.annotations.Nullable;

/// The sending end of a byte stream with credit-based flow control.
///
/// Writes beyond the receiver's credit are queued without limit, so callers must respect
/// [#writeQueueFull]. Buffers are not copied within a JVM: do not modify a buffer after writing it,
/// and do not even read one that belongs to a [BufferLease].
///
/// Confined to its verticle's context. Every write completes, at the latest when the stream ends. A
/// drain handler fires once, when credit is available or the stream ends. Handlers set after a
/// failure are notified immediately.
public interface ByteStreamSink extends WriteStream<Buffer> {
  /// Returns the handle to include in a request so that its handler can accept this stream.
  StreamOffer offer();

  /// Returns how many bytes the receiver accepts now. A larger write is still sent as one frame, so
  /// a sender that must stay within the window splits it.
  long creditBytes();

  /// Ends the stream with a short text that is known only after the data, such as a checksum.
  Future<Void> endWithTrailer(@Nullable String trailer);

  /// Fails both ends of the stream. Has no effect after the stream has ended.
  void abort(KintsugiException failure);

  /// Completes when the receiver has consumed all data and the end. Fails with a
  /// [KintsugiException] if this end aborts or the receiver cancels, stops or times out.
  Future<Void> done();
}
