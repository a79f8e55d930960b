package io.kintsugi.format;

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
  private int slack;

  CanonicalJsonWriter text(String name, String value) {
    name(name);
    quote(value);
    return this;
  }

  CanonicalJsonWriter nullableText(String name, @Nullable String value) {
    return value == null ? literal(name, NULL) : text(name, value);
  }

  /// Writes a nullable ASCII string that needs no escaping, reserving `maxChars` for it.
  CanonicalJsonWriter wideText(String name, @Nullable String value, int maxChars) {
    String literal = value == null ? NULL : '"' + value + '"';
    slack += maxChars + 2 - literal.length();
    return literal(name, literal);
  }

  /// Writes a nullable number, reserving `maxDigits` for it.
  CanonicalJsonWriter wideNumber(String name, @Nullable Long value, int maxDigits) {
    String literal = value == null ? NULL : Long.toString(value);
    slack += maxDigits - literal.length();
    return literal(name, literal);
  }

  CanonicalJsonWriter wideFlag(String name, boolean value) {
    slack += value ? 1 : 0;
    return literal(name, Boolean.toString(value));
  }

  CanonicalJsonWriter number(String name, long value) {
    return literal(name, Long.toString(value));
  }

  CanonicalJsonWriter map(String name, SortedMap<String, String> entries) {
    name(name);
    char before = '{';
    for (var entry : entries.entrySet()) {
      out.append(before);
      quote(entry.getKey());
      out.append(':');
      quote(entry.getValue());
      before = ',';
    }
    out.append(entries.isEmpty() ? "{}" : "}");
    return this;
  }

  CanonicalJsonWriter texts(String name, List<String> values) {
    name(name);
    char before = '[';
    for (var value : values) {
      out.append(before);
      quote(value);
      before = ',';
    }
    out.append(values.isEmpty() ? "[]" : "]");
    return this;
  }

  /// Closes the object and adds the padding.
  byte[] finish() {
    return out.append('}').repeat(' ', slack).toString().getBytes(StandardCharsets.UTF_8);
  }

  private CanonicalJsonWriter literal(String name, String literal) {
    name(name);
    out.append(literal);
    return this;
  }

  private void name(String name) {
    if (out.length() > 1) {
      out.append(',');
    }
    out.append('"').append(name).append("\":");
  }

  private void quote(String value) {
    int plain = 0;
    while (plain < value.length() && needsNoEscape(value.charAt(plain))) {
      plain++;
    }
    out.append('"').append(value, 0, plain);
    for (int i = plain; i < value.length(); i++) {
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
