package io.kintsugi.web;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.MultiMap;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Reads and validates query parameters, collecting all errors. Like [JsonFieldReader], it rejects
/// parameters that are never accessed.
public final class QueryParameterReader {
  private final MultiMap parameters;
  private final ValidationErrors errors = new ValidationErrors();
  private final Set<String> knownNames = new LinkedHashSet<>();

  private QueryParameterReader(MultiMap parameters) {
    this.parameters = parameters;
  }

  public static <T extends @Nullable Object> T read(
      MultiMap parameters, Function<QueryParameterReader, T> reader) throws KintsugiException {
    var query = new QueryParameterReader(parameters);
    var result = reader.apply(query);
    for (var name : parameters.names()) {
      if (!query.knownNames.contains(name)) {
        query.errors.add(
            name,
            query.knownNames.isEmpty()
                ? "is unknown; no parameters are allowed"
                : "is unknown; allowed parameters: " + String.join(", ", query.knownNames));
      }
    }
    if (query.errors.isEmpty()) {
      return result;
    }
    throw query.errors.toQueryFailure();
  }

  public static void requireEmpty(MultiMap parameters) throws KintsugiException {
    read(parameters, _ -> true);
  }

  public @Nullable String text(String name) {
    knownNames.add(name);
    var values = parameters.getAll(name);
    if (values.size() > 1) {
      errors.add(name, "is given " + values.size() + " times");
    }
    return values.isEmpty() || values.getFirst().isEmpty() ? null : values.getFirst();
  }

  public @Nullable String choice(String name, List<String> allowed) {
    var text = text(name);
    if (text == null) {
      return null;
    }
    for (var option : allowed) {
      if (option.toLowerCase(Locale.ROOT).equals(text.toLowerCase(Locale.ROOT))) {
        return option;
      }
    }
    errors.add(name, "must be one of " + String.join(", ", allowed) + ", not '" + text + "'");
    return null;
  }

  public <E extends Enum<E> & LabeledEnum> @Nullable E choice(String name, Class<E> type) {
    var label = choice(name, LabeledEnum.labels(type));
    return label == null ? null : LabeledEnum.parse(type, label);
  }

  public long longValue(String name, long min, long max, long defaultValue) {
    var text = text(name);
    if (text == null) {
      return defaultValue;
    }
    try {
      long value = Long.parseLong(text);
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException _) {
      // Reported below, like an out-of-range value.
    }
    errors.add(name, "must be a whole number from %d to %d, not '%s'".formatted(min, max, text));
    return defaultValue;
  }

  public long durationMillis(String name, long defaultValue) {
    var text = text(name);
    if (text == null) {
      return defaultValue;
    }
    var millis = DurationFormat.parseMillis(text);
    if (millis.isEmpty() || millis.getAsLong() == 0) {
      errors.add(name, DurationFormat.HINT + ", not '" + text + "'");
      return defaultValue;
    }
    return millis.getAsLong();
  }

  /// Reads a comma-separated list.
  public List<String> list(String name) {
    var text = text(name);
    return text == null
        ? List.of()
        : Arrays.stream(text.split(",", -1)).map(String::strip).filter(s -> !s.isEmpty()).toList();
  }
}
