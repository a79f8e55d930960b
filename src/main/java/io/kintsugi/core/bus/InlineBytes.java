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
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/// A small binary payload inside a bus message. Large payloads use byte streams.
///
/// Between nodes the JSON holds the index of a binary attachment. Other JSON holds Base64.
@JsonSerialize(using = InlineBytes.Serializer.class)
@JsonDeserialize(using = InlineBytes.Deserializer.class)
public final class InlineBytes {
  private final byte[] bytes;

  private InlineBytes(byte[] bytes) {
    this.bytes = bytes;
  }

  /// Wraps the array without copying. The caller must not modify it afterwards.
  public static InlineBytes of(byte[] bytes) {
    return new InlineBytes(bytes);
  }

  public int sizeBytes() {
    return bytes.length;
  }

  /// Returns a new read-only view of the bytes.
  public ByteBuffer view() {
    return ByteBuffer.wrap(bytes).asReadOnlyBuffer();
  }

  public byte[] toByteArray() {
    return bytes.clone();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof InlineBytes payload && Arrays.equals(bytes, payload.bytes);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(bytes);
  }

  @Override
  public String toString() {
    return bytes.length + " bytes";
  }

  static final class Serializer extends JsonSerializer<InlineBytes> {
    @Override
    public void serialize(InlineBytes value, JsonGenerator json, SerializerProvider context)
        throws IOException {
      if (context.getAttribute(JsonCodec.Attachments.class)
          instanceof JsonCodec.Attachments(var attachments)) {
        json.writeNumber(attachments.size());
        attachments.add(value.bytes);
      } else {
        json.writeBinary(value.bytes);
      }
    }
  }

  static final class Deserializer extends JsonDeserializer<InlineBytes> {
    @Override
    public InlineBytes deserialize(JsonParser json, DeserializationContext context)
        throws IOException {
      return new InlineBytes(
          context.getAttribute(JsonCodec.Attachments.class)
                  instanceof JsonCodec.Attachments(var attachments)
              ? attachments.get(json.getIntValue())
              : json.getBinaryValue());
    }
  }
}
