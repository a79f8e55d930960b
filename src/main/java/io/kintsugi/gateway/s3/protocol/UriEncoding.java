package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Map;

/// Decodes percent-encoded URI components, rejecting malformed input with `InvalidURI`.
@Pure
public final class UriEncoding {

  private UriEncoding() {}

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

  static boolean isAscii(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (text.charAt(i) >= 0x80) {
        return false;
      }
    }
    return true;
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
          S3ErrorCode.INVALID_URI, "The specified URI is not UTF-8.", Map.of());
    }
  }
}
