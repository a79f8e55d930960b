package io.kintsugi.core.bus;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.nio.ByteBuffer;

/// A binary payload of bounded size inside a bus message. Larger payloads use byte streams.
///
/// Between nodes the JSON holds the index of a binary attachment. Other JSON holds Base64.
@JsonSerialize(using = InlineBytes.Serializer.class)
@JsonDeserialize(using = InlineBytes.Deserializer.class)
public final class InlineBytes {
  private final Buffer bytes;

  private InlineBytes(Buffer bytes) {
    this.bytes = bytes;
  }

  /// Wraps the array without copying. The caller must not modify it afterwards.
  public static InlineBytes of(byte[] bytes) {
    return new InlineBytes(ZeroCopyBuffers.wrap(bytes));
  }

  /// Wraps the buffer without copying. Its [lease][BufferLease] passes to the receiver.
  public static InlineBytes of(Buffer bytes) {
    return new InlineBytes(bytes);
  }

  public int sizeBytes() {
    return bytes.length();
  }

  /// Returns the bytes themselves, which must not be modified.
  public Buffer buffer() {
    return bytes;
  }

  /// Returns a new read-only view of the bytes.
  public ByteBuffer view() {
    return ZeroCopyBuffers.view(bytes);
  }

  public byte[] toByteArray() {
    return bytes.getBytes();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof InlineBytes payload && bytes.equals(payload.bytes);
  }

  @Override
  public int hashCode() {
    return bytes.hashCode();
  }

  @Override
  public String toString() {
    return bytes.length() + " bytes";
  }

  static final class Serializer extends JsonSerializer<InlineBytes> {
    @Override
    public void serialize(InlineBytes value, JsonGenerator json, SerializerProvider context)
        throws IOException {
      var array = ZeroCopyBuffers.toArray(value.bytes, 0, value.sizeBytes());
      if (context.getAttribute(JsonCodec.Attachments.class)
          instanceof JsonCodec.Attachments(var attachments)) {
        json.writeNumber(attachments.size());
        attachments.add(array);
      } else {
        json.writeBinary(array);
      }
    }
  }

  static final class Deserializer extends JsonDeserializer<InlineBytes> {
    @Override
    public InlineBytes deserialize(JsonParser json, DeserializationContext context)
        throws IOException {
      return of(
          context.getAttribute(JsonCodec.Attachments.class)
                  instanceof JsonCodec.Attachments(var attachments)
              ? attachments.get(json.getIntValue())
              : json.getBinaryValue());
    }
  }
}
