package io.kintsugi.core.stream;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.FailureBody;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.eventbus.DeliveryOptions;
import io.vertx.core.eventbus.MessageCodec;
import io.vertx.core.tracing.TracingPolicy;

/// One message of the byte stream protocol.
///
/// @param streamId the id of the stream at the destination multiplexer
/// @param number a gapless sequence number from 0 for DATA and END, credit in bytes for ACCEPT and
///   CREDIT, otherwise 0
/// @param from the sending endpoint, so that frames for unknown streams can be rejected
/// @param data the payload for DATA, the trailer for END, a JSON failure for ERROR and CANCEL,
///   otherwise empty
public record StreamFrame(Kind kind, long streamId, long number, Address from, Buffer data) {
  public enum Kind {
    /// Receiver to sender: accepts an offer.
    ACCEPT(1),
    /// Sender to receiver: connects to a ticket.
    OPEN(2),
    DATA(3),
    END(4),
    /// Receiver to sender: all data and the end were delivered.
    CLOSED(5),
    /// Sender to receiver: aborts the stream.
    ERROR(6),
    /// Receiver to sender: cancels the stream.
    CANCEL(7),
    CREDIT(8),
    PING(9);

    private final byte code;

    Kind(int code) {
      this.code = (byte) code;
    }

    /// Returns whether this frame ends the stream and must not be replied to.
    boolean isTerminal() {
      return this == CLOSED || this == ERROR || this == CANCEL;
    }

    /// Returns the kind of frame that fails the endpoint that sent this one.
    Kind rejectionKind() {
      return this == ACCEPT || this == CREDIT ? ERROR : CANCEL;
    }

    static Kind fromCode(byte code) {
      for (var kind : values()) {
        if (kind.code == code) {
          return kind;
        }
      }
      throw new IllegalArgumentException("Unknown frame kind " + code);
    }
  }

  /// Identifies a stream endpoint.
  public record Address(String multiplexer, long streamId) {
    /// Returns the node of the multiplexer, whose address is `stream.<node>.<id>`.
    String node() {
      int start = multiplexer.indexOf('.') + 1;
      return multiplexer.substring(start, Math.max(start, multiplexer.lastIndexOf('.')));
    }
  }

  static final Buffer NO_DATA = Buffer.buffer(0);

  static Buffer encodeFailure(KintsugiException failure) {
    return Buffer.buffer(JsonCodec.encode(FailureBody.of(failure)));
  }

  public StreamFrame withData(Buffer other) {
    return new StreamFrame(kind, streamId, number, from, other);
  }

  /// The event bus codec. Local frames are passed by reference and must not be modified. Between
  /// nodes, the data must be the end of the message.
  public static final class Codec implements MessageCodec<StreamFrame, StreamFrame> {
    static final String NAME = "kintsugi.frame";

    /// Returns new delivery options for a frame that stays on this node.
    public static DeliveryOptions options() {
      return new DeliveryOptions()
          .setCodecName(NAME)
          .setTracingPolicy(TracingPolicy.IGNORE)
          .setLocalOnly(true);
    }

    @Override
    public void encodeToWire(Buffer wire, StreamFrame frame) {
      var multiplexer = frame.from().multiplexer().getBytes(UTF_8);
      wire.appendByte(frame.kind().code)
          .appendLong(frame.streamId())
          .appendLong(frame.number())
          .appendLong(frame.from().streamId())
          .appendInt(multiplexer.length)
          .appendBytes(multiplexer)
          .appendInt(frame.data().length())
          .appendBuffer(frame.data());
    }

    @Override
    public StreamFrame decodeFromWire(int position, Buffer wire) {
      var kind = Kind.fromCode(wire.getByte(position));
      long streamId = wire.getLong(position + 1);
      long number = wire.getLong(position + 9);
      long fromStream = wire.getLong(position + 17);
      int addressEnd = position + 29 + wire.getInt(position + 25);
      var multiplexer = wire.getString(position + 29, addressEnd, UTF_8.name());
      int start = addressEnd + Integer.BYTES;
      var data = wire.slice(start, start + wire.getInt(addressEnd));
      return new StreamFrame(kind, streamId, number, new Address(multiplexer, fromStream), data);
    }

    @Override
    public StreamFrame transform(StreamFrame frame) {
      return frame;
    }

    @Override
    public String name() {
      return NAME;
    }

    @Override
    public byte systemCodecID() {
      return -1;
    }
  }
}
