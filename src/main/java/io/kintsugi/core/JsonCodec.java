package io.kintsugi.core;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.vertx.core.json.jackson.VertxModule;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Converts records to and from JSON. Unknown fields are ignored. A missing primitive field is an
/// error instead of defaulting to zero.
public final class JsonCodec {
  private static final ObjectMapper MAPPER =
      JsonMapper.builder()
          .addModule(new VertxModule())
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
          .disable(SerializationFeature.FAIL_ON_EMPTY_BEANS)
          .build();

  /// The binary values of a message, which are kept out of its JSON.
  public record Attachments(List<byte[]> values) {}

  private JsonCodec() {}

  /// Encodes a record and adds its binary values to `attachments`.
  public static byte[] encode(Record value, List<byte[]> attachments) {
    try {
      return MAPPER
          .writer()
          .withAttribute(Attachments.class, new Attachments(attachments))
          .writeValueAsBytes(value);
    } catch (JsonProcessingException e) {
      throw new IllegalArgumentException("Cannot encode " + value.getClass() + " as JSON", e);
    }
  }

  public static byte[] encode(Record value) {
    try {
      return MAPPER.writeValueAsBytes(value);
    } catch (JsonProcessingException e) {
      throw new IllegalArgumentException("Cannot encode " + value.getClass() + " as JSON", e);
    }
  }

  public static String encodeToString(Record value) {
    try {
      return MAPPER.writeValueAsString(value);
    } catch (JsonProcessingException e) {
      throw new IllegalArgumentException("Cannot encode " + value.getClass() + " as JSON", e);
    }
  }

  public static <T> T decode(byte[] json, Class<T> type) {
    try {
      return requireValue(MAPPER.readValue(json, type), type);
    } catch (IOException e) {
      throw decodingError(e, type);
    }
  }

  public static <T> T decode(byte[] json, List<byte[]> attachments, Class<T> type) {
    try {
      var reader =
          MAPPER.readerFor(type).withAttribute(Attachments.class, new Attachments(attachments));
      return requireValue(reader.<T>readValue(json), type);
    } catch (IOException e) {
      throw decodingError(e, type);
    }
  }

  public static <T> T decode(String json, Class<T> type) {
    try {
      return requireValue(MAPPER.readValue(json, type), type);
    } catch (JsonProcessingException e) {
      throw decodingError(e, type);
    }
  }

  /// Limits the tokens, because a few bytes of JSON can become an object. The error does not quote
  /// the text, which may hold secrets.
  public static <T> T decodeUntrusted(byte[] json, Class<T> type, int maxTokens) {
    var limits = StreamReadConstraints.builder().maxTokenCount(maxTokens).build();
    var factory = JsonFactory.builder().streamReadConstraints(limits).build();
    try (var parser = factory.createParser(json)) {
      return requireValue(MAPPER.readValue(parser, type), type);
    } catch (IOException _) {
      throw new IllegalArgumentException("the JSON is malformed or too large");
    }
  }

  private static <T> T requireValue(@Nullable T value, Class<T> type) {
    if (value == null) {
      throw new IllegalArgumentException(
          "Cannot decode " + type.getSimpleName() + ": the JSON value is null");
    }
    return value;
  }

  private static IllegalArgumentException decodingError(IOException cause, Class<?> type) {
    return new IllegalArgumentException(
        "Cannot decode " + type.getSimpleName() + ": " + cause.getMessage(), cause);
  }
}
