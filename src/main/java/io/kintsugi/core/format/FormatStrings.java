package io.kintsugi.core.format;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Comparator;
import java.util.regex.Pattern;

/// Validates the strings that appear in the storage format.
final class FormatStrings {
  /// Orders by UTF-8 bytes. `String.compareTo` gives a different order above U+FFFF.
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
    // Branch-free, because the digits of a digest defeat branch prediction.
    int invalidBits = 0;
    for (int i = 0; i < chars; i++) {
      int c = text.charAt(i);
      invalidBits |= ((c - '0') | ('9' - c)) & ((c - 'a') | ('f' - c));
    }
    return invalidBits >= 0;
  }

  /// Returns whether the text is a valid version id or upload id.
  static boolean isId(String text) {
    return ID.matcher(text).matches();
  }

  /// Returns whether the text has no unpaired surrogate and so can be encoded as UTF-8.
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

  static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }
}
