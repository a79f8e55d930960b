package io.kintsugi.common.key;

import io.kintsugi.core.Pure;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/// Compares keys and computes range bounds in UTF-8 byte order, which equals code point order.
/// `String.compareTo` differs for surrogates versus characters from U+E000.
@Pure
public final class Utf8Order {
  public static final Comparator<String> COMPARATOR = Utf8Order::compare;

  private static final int FIRST_SURROGATE = 0xD800;
  private static final int FIRST_AFTER_SURROGATES = 0xE000;

  private Utf8Order() {}

  public static int compare(String a, String b) {
    int length = Math.min(a.length(), b.length());
    for (int i = 0; i < length; i++) {
      char x = a.charAt(i);
      char y = b.charAt(i);
      if (x != y) {
        boolean astralX = Character.isSurrogate(x);
        boolean astralY = Character.isSurrogate(y);
        return astralX == astralY ? Character.compare(x, y) : Boolean.compare(astralX, astralY);
      }
    }
    return Integer.compare(a.length(), b.length());
  }

  public static boolean isBefore(String a, String b) {
    return compare(a, b) < 0;
  }

  /// Returns the smallest string greater than all strings with this prefix, or null if there is
  /// none.
  public static @Nullable String prefixUpperBound(String prefix) {
    int end = prefix.length();
    while (end > 0) {
      int last = prefix.codePointBefore(end);
      end -= Character.charCount(last);
      if (last < Character.MAX_CODE_POINT) {
        int next = last + 1 == FIRST_SURROGATE ? FIRST_AFTER_SURROGATES : last + 1;
        return prefix.substring(0, end) + Character.toString(next);
      }
    }
    return null;
  }

  /// Returns the smallest key greater than `key`, given that keys contain no NUL.
  public static String successor(String key) {
    return key + '\u0001';
  }
}
