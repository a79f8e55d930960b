package io.kintsugi.core.format;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/// Writes one canonical JSON object: fields in call order, no whitespace, raw UTF-8, minimal
/// escapes.
///
/// A padded field reserves its maximum width, and the unused part is appended as spaces after the
/// object. The total length is therefore known before the values are.
final class CanonicalJsonWriter {
  private static final String NULL = "null";

  private final StringBuilder out = new StringBuilder(1024).append('{');
  private int paddingChars;

  CanonicalJsonWriter putString(String name, String value) {
    appendName(name);
    appendQuoted(value);
    return this;
  }

  CanonicalJsonWriter putNullableString(String name, @Nullable String value) {
    return value == null ? putLiteral(name, NULL) : putString(name, value);
  }

  /// Writes a nullable ASCII string that needs no escaping, reserving `maxChars` for it.
  CanonicalJsonWriter putPaddedString(String name, @Nullable String value, int maxChars) {
    String literal = value == null ? NULL : '"' + value + '"';
    paddingChars += maxChars + 2 - literal.length();
    return putLiteral(name, literal);
  }

  /// Writes a nullable number, reserving `maxDigits` for it.
  CanonicalJsonWriter putPaddedLong(String name, @Nullable Long value, int maxDigits) {
    String literal = value == null ? NULL : Long.toString(value);
    paddingChars += maxDigits - literal.length();
    return putLiteral(name, literal);
  }

  CanonicalJsonWriter putPaddedBoolean(String name, boolean value) {
    paddingChars += value ? 1 : 0;
    return putLiteral(name, Boolean.toString(value));
  }

  CanonicalJsonWriter putLong(String name, long value) {
    return putLiteral(name, Long.toString(value));
  }

  CanonicalJsonWriter putMap(String name, SortedMap<String, String> entries) {
    appendName(name);
    char separator = '{';
    for (var entry : entries.entrySet()) {
      out.append(separator);
      appendQuoted(entry.getKey());
      out.append(':');
      appendQuoted(entry.getValue());
      separator = ',';
    }
    out.append(entries.isEmpty() ? "{}" : "}");
    return this;
  }

  CanonicalJsonWriter putStrings(String name, List<String> values) {
    appendName(name);
    char separator = '[';
    for (var value : values) {
      out.append(separator);
      appendQuoted(value);
      separator = ',';
    }
    out.append(values.isEmpty() ? "[]" : "]");
    return this;
  }

  /// Closes the object and adds the padding.
  byte[] finish() {
    return out.append('}').repeat(' ', paddingChars).toString().getBytes(StandardCharsets.UTF_8);
  }

  private CanonicalJsonWriter putLiteral(String name, String literal) {
    appendName(name);
    out.append(literal);
    return this;
  }

  private void appendName(String name) {
    if (out.length() > 1) {
      out.append(',');
    }
    out.append('"').append(name).append("\":");
  }

  private void appendQuoted(String value) {
    int unescapedChars = 0;
    while (unescapedChars < value.length() && needsNoEscape(value.charAt(unescapedChars))) {
      unescapedChars++;
    }
    out.append('"').append(value, 0, unescapedChars);
    for (int i = unescapedChars; i < value.length(); i++) {
      char c = value.charAt(i);
      switch (c) {
        case '"' -> out.append("\\\"");
        case '\\' -> out.append("\\\\");
        case '\b' -> out.append("\\b");
        case '\t' -> out.append("\\t");
        case '\n' -> out.append("\\n");
        case '\f' -> out.append("\\f");
        case '\r' -> out.append("\\r");
        default -> {
          if (c < ' ') {
            out.append("\\u").append(HexFormat.of().toHexDigits(c));
          } else {
            out.append(c);
          }
        }
      }
    }
    out.append('"');
  }

  private static boolean needsNoEscape(char c) {
    return c >= ' ' && c != '"' && c != '\\';
  }
}
