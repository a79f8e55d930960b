package io.kintsugi.core.stream;

import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.streams.ReadStream;
import org.jspecify.annotations.Nullable;

/// The receiving end of a byte stream with credit-based flow control.
///
/// Credit is returned as data reaches the handler, so pausing stops the sender within one window.
/// The exception handler receives a [KintsugiException], even if it is set after the failure. A
/// handler that throws fails the stream.
///
/// Confined to its verticle's context. The sender does not complete until an end handler has been
/// called.
public interface ByteStreamSource extends ReadStream<Buffer> {
  /// Returns the handle to include in a request so that its handler can connect to this stream.
  StreamTicket ticket();

  /// Returns the text that the sender ended the stream with, or null if it sent none. Call it only
  /// after the end.
  @Nullable String trailer();

  /// Changes the window. With 0, the sender gets further credit only through [#grant]. Credit that
  /// it already has cannot be taken back.
  void setWindow(int windowBytes);

  /// Tops up the sender's credit once, as if the window had this size.
  ///
  /// @return the most bytes that can now reach the handler without further credit
  long grant(int windowBytes);

  /// Completes when the sender has ended the stream, even if it is paused or has no end handler.
  Future<Void> senderEnded();

  /// Completes when the stream has ended, whether normally or not.
  Future<Void> closed();

  /// Stops the sender without calling the current handlers again. Has no effect after the stream
  /// has ended.
  void cancel(KintsugiException reason);
}
