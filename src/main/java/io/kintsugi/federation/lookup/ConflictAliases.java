package io.kintsugi.federation.lookup;

import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/// Builds and parses the `<key> (from <origin>)` aliases under which conflicting replicas are
/// listed. If a real file already has that name, the suffix is repeated until the alias is unique.
@Pure
public final class ConflictAliases {
  private static final String FROM = " (from ";
  private static final String END = ")";

  private static final int STEMS_MAX = 8;

  private ConflictAliases() {}

  /// @param taken tests whether a file or another alias already uses a key
  static String of(String key, String originId, Predicate<String> taken) {
    var alias = key;
    do {
      alias += FROM + originId + END;
    } while (taken.test(alias));
    return alias;
  }

  /// Returns the keys that `alias` could have been derived from, longest first.
  public static List<String> stems(String alias) {
    var stems = new ArrayList<String>();
    var rest = alias;
    while (rest.endsWith(END) && stems.size() < STEMS_MAX) {
      int at = rest.lastIndexOf(FROM);
      if (at <= 0) {
        break;
      }
      rest = rest.substring(0, at);
      stems.add(rest);
    }
    return stems;
  }

  /// Returns the keys up to a listing position whose aliases may sort after it. The alias suffix
  /// starts with a space, so only prefixes followed by a space or a lower character qualify.
  static List<String> before(String place) {
    var keys = new ArrayList<String>();
    keys.add(place);
    for (int i = place.length() - 1; i > 0 && keys.size() < STEMS_MAX; i--) {
      if (place.charAt(i) <= ' ') {
        keys.add(place.substring(0, i));
      }
    }
    return keys;
  }
}
