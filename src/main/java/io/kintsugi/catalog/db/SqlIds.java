package io.kintsugi.catalog.db;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.format.WriteId;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Converts ids and validates text for storage in PostgreSQL. An id of 32 hex digits is stored as a
/// `uuid`, which sorts the same way.
@Pure
public final class SqlIds {
  private static final HexFormat HEX = HexFormat.of();
  private static final int KEY_BYTES_MAX = 1024;

  private SqlIds() {}

  /// Parses an internal id; throws INVALID_REQUEST if it is malformed.
  public static UUID uuid(String hex) {
    if (!WriteId.isValid(hex)) {
      throw invalid("Invalid id '" + hex + "': expected 32 hex digits");
    }
    return new UUID(
        HexFormat.fromHexDigitsToLong(hex, 0, 16), HexFormat.fromHexDigitsToLong(hex, 16, 32));
  }

  /// Parses a client-supplied id; returns null if it is malformed.
  public static @Nullable UUID uuidOrNull(String hex) {
    return WriteId.isValid(hex) ? uuid(hex) : null;
  }

  public static String hex(UUID id) {
    return HEX.toHexDigits(id.getMostSignificantBits())
        + HEX.toHexDigits(id.getLeastSignificantBits());
  }

  /// Returns `n` from an id of the form `<type>-<n>`, or null if it has another form.
  public static @Nullable Long number(String word, String id) {
    var start = word + "-";
    if (!id.startsWith(start) || id.length() > start.length() + 18) {
      return null;
    }
    var digits = id.substring(start.length());
    boolean plain = !digits.isEmpty() && digits.chars().allMatch(c -> c >= '0' && c <= '9');
    return plain ? (Long) Long.parseLong(digits) : null;
  }

  public static void requireKey(String key) {
    if (key.isEmpty()) {
      throw invalid("The key must not be empty");
    }
    requireText("key", key);
    if (key.getBytes(StandardCharsets.UTF_8).length > KEY_BYTES_MAX) {
      throw invalid("The key is longer than " + KEY_BYTES_MAX + " bytes");
    }
  }

  public static void requireTexts(String what, Map<String, String> texts) {
    texts.forEach((name, value) -> {
      requireText(what, name);
      requireText(what, value);
    });
  }

  /// Rejects NUL, which PostgreSQL cannot store, and unpaired surrogates, which would silently
  /// become `?`.
  public static void requireText(String what, @Nullable String text) {
    if (text != null && !isSound(text)) {
      throw invalid("Invalid " + what + ": contains a NUL character or malformed Unicode");
    }
  }

  /// Like [#requireText], but also rejects a JSON-escaped NUL.
  public static void requireSound(String what, String json) {
    requireText(what, json);
    // Remove escaped backslashes first, because they do not start an escape sequence.
    if (json.replace("\\\\", "").contains("\\u0000")) {
      throw invalid("Invalid " + what + ": contains a NUL character");
    }
  }

  public static boolean isSound(String text) {
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c == 0) {
        return false;
      }
      if (Character.isSurrogate(c)) {
        boolean pair =
            Character.isHighSurrogate(c)
                && i + 1 < text.length()
                && Character.isLowSurrogate(text.charAt(i + 1));
        if (!pair) {
          return false;
        }
        i++;
      }
    }
    return true;
  }

  public static KintsugiException invalid(String message) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, message);
  }

  public static KintsugiException notFound(String what, String message) {
    return KintsugiException.of(FailureCode.NOT_FOUND, message, "what", what);
  }

  public static KintsugiException noBucket(String name) {
    return notFound("bucket", "Bucket " + name + " does not exist");
  }

  public static KintsugiException conflict(String what, String message) {
    return KintsugiException.of(FailureCode.CONFLICT, message, "what", what);
  }
}
