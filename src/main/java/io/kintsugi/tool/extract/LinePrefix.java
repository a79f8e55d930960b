package io.kintsugi.tool.extract;

import java.util.ArrayList;
import java.util.List;

/// Reads the first values of a journal line that is spelled as the journal writes it. That is
/// enough to skip most lines of a large store, whose decoding would be most of the cost of a
/// replay.
///
/// @param literals the text before, between and after the values
record LinePrefix(List<String> literals) {
  /// The sequence number, the kind and the time of a change, and the bucket if its body starts with
  /// one.
  static final LinePrefix CHANGE =
      of("{'seq':?,'kind':'?','at':'?','bodyJson':'{\\'bucket\\':\\'?\\'");

  static final LinePrefix TABLE = of("{'table':'?',");

  /// The id of a version and that of its bucket.
  static final LinePrefix VERSION =
      of("{'table':'version','rowJson':'{\\'version_id\\':\\'?\\',\\'bucket_id\\':?,");

  /// The id of a write and that of its owner.
  static final LinePrefix SEGMENT =
      of("{'table':'segment','rowJson':'{\\'write_id\\':\\'?\\',\\'owner_id\\':\\'?\\'");

  private static LinePrefix of(String template) {
    return new LinePrefix(List.of(template.replace('\'', '"').split("\\?", -1)));
  }

  /// Returns the values up to the first one that has an escape or is followed by other text.
  List<String> read(String line) {
    var values = new ArrayList<String>(literals.size());
    if (!line.startsWith(literals.getFirst())) {
      return values;
    }
    int start = literals.getFirst().length();
    for (int i = 1; i < literals.size(); i++) {
      int end = start;
      while (end < line.length() && !endsValue(line.charAt(end))) {
        end++;
      }
      if (!line.startsWith(literals.get(i), end)) {
        break;
      }
      values.add(line.substring(start, end));
      start = end + literals.get(i).length();
    }
    return values;
  }

  private static boolean endsValue(char c) {
    return c == '"' || c == '\\' || c == ',';
  }
}
