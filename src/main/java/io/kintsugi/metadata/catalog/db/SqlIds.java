package io.kintsugi.metadata.catalog.db;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.StorableText;
import io.kintsugi.core.format.WriteId;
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
  private static final int MAX_KEY_BYTES = 1024;

  private SqlIds() {}

  /// Parses an internal id; throws INVALID_REQUEST if it is malformed.
  public static UUID uuid(String hex) {
    if (!WriteId.isValid(hex)) {
      throw KintsugiException.invalid("Invalid id '" + hex + "': expected 32 hex digits");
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
  public static @Nullable Long parseNumberedId(String type, String id) {
    var prefix = type + "-";
    if (!id.startsWith(prefix) || id.length() > prefix.length() + 18) {
      return null;
    }
    var digits = id.substring(prefix.length());
    boolean numeric = !digits.isEmpty() && digits.chars().allMatch(c -> c >= '0' && c <= '9');
    return numeric ? (Long) Long.parseLong(digits) : null;
  }

  public static void requireKey(String key) {
    if (key.isEmpty()) {
      throw KintsugiException.invalid("The key must not be empty");
    }
    requireText("key", key);
    if (key.getBytes(StandardCharsets.UTF_8).length > MAX_KEY_BYTES) {
      throw KintsugiException.invalid("The key is longer than " + MAX_KEY_BYTES + " bytes");
    }
  }

  public static void requireTexts(String field, Map<String, String> texts) {
    texts.forEach((name, value) -> {
      requireText(field, name);
      requireText(field, value);
    });
  }

  /// Rejects NUL, which PostgreSQL cannot store, and unpaired surrogates, which would silently
  /// become `?`.
  public static void requireText(String field, @Nullable String text) {
    if (text != null && !isStorable(text)) {
      throw KintsugiException.invalid(
          "Invalid " + field + ": contains a NUL character or malformed Unicode");
    }
  }

  /// Like [#requireText], but also rejects a JSON-escaped NUL.
  public static void requireStorableJson(String field, String json) {
    requireText(field, json);
    // Remove escaped backslashes first, because they do not start an escape sequence.
    if (json.replace("\\\\", "").contains("\\u0000")) {
      throw KintsugiException.invalid("Invalid " + field + ": contains a NUL character");
    }
  }

  public static boolean isStorable(String text) {
    return StorableText.isValid(text);
  }
}
