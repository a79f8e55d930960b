package io.kintsugi.core.bus;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import java.nio.ByteBuffer;
import java.util.Arrays;

/// A small binary payload inside a bus message, encoded as Base64 between nodes. Large payloads use
/// byte streams.
public final class InlineBytes {
  private final byte[] bytes;

  private InlineBytes(byte[] bytes) {
    this.bytes = bytes;
  }

  /// Wraps the array without copying. The caller must not modify it afterwards.
  @JsonCreator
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

  @JsonValue
  byte[] toJson() {
    return bytes;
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
}
