package io.kintsugi.core.diagnostics;

import io.kintsugi.core.Pure;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.helpers.MessageFormatter;

/// Finds the `key={}` and `key="{}"` pairs of a log message.
///
/// Names come from the message template and values from the arguments. The formatted text is never
/// parsed, so a value needs no quoting and cannot introduce a field.
@Pure
final class LogFieldExtractor {
  /// Matches every placeholder, with its key if it has one.
  private static final Pattern PLACEHOLDER =
      Pattern.compile("(?:\\b([a-z][A-Za-z0-9]*)=\"?)?(?<!\\\\)\\{}");

  private LogFieldExtractor() {}

  /// Returns the values by key. All are text or null, so that a field never changes its type.
  static Map<String, @Nullable String> extract(String template, @Nullable Object[] arguments) {
    var fields = new LinkedHashMap<String, @Nullable String>();
    var placeholder = PLACEHOLDER.matcher(template);
    for (int i = 0; i < arguments.length && placeholder.find(); i++) {
      var key = placeholder.group(1);
      if (key != null) {
        fields.put(key, format(arguments[i]));
      }
    }
    return fields;
  }

  /// Formats a value as the message does, which covers arrays and a failing `toString`.
  private static @Nullable String format(@Nullable Object value) {
    return value == null ? null : MessageFormatter.basicArrayFormat("{}", new Object[] {value});
  }
}
