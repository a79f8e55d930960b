package io.kintsugi.core.bus;

import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.StreamFrame;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.security.SecureRandom;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Carries the data of stream frames past the message codec of Vert.x, which would allocate and
/// copy each byte eight times. Thread-safe.
///
/// A DATA frame for another node is an ordinary bus message whose data is replaced by a token of
/// eight bytes. On the bus connection, [FramePayloadEncoder] writes the real data just before that
/// message, and [FramePayloadDecoder] reads it into a pooled block. The inbox then exchanges the
/// token for that block.
final class FramePayloads {
  /// Starts at random, so that the tokens of different nodes differ, and no other message ends in
  /// one by chance.
  private static final AtomicLong LAST_TOKEN = new AtomicLong(new SecureRandom().nextLong());

  private static final Map<Long, Buffer> OUTBOUND = new ConcurrentHashMap<>();
  private static final Map<Long, Buffer> INBOUND = new ConcurrentHashMap<>();

  private FramePayloads() {}

  /// Sends a frame, and releases its data once the connection has written it.
  static Future<Void> send(StreamFrame frame, Function<StreamFrame, Future<Void>> sender) {
    if (frame.kind() != StreamFrame.Kind.DATA) {
      return sender.apply(frame);
    }
    long token = LAST_TOKEN.incrementAndGet();
    OUTBOUND.put(token, frame.data());
    return sender
        .apply(frame.withData(Buffer.buffer(Long.BYTES).appendLong(token)))
        .onSuccess(_ -> BufferLease.release(frame.data()))
        .onFailure(_ -> OUTBOUND.remove(token));
  }

  /// Returns the data for a message that ends in these eight bytes, or null if it is not a DATA
  /// frame.
  static @Nullable Buffer takeOutbound(long token) {
    return OUTBOUND.remove(token);
  }

  static void addInbound(long token, Buffer data) {
    INBOUND.put(token, data);
  }

  /// Returns a frame from another node with its real data.
  static StreamFrame restore(StreamFrame frame) {
    if (frame.kind() != StreamFrame.Kind.DATA) {
      return frame;
    }
    var data = INBOUND.remove(frame.data().getLong(0));
    if (data == null) {
      throw new IllegalStateException("A stream frame arrived without its data");
    }
    return frame.withData(data);
  }
}
