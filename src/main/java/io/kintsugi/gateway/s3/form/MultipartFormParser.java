package io.kintsugi.gateway.s3.form;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Incrementally parses the `multipart/form-data` body of an upload (RFC 7578). It collects the
/// fields before the part named `file`, streams that part and ignores the rest, as S3 does.
///
/// The multipart support of Vert.x does not fit, because it provides the fields only after the
/// file, and an upload must be authorized before its file is accepted.
@Pure
final class MultipartFormParser {
  /// S3's limit for everything before the file's content.
  private static final int MAX_PREAMBLE_BYTES = 20 * 1024;

  private static final int MAX_IGNORED_BYTES = 1024 * 1024;
  private static final Pattern BOUNDARY = Pattern.compile("[ -~]{1,70}");

  interface FileSink {
    void write(byte[] bytes, int offset, int length);
  }

  private enum State {
    /// Text before the first delimiter, or the value of a field.
    TEXT,
    /// The two bytes after a delimiter, which tell whether another part follows.
    DELIMITER_END,
    HEADERS,
    FILE,
    IGNORED
  }

  private final byte[] delimiter;
  private final FileSink sink;
  private final Map<String, String> fields = new HashMap<>();

  /// The current header line or field value, with one char per byte.
  private final StringBuilder text = new StringBuilder();

  private State state = State.TEXT;

  /// The length of the delimiter's prefix that the latest bytes match. The first delimiter needs no
  /// preceding line break.
  private int matchedBytes = 2;

  private int preambleBytes;
  private long ignoredBytes;
  private @Nullable String partName;
  private String partFileName = "";
  private @Nullable UploadForm form;

  MultipartFormParser(@Nullable String contentType, FileSink sink) {
    if (contentType == null
        || !contentType.toLowerCase(Locale.ROOT).startsWith("multipart/form-data")) {
      throw S3GatewayException.of(
          S3ErrorCode.PRECONDITION_FAILED,
          "Bucket POST must be of the enclosure-type multipart/form-data.");
    }
    var boundary = parseParameters(contentType).get("boundary");
    if (boundary == null || !BOUNDARY.matcher(boundary).matches()) {
      throw malformed();
    }
    delimiter = ("\r\n--" + boundary).getBytes(ISO_8859_1);
    this.sink = sink;
  }

  /// Returns the fields, or null until the file has begun.
  @Nullable UploadForm form() {
    return form;
  }

  void parse(byte[] bytes) {
    int position = 0;
    while (position < bytes.length && state != State.IGNORED) {
      if (state == State.FILE) {
        position = parseFile(bytes, position);
        continue;
      }
      if (form == null && ++preambleBytes > MAX_PREAMBLE_BYTES) {
        throw S3GatewayException.of(S3ErrorCode.MAX_POST_PRE_DATA_LENGTH_EXCEEDED);
      }
      byte next = bytes[position++];
      text.append((char) (next & 0xff));
      if (state == State.TEXT) {
        parseText(next);
      } else if (state == State.HEADERS) {
        parseHeader(next);
      } else {
        parseDelimiterEnd();
      }
    }
    ignoredBytes += bytes.length - position;
    if (ignoredBytes > MAX_IGNORED_BYTES) {
      throw S3GatewayException.of(
          S3ErrorCode.MALFORMED_POST_REQUEST, "The fields after the file are too large.");
    }
  }

  /// Throws unless the body contained a complete file.
  void finish() {
    if (state != State.IGNORED) {
      throw malformed();
    }
    if (form == null) {
      throw S3GatewayException.invalidArgument(
          "POST requires exactly one file upload per request.", "file");
    }
  }

  /// Only the first byte of the delimiter is a carriage return, so a failed match never has to be
  /// searched again.
  private int parseFile(byte[] bytes, int from) {
    if (matchedBytes == 0 && bytes[from] != '\r') {
      int end = from;
      while (end < bytes.length && bytes[end] != '\r') {
        end++;
      }
      sink.write(bytes, from, end - from);
      return end;
    }
    if (bytes[from] != delimiter[matchedBytes]) {
      sink.write(delimiter, 0, matchedBytes);
      matchedBytes = 0;
      return from;
    }
    if (++matchedBytes == delimiter.length) {
      enter(State.DELIMITER_END);
    }
    return from + 1;
  }

  private void parseText(byte next) {
    if (next != delimiter[matchedBytes]) {
      matchedBytes = next == '\r' ? 1 : 0;
    } else if (++matchedBytes == delimiter.length) {
      if (partName != null) {
        var value = decodeUtf8(text.substring(0, text.length() - delimiter.length));
        fields.merge(partName, value, (first, second) -> first + "," + second);
      }
      enter(State.DELIMITER_END);
    }
  }

  private void parseDelimiterEnd() {
    if (text.length() < 2) {
      return;
    }
    partName = null;
    switch (text.toString()) {
      case "--" -> enter(State.IGNORED);
      case "\r\n" -> enter(form == null ? State.HEADERS : State.IGNORED);
      default -> throw malformed();
    }
  }

  private void parseHeader(byte next) {
    if (next != '\n') {
      return;
    }
    var line = decodeUtf8(text.toString()).strip();
    text.setLength(0);
    if (line.toLowerCase(Locale.ROOT).startsWith("content-disposition:")) {
      var parameters = parseParameters(line);
      var name = parameters.get("name");
      partName = name == null ? null : name.toLowerCase(Locale.ROOT);
      partFileName = parameters.getOrDefault("filename", "");
    } else if (line.isEmpty()) {
      beginPart();
    }
  }

  private void beginPart() {
    if (partName == null) {
      throw malformed();
    }
    if (partName.equals("file")) {
      form = UploadForm.of(fields, partFileName);
      enter(State.FILE);
    } else {
      enter(State.TEXT);
    }
  }

  private void enter(State next) {
    state = next;
    matchedBytes = 0;
    text.setLength(0);
  }

  /// Returns the `name=value` pairs after the first semicolon of a header. A backslash is not an
  /// escape, because browsers percent-encode quotes and send Windows paths unchanged.
  private static Map<String, String> parseParameters(String header) {
    var parameters = new HashMap<String, String>();
    var token = new StringBuilder();
    String name = null;
    boolean quoted = false;
    for (int i = header.indexOf(';') + 1; i <= header.length(); i++) {
      char c = i < header.length() ? header.charAt(i) : ';';
      if (c == '"') {
        quoted = !quoted;
      } else if (!quoted && c == '=' && name == null) {
        name = token.toString().toLowerCase(Locale.ROOT);
        token.setLength(0);
      } else if (!quoted && c == ';') {
        if (name != null) {
          parameters.putIfAbsent(name, token.toString());
        }
        name = null;
        token.setLength(0);
      } else if (quoted || c > ' ') {
        token.append(c);
      }
    }
    return parameters;
  }

  private static String decodeUtf8(String bytes) {
    try {
      return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes.getBytes(ISO_8859_1))).toString();
    } catch (CharacterCodingException _) {
      throw S3GatewayException.of(S3ErrorCode.MALFORMED_POST_REQUEST, "The form is not UTF-8.");
    }
  }

  private static S3GatewayException malformed() {
    return S3GatewayException.of(S3ErrorCode.MALFORMED_POST_REQUEST);
  }
}
