package io.kintsugi.tool.extract;

import io.kintsugi.core.Pure;
import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.function.ToIntBiFunction;
import org.jspecify.annotations.Nullable;

/// Maps objects to relative paths that cannot leave the target directory or collide.
///
/// A byte that is unsafe in a name becomes `%XX`. What escaping cannot express is a suffix that
/// starts with `%~`. A `%` is escaped only where it could be taken for one of the two. To recover
/// the key, remove each `%~more/` and then every suffix, and decode `%XX`.
@Pure
final class TargetPathMapper {
  private static final String SUFFIX = "%~";
  private static final int MAX_NAME_BYTES = 255;

  /// Leaves room for the longest combination of suffixes.
  private static final int SPLIT_BYTES = 200;

  private static final String NOT_PORTABLE = "\\:*?\"<>|";

  private final boolean caseInsensitive;
  private final ToIntBiFunction<String, String> spellings;

  /// Creates a mapper for one run.
  ///
  /// @param caseInsensitive also selects the stricter rules for names that such file systems have
  /// @param spellings takes a folded path and a name, and numbers that path's names from 0
  TargetPathMapper(boolean caseInsensitive, ToIntBiFunction<String, String> spellings) {
    this.spellings = spellings;
    this.caseInsensitive = caseInsensitive;
  }

  /// Returns the names of the directories and the file.
  ///
  /// @param noncurrentId null for the current version
  /// @param isAlsoDirectory whether other keys start with this one and a slash
  List<String> map(
      String bucket, String key, @Nullable String noncurrentId, boolean isAlsoDirectory) {
    var names = new ArrayList<String>();
    var bucketName = escape(bucket);
    // Names with a leading dot are reserved for the extraction's own files.
    addName(names, bucketName.startsWith(".") ? "%2E" + bucketName.substring(1) : bucketName, "");
    var segments = key.split("/", -1);
    for (int i = 0; i < segments.length - 1; i++) {
      addName(names, escape(segments[i]), "");
    }
    var suffix =
        noncurrentId != null ? SUFFIX + "v" + noncurrentId : isAlsoDirectory ? SUFFIX + "file" : "";
    addName(names, escape(segments[segments.length - 1]), suffix);
    return names;
  }

  private void addName(List<String> names, String escaped, String suffix) {
    var rest = escaped;
    var end = escaped.isEmpty() && suffix.isEmpty() ? SUFFIX : suffix;
    int limit = caseInsensitive || !end.isEmpty() ? SPLIT_BYTES : MAX_NAME_BYTES;
    while (rest.getBytes(StandardCharsets.UTF_8).length > limit) {
      int cut = splitPosition(rest);
      names.add(disambiguate(names, rest.substring(0, cut), SUFFIX + "more"));
      // The remainder could otherwise be "." or "..".
      rest = rest.charAt(cut) == '.' ? "%2E" + rest.substring(cut + 1) : rest.substring(cut);
    }
    names.add(disambiguate(names, rest, end));
  }

  /// Splits between characters, and not within an escape.
  private static int splitPosition(String name) {
    int position = 0;
    int bytes = 0;
    while (true) {
      int next =
          name.offsetByCodePoints(
              position, name.charAt(position) == '%' && isEscape(name, position) ? 3 : 1);
      bytes += name.substring(position, next).getBytes(StandardCharsets.UTF_8).length;
      if (bytes > SPLIT_BYTES) {
        return position;
      }
      position = next;
    }
  }

  private String disambiguate(List<String> parents, String text, String suffix) {
    var name = text + suffix;
    if (!caseInsensitive) {
      return name;
    }
    var folded =
        Normalizer.normalize(String.join("/", parents) + "/" + name, Normalizer.Form.NFD)
            .toUpperCase(Locale.ROOT)
            .toLowerCase(Locale.ROOT);
    int number = spellings.applyAsInt(folded, name);
    return number == 0 ? name : text + SUFFIX + (number + 1) + suffix;
  }

  private String escape(String segment) {
    var name = new StringBuilder();
    for (int i = 0; i < segment.length(); i++) {
      char c = segment.charAt(i);
      if (isUnsafe(segment, i)) {
        for (byte b : String.valueOf(c).getBytes(StandardCharsets.UTF_8)) {
          name.append('%').append(HexFormat.of().withUpperCase().toHexDigits(b));
        }
      } else {
        name.append(c);
      }
    }
    return name.toString();
  }

  private boolean isUnsafe(String segment, int position) {
    char c = segment.charAt(position);
    boolean last = position == segment.length() - 1;
    if (caseInsensitive && (NOT_PORTABLE.indexOf(c) >= 0 || (last && (c == '.' || c == ' ')))) {
      return true;
    }
    return switch (c) {
      case '/' -> true;
      case '.' -> segment.equals(".") || segment.equals("..");
      case '%' -> segment.startsWith(SUFFIX, position) || isEscape(segment, position);
      default -> Character.isISOControl(c);
    };
  }

  private static boolean isEscape(String text, int percent) {
    return percent + 2 < text.length()
        && HexFormat.isHexDigit(text.charAt(percent + 1))
        && HexFormat.isHexDigit(text.charAt(percent + 2));
  }
}
