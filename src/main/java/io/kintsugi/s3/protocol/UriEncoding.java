package io.kintsugi.s3.protocol;

import io.kintsugi.core.Pure;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/// Percent-encodes and decodes URI components as SigV4 requires.
@Pure
public final class UriEncoding {
  private static final HexFormat HEX = HexFormat.of().withUpperCase();

  private UriEncoding() {}

  /// Encodes everything except letters, digits, `-._~` and optionally `/`.
  public static String encode(String text, boolean keepSlash) {
    var bytes = text.getBytes(StandardCharsets.UTF_8);
    var out = new StringBuilder(bytes.length + 16);
    for (byte b : bytes) {
      char c = (char) (b & 0xff);
      if (isUnreserved(c) || (keepSlash && c == '/')) {
        out.append(c);
      } else {
        out.append('%').append(HEX.toHighHexDigit(b)).append(HEX.toLowHexDigit(b));
      }
    }
    return out.toString();
  }

  private static boolean isUnreserved(char c) {
    return (c >= 'a' && c <= 'z')
        || (c >= 'A' && c <= 'Z')
        || (c >= '0' && c <= '9')
        || c == '-'
        || c == '.'
        || c == '_'
        || c == '~';
  }

  /// Decodes percent escapes, which must form valid UTF-8.
  static String decode(String encoded, boolean plusIsSpace) {
    if (encoded.indexOf('%') < 0 && encoded.indexOf('+') < 0 && isAscii(encoded)) {
      return encoded;
    }
    var bytes = ByteBuffer.allocate(encoded.length());
    int i = 0;
    while (i < encoded.length()) {
      char c = encoded.charAt(i);
      if (c == '%') {
        bytes.put((byte) hexByte(encoded, i + 1));
        i += 3;
      } else {
        bytes.put((byte) (c == '+' && plusIsSpace ? ' ' : latin1(c)));
        i++;
      }
    }
    return utf8(bytes.flip());
  }

  private static boolean isAscii(String text) {
    return text.chars().allMatch(c -> c < 0x80);
  }

  private static int latin1(char c) {
    if (c > 0xff) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_URI);
    }
    return c;
  }

  private static int hexByte(String text, int position) {
    if (position + 2 > text.length()
        || !HexFormat.isHexDigit(text.charAt(position))
        || !HexFormat.isHexDigit(text.charAt(position + 1))) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_URI);
    }
    return HexFormat.fromHexDigits(text, position, position + 2);
  }

  private static String utf8(ByteBuffer bytes) {
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException e) {
      throw new S3GatewayException(
          S3ErrorCode.INVALID_URI, "The specified URI is not UTF-8.", java.util.Map.of());
    }
  }
}
