package io.kintsugi.storage.driver.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;

/// Converts local file names to strings and back without loss, even if they are not valid UTF-8.
///
/// Java decodes every invalid byte, such as Latin-1 on old disks, as U+FFFD. This class maps those
/// bytes to the private-use range U+EF80 to U+EFFF instead, so the file can still be opened.
final class LocalFileNameCodec {
  private static final char REPLACEMENT_CHAR = '\uFFFD';
  private static final int FIRST_ESCAPE = 0xEF80;
  private static final int LAST_ESCAPE = 0xEFFF;

  /// The encoding that the JDK uses for file names.
  private static final String ENCODING = System.getProperty("sun.jnu.encoding", "UTF-8");

  private LocalFileNameCodec() {}

  static byte[] encode(String path) {
    return path.getBytes(Charset.forName(ENCODING, UTF_8));
  }

  /// Returns the last segment of a path as the kernel stores it.
  static byte[] encodeFileName(Path path) {
    var text = String.valueOf(path.getFileName());
    return text.indexOf(REPLACEMENT_CHAR) < 0 ? encode(text) : rawFileName(path);
  }

  /// Decodes the last segment of a path obtained from a directory listing.
  static String fileName(Path path) {
    var text = String.valueOf(path.getFileName());
    return text.indexOf(REPLACEMENT_CHAR) < 0 ? text : decode(rawFileName(path));
  }

  /// A Path exposes its raw bytes only through its URI.
  private static byte[] rawFileName(Path path) {
    var rawPath = path.toUri().getRawPath();
    int end = rawPath.endsWith("/") ? rawPath.length() - 1 : rawPath.length();
    var escaped = rawPath.substring(rawPath.lastIndexOf('/', end - 1) + 1, end);
    var bytes = ByteBuffer.allocate(escaped.length());
    for (int i = 0; i < escaped.length(); i++) {
      if (escaped.charAt(i) == '%') {
        bytes.put((byte) HexFormat.fromHexDigits(escaped, i + 1, i + 3));
        i += 2;
      } else {
        bytes.put((byte) escaped.charAt(i));
      }
    }
    return Arrays.copyOf(bytes.array(), bytes.position());
  }

  private static String decode(byte[] name) {
    var bytes = ByteBuffer.wrap(name);
    var text = CharBuffer.allocate(name.length);
    var decoder = UTF_8.newDecoder();
    for (var result = decoder.decode(bytes, text, true);
        result.isError();
        result = decoder.decode(bytes, text, true)) {
      for (int i = 0; i < result.length(); i++) {
        text.put((char) (FIRST_ESCAPE - 0x80 + (bytes.get() & 0xFF)));
      }
    }
    return text.flip().toString();
  }

  /// Resolves a name in a directory. Escaped bytes are restored, unless the literal name exists or
  /// they are valid UTF-8 and so would denote a file of another name.
  static Path resolve(Path root, String name) {
    var path = root.resolve(name);
    if (!hasEscapedByte(name) || Files.exists(path, NOFOLLOW_LINKS)) {
      return path;
    }
    var uri = new StringBuilder(root.toUri().toString());
    if (uri.charAt(uri.length() - 1) != '/') {
      uri.append('/');
    }
    var hex = HexFormat.of().withUpperCase();
    name.codePoints()
        .forEach(codePoint -> {
          if (isEscapedByte(codePoint)) {
            uri.append('%').append(hex.toHexDigits((byte) (codePoint - FIRST_ESCAPE + 0x80)));
          } else {
            for (byte value : Character.toString(codePoint).getBytes(UTF_8)) {
              uri.append('%').append(hex.toHexDigits(value));
            }
          }
        });
    var restored = Path.of(URI.create(uri.toString()));
    return fileName(restored).equals(name) ? restored : path;
  }

  private static boolean hasEscapedByte(String name) {
    for (int i = 0; i < name.length(); i++) {
      if (isEscapedByte(name.charAt(i))) {
        return true;
      }
    }
    return false;
  }

  private static boolean isEscapedByte(int codePoint) {
    return codePoint >= FIRST_ESCAPE && codePoint <= LAST_ESCAPE;
  }
}
