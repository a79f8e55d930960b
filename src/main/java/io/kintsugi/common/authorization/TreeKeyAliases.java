package io.kintsugi.common.authorization;

import io.kintsugi.common.key.ConflictAliases;
import io.kintsugi.core.Pure;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The files that a key of a tree can reach besides the one with exactly that name. The origin's
/// file system is not known, so the aliases of all of them are assumed.
///
/// @param foldedKeys the key and those of which it may be a conflict alias, after [#fold]
/// @param unknownUnder the folded prefix below which the key can stand for any file, or null
@Pure
record TreeKeyAliases(List<String> foldedKeys, @Nullable String unknownUnder) {
  /// A short name such as `SECRET~1.TXT`, or a stream such as `secret::$DATA`.
  private static final Pattern WINDOWS_ALIAS =
      Pattern.compile(
          "([^.]{1,6}~[0-9]{1,6}|[^.]{6}~[a-z])(\\.[^.]{1,3})?|.*:\\$(data|index_allocation)");

  /// Folding and splitting a character cost about as much as comparing this many.
  private static final int STEPS_PER_CHARACTER = 8;

  /// Twice the length of a key. Normalization sorts combining marks in quadratic time.
  private static final int MAX_NORMALIZED_LENGTH = 2_048;

  static TreeKeyAliases of(String key, PolicyEvaluation evaluation) {
    var folded = new ArrayList<>(List.of(foldKey(key, evaluation)));
    ConflictAliases.possibleOriginalKeys(key)
        .forEach(original -> folded.add(foldKey(original, evaluation)));
    // Windows also separates directories with a backslash, which may be followed by `..`.
    if (key.contains("\\")) {
      return new TreeKeyAliases(folded, "");
    }
    for (var name : folded) {
      int start = 0;
      for (var segment : name.split("/", -1)) {
        if (WINDOWS_ALIAS.matcher(segment).matches()) {
          return new TreeKeyAliases(folded, name.substring(0, start));
        }
        start += segment.length() + 1;
      }
    }
    return new TreeKeyAliases(folded, null);
  }

  /// Returns the same text for all spellings that differ in case or Unicode normalization.
  static String fold(String text) {
    var folded = new StringBuilder(text.length());
    var normalized =
        text.length() > MAX_NORMALIZED_LENGTH
            ? text
            : Normalizer.normalize(text, Normalizer.Form.NFC);
    normalized
        .codePoints()
        .forEach(c -> folded.appendCodePoint(Character.toLowerCase(Character.toUpperCase(c))));
    return folded.toString();
  }

  /// Also removes the dots and spaces at the end of a name, which Windows ignores.
  private static String foldKey(String key, PolicyEvaluation evaluation) {
    long marks =
        key.codePoints().filter(c -> Character.getType(c) == Character.NON_SPACING_MARK).count();
    evaluation.spend((long) STEPS_PER_CHARACTER * key.length() + marks * marks / 2);
    var segments = fold(key).split("/", -1);
    for (int i = 0; i < segments.length; i++) {
      int end = segments[i].length();
      while (end > 0 && ". ".indexOf(segments[i].charAt(end - 1)) >= 0) {
        end--;
      }
      segments[i] = segments[i].substring(0, end);
    }
    return String.join("/", segments);
  }
}
