package io.kintsugi.driver;

import java.util.Comparator;

/// Orders names by their UTF-8 bytes, as all listings do. This differs from `String.compareTo` when
/// a character above U+FFFF is compared with one from U+E000 to U+FFFF.
public final class Utf8NameOrder {
  public static final Comparator<String> INSTANCE = Utf8NameOrder::compare;

  private Utf8NameOrder() {}

  private static int compare(String a, String b) {
    int length = Math.min(a.length(), b.length());
    for (int i = 0; i < length; i++) {
      char x = a.charAt(i);
      char y = b.charAt(i);
      if (x != y) {
        boolean surrogate = Character.isSurrogate(x);
        return surrogate == Character.isSurrogate(y) ? Character.compare(x, y) : surrogate ? 1 : -1;
      }
    }
    return Integer.compare(a.length(), b.length());
  }
}
