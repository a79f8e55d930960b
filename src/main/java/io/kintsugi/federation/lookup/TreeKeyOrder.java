package io.kintsugi.federation.lookup;

import io.kintsugi.core.Pure;
import java.util.Comparator;

/// Orders keys by their UTF-8 bytes.
@Pure
public final class TreeKeyOrder {
  public static final Comparator<String> INSTANCE = TreeKeyOrder::compare;

  private TreeKeyOrder() {}

  public static int compare(String a, String b) {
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

  static boolean isBefore(String a, String b) {
    return compare(a, b) < 0;
  }
}
