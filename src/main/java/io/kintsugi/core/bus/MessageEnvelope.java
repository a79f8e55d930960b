package io.kintsugi.core.bus;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.diagnostics.TraceContext;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.eventbus.DeliveryOptions;
import io.vertx.core.eventbus.MessageCodec;
import io.vertx.core.tracing.TracingPolicy;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Carries a record over the event bus, by reference within a JVM and as JSON between nodes. The
/// receiver supplies the expected type, so no class name is transmitted. [InlineBytes] follow the
/// JSON as binary attachments.
public final class MessageEnvelope {
  private static final byte[] NO_JSON = new byte[0];

  private final @Nullable Record record;
  private final byte[] json;
  private final List<byte[]> attachments;

  /// Those of the request that sends the message. They are not sent to other nodes.
  final @Nullable RequestWaits waits = TraceContext.waits();

  private MessageEnvelope(@Nullable Record record, byte[] json, List<byte[]> attachments) {
    this.record = record;
    this.json = json;
    this.attachments = attachments;
  }

  public static MessageEnvelope of(Record record) {
    return new MessageEnvelope(record, NO_JSON, List.of());
  }

  /// Returns new delivery options that select this class's codec.
  static DeliveryOptions options() {
    return new DeliveryOptions().setCodecName(Codec.NAME).setTracingPolicy(TracingPolicy.IGNORE);
  }

  public <T extends Record> T unwrap(Class<T> type) {
    if (type.isInstance(record)) {
      return type.cast(record);
    }
    var serialized = serialized();
    return JsonCodec.decode(serialized.json, serialized.attachments, type);
  }

  /// Returns the form in which the record travels between nodes.
  MessageEnvelope serialized() {
    if (record == null) {
      return this;
    }
    var collected = new ArrayList<byte[]>();
    return new MessageEnvelope(null, JsonCodec.encode(record, collected), collected);
  }

  /// Returns the size of a serialized envelope.
  int sizeBytes() {
    return json.length + attachments.stream().mapToInt(bytes -> bytes.length).sum();
  }

  /// The event bus codec. `alwaysJson` also serializes local messages, so that tests find records
  /// that cannot be serialized.
  public record Codec(boolean alwaysJson)
      implements MessageCodec<MessageEnvelope, MessageEnvelope> {
    static final String NAME = "kintsugi.envelope";

    @Override
    public void encodeToWire(Buffer wire, MessageEnvelope envelope) {
      var serialized = envelope.serialized();
      wire.appendInt(serialized.attachments.size());
      wire.appendInt(serialized.json.length).appendBytes(serialized.json);
      serialized.attachments.forEach(bytes -> wire.appendInt(bytes.length).appendBytes(bytes));
    }

    @Override
    public MessageEnvelope decodeFromWire(int position, Buffer wire) {
      int attachmentCount = wire.getInt(position);
      var parts = new ArrayList<byte[]>();
      int next = position + Integer.BYTES;
      while (parts.size() <= attachmentCount) {
        int start = next + Integer.BYTES;
        next = start + wire.getInt(next);
        parts.add(wire.getBytes(start, next));
      }
      return new MessageEnvelope(null, parts.getFirst(), parts.subList(1, parts.size()));
    }

    @Override
    public MessageEnvelope transform(MessageEnvelope envelope) {
      return alwaysJson ? envelope.serialized() : envelope;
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
