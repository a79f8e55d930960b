package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Parses the output of [CanonicalJsonWriter]. Fields must be read in the order they were written.
///
/// The parser accepts some non-canonical input. Callers detect it by encoding the parsed values
/// again and comparing the bytes.
final class CanonicalJsonReader {
  private final String text;
  private int pos;

  /// The input is not valid in this format.
  static class MalformedJsonException extends Exception {
    private static final long serialVersionUID = 1;

    MalformedJsonException(String reason) {
      super(reason, null, false, false);
    }
  }

  /// The input was written in an unknown format version.
  static final class UnknownFormatException extends MalformedJsonException {
    private static final long serialVersionUID = 1;

    UnknownFormatException() {
      super("unsupported format version");
    }
  }

  CanonicalJsonReader(byte[] source, int offset, int length) throws MalformedJsonException {
    try {
      var bytes = ByteBuffer.wrap(source, offset, length);
      text = StandardCharsets.UTF_8.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException e) {
      throw new MalformedJsonException("invalid UTF-8");
    }
    expect("{");
  }

  String readString(String name) throws MalformedJsonException {
    expectField(name);
    return parseString();
  }

  @Nullable String readNullableString(String name) throws MalformedJsonException {
    expectField(name);
    return tryConsume("null") ? null : parseString();
  }

  long readLong(String name) throws MalformedJsonException {
    expectField(name);
    return parseLong();
  }

  @Nullable Long readNullableLong(String name) throws MalformedJsonException {
    expectField(name);
    return tryConsume("null") ? null : (Long) parseLong();
  }

  boolean readBoolean(String name) throws MalformedJsonException {
    expectField(name);
    if (tryConsume("true")) {
      return true;
    }
    expect("false");
    return false;
  }

  SortedMap<String, String> readMap(String name) throws MalformedJsonException {
    expectField(name);
    expect("{");
    var entries = new TreeMap<String, String>(FormatStrings.BYTE_ORDER);
    while (!tryConsume("}")) {
      if (!entries.isEmpty()) {
        expect(",");
      }
      String key = parseString();
      expect(":");
      if (entries.put(key, parseString()) != null || entries.size() > PartialManifest.MAX_ENTRIES) {
        throw malformed("duplicate key or too many entries");
      }
    }
    return entries;
  }

  List<String> readStrings(String name) throws MalformedJsonException {
    expectField(name);
    expect("[");
    var values = new ArrayList<String>();
    while (!tryConsume("]")) {
      if (!values.isEmpty()) {
        expect(",");
      }
      values.add(parseString());
      if (values.size() > PartialManifest.MAX_ENTRIES) {
        throw malformed("too many array elements");
      }
    }
    return values;
  }

  /// Consumes the closing brace and checks that only padding follows.
  void finish() throws MalformedJsonException {
    expect("}");
    if (!text.substring(pos).chars().allMatch(c -> c == ' ')) {
      throw malformed("unexpected trailing data");
    }
  }

  MalformedJsonException malformed(String reason) {
    return new MalformedJsonException(reason + " at character " + pos);
  }

  private void expectField(String name) throws MalformedJsonException {
    if (pos > 1) {
      expect(",");
    }
    expect("\"" + name + "\":");
  }

  private boolean tryConsume(String literal) {
    if (!text.startsWith(literal, pos)) {
      return false;
    }
    pos += literal.length();
    return true;
  }

  private void expect(String literal) throws MalformedJsonException {
    if (!tryConsume(literal)) {
      throw malformed("expected " + literal);
    }
  }

  private long parseLong() throws MalformedJsonException {
    int end = pos;
    while (end < text.length() && text.charAt(end) >= '0' && text.charAt(end) <= '9') {
      end++;
    }
    if (end == pos || end - pos > SegmentManifest.SIZE_DIGITS) {
      throw malformed("expected a number");
    }
    try {
      long value = Long.parseLong(text, pos, end, 10);
      pos = end;
      return value;
    } catch (NumberFormatException e) {
      throw malformed("number exceeds 63 bits");
    }
  }

  private String parseString() throws MalformedJsonException {
    expect("\"");
    int end = pos;
    while (end < text.length() && text.charAt(end) != '"' && text.charAt(end) != '\\') {
      end++;
    }
    var out = new StringBuilder(text.substring(pos, end));
    pos = end;
    while (!tryConsume("\"")) {
      if (pos >= text.length()) {
        throw malformed("unterminated string");
      }
      char c = text.charAt(pos++);
      out.append(c == '\\' ? parseEscape() : c);
    }
    return out.toString();
  }

  private char parseEscape() throws MalformedJsonException {
    if (pos >= text.length()) {
      throw malformed("unterminated string");
    }
    char c = text.charAt(pos++);
    return switch (c) {
      case '"', '\\' -> c;
      case 'b' -> '\b';
      case 't' -> '\t';
      case 'n' -> '\n';
      case 'f' -> '\f';
      case 'r' -> '\r';
      case 'u' -> parseUnicodeEscape();
      default -> throw malformed("invalid escape sequence");
    };
  }

  private char parseUnicodeEscape() throws MalformedJsonException {
    if (text.length() - pos < 4 || !FormatStrings.isLowerHex(text.substring(pos, pos + 4), 4)) {
      throw malformed("invalid escape sequence");
    }
    char c = (char) Integer.parseInt(text, pos, pos + 4, 16);
    pos += 4;
    return c;
  }
}
