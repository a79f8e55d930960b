package io.kintsugi.core;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonValue;
import java.security.MessageDigest;

/// A password or key that only [#reveal] exposes. Its string and JSON forms are redacted, its hash
/// code is constant, and comparison takes constant time.
public final class Secret {
  private static final String REDACTED = "***";

  private final String value;

  public Secret(String value) {
    this.value = value;
  }

  public String reveal() {
    return value;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Secret secret
        && MessageDigest.isEqual(value.getBytes(UTF_8), secret.value.getBytes(UTF_8));
  }

  @Override
  public int hashCode() {
    return 0;
  }

  @JsonValue
  @Override
  public String toString() {
    return REDACTED;
  }
}
