package io.kintsugi.common.key;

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

  private static final int MAX_CANDIDATES = 8;

  private ConflictAliases() {}

  /// Returns the alias of the replica on an origin.
  ///
  /// @param taken tests whether a file or another alias already uses a key
  public static String aliasFor(String key, String originId, Predicate<String> taken) {
    var alias = key;
    do {
      alias += FROM + originId + END;
    } while (taken.test(alias));
    return alias;
  }

  /// Returns the keys that `alias` could have been derived from, longest first.
  public static List<String> possibleOriginalKeys(String alias) {
    var keys = new ArrayList<String>();
    var rest = alias;
    while (rest.endsWith(END) && keys.size() < MAX_CANDIDATES) {
      int index = rest.lastIndexOf(FROM);
      if (index <= 0) {
        break;
      }
      rest = rest.substring(0, index);
      keys.add(rest);
    }
    return keys;
  }

  /// Returns the keys up to a listing position whose aliases may sort after it. The alias suffix
  /// starts with a space, so only prefixes followed by a space or a lower character qualify.
  public static List<String> keysWithAliasesAfter(String position) {
    var keys = new ArrayList<String>();
    keys.add(position);
    for (int i = position.length() - 1; i > 0 && keys.size() < MAX_CANDIDATES; i--) {
      if (position.charAt(i) <= ' ') {
        keys.add(position.substring(0, i));
      }
    }
    return keys;
  }
}
