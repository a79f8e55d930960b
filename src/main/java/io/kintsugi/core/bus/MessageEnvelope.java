package io.kintsugi.core.bus;

import io.kintsugi.core.JsonCodec;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.eventbus.MessageCodec;
import org.jspecify.annotations.Nullable;

/// Carries a record over the event bus, by reference within a JVM and as JSON between nodes. The
/// receiver supplies the expected type, so no class name is transmitted.
public final class MessageEnvelope {
  private final @Nullable Record record;
  private final byte[] json;

  private MessageEnvelope(@Nullable Record record, byte[] json) {
    this.record = record;
    this.json = json;
  }

  public static MessageEnvelope of(Record record) {
    return new MessageEnvelope(record, new byte[0]);
  }

  public <T extends Record> T unwrap(Class<T> type) {
    return type.isInstance(record) ? type.cast(record) : JsonCodec.decode(bytes(), type);
  }

  private byte[] bytes() {
    return record == null ? json : JsonCodec.encode(record);
  }

  /// The event bus codec. `alwaysJson` also serializes local messages, so that tests find records
  /// that cannot be serialized.
  public record Codec(boolean alwaysJson)
      implements MessageCodec<MessageEnvelope, MessageEnvelope> {
    static final String NAME = "kintsugi.envelope";

    @Override
    public void encodeToWire(Buffer wire, MessageEnvelope envelope) {
      var bytes = envelope.bytes();
      wire.appendInt(bytes.length).appendBytes(bytes);
    }

    @Override
    public MessageEnvelope decodeFromWire(int position, Buffer wire) {
      int length = wire.getInt(position);
      int start = position + Integer.BYTES;
      return new MessageEnvelope(null, wire.getBytes(start, start + length));
    }

    @Override
    public MessageEnvelope transform(MessageEnvelope envelope) {
      return alwaysJson ? new MessageEnvelope(null, envelope.bytes()) : envelope;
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
