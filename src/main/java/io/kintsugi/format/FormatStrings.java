package io.kintsugi.format;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Comparator;
import java.util.regex.Pattern;

/// The few kinds of text that the format knows, and the one order it sorts by.
final class FormatStrings {
  /// Order by the bytes of UTF-8. `String.compareTo` differs from it above U+FFFF.
  static final Comparator<String> BYTE_ORDER =
      (left, right) ->
          Arrays.compareUnsigned(
              left.getBytes(StandardCharsets.UTF_8), right.getBytes(StandardCharsets.UTF_8));

  private static final Pattern ID = Pattern.compile("[0-9A-Za-z_-]{1,36}");

  private FormatStrings() {}

  static boolean isLowerHex(String text, int chars) {
    if (text.length() != chars) {
      return false;
    }
    // No branch for each digit: those of digests cannot be foreseen.
    int others = 0;
    for (int i = 0; i < chars; i++) {
      int c = text.charAt(i);
      others |= ((c - '0') | ('9' - c)) & ((c - 'a') | ('f' - c));
    }
    return others >= 0;
  }

  /// An id that other parts hand out: of a version, an upload.
  static boolean isId(String text) {
    return ID.matcher(text).matches();
  }

  /// Whether the text survives UTF-8 and back: it has no half of a surrogate pair.
  static boolean isUnicode(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (Character.isSurrogate(text.charAt(i))) {
        return StandardCharsets.UTF_8.newEncoder().canEncode(text);
      }
    }
    return true;
  }

  static int utf8Bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8).length;
  }

  /// Says why an argument is refused, in the one way of this package.
  static void require(boolean holds, String otherwise) {
    if (!holds) {
      throw new IllegalArgumentException(otherwise);
    }
  }
}
