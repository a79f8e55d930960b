package io.kintsugi.metadata.backup;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.common.units.SizeFormat;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Puts differences between the store and a backup into short texts.
final class DifferenceText {
  private static final int MAX_CHARS = 240;
  private static final Set<String> SECRET_FIELDS = Set.of("secrets", "wrapped");

  private DifferenceText() {}

  /// Returns a text such as `5 now, 3 in the backup`.
  static String ofValues(@Nullable Object saved, @Nullable Object current) {
    var savedText = abbreviate(Objects.toString(saved, "none"));
    var currentText = abbreviate(Objects.toString(current, "none"));
    return savedText.equals(currentText)
        ? "changed"
        : "%s now, %s in the backup".formatted(currentText, savedText);
  }

  /// Describes the members that differ, also those of nested objects.
  static String ofFields(JsonObject saved, JsonObject current) {
    var names = new TreeSet<>(saved.fieldNames());
    names.addAll(current.fieldNames());
    var parts = new ArrayList<String>();
    for (var name : names) {
      var before = saved.getValue(name);
      var now = current.getValue(name);
      if (Objects.equals(before, now)) {
        continue;
      }
      if (SECRET_FIELDS.contains(name)) {
        parts.add("the secrets differ");
      } else if (before instanceof JsonObject inner && now instanceof JsonObject innerNow) {
        parts.add(ofFields(inner, innerNow));
      } else {
        var label = name.replaceFirst("_?[Mm]illis$", "").replaceAll("([A-Z])", "_$1");
        parts.add(
            label.toLowerCase(Locale.ROOT)
                + ": "
                + ofValues(format(name, before), format(name, now)));
      }
    }
    return String.join("; ", parts);
  }

  private static @Nullable Object format(String field, @Nullable Object value) {
    var name = field.toLowerCase(Locale.ROOT);
    return switch (value) {
      case Number number when name.endsWith("millis") ->
          DurationFormat.formatExact(number.longValue());
      case Number number when name.endsWith("bytes") -> SizeFormat.format(number.longValue());
      case JsonArray items ->
          items.stream()
              .map(item -> item instanceof JsonObject rule ? rule.getValue("id", rule) : item)
              .toList();
      case null, default -> value;
    };
  }

  static String abbreviate(String text) {
    if (text.codePointCount(0, text.length()) <= MAX_CHARS) {
      return text;
    }
    return text.substring(0, text.offsetByCodePoints(0, MAX_CHARS)) + "...";
  }
}
