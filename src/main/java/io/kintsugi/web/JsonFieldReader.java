package io.kintsugi.web;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.KintsugiException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Reads and validates the fields of a JSON request body, collecting all errors.
///
/// Accessors return null for a field that is absent, `null` or invalid. Fields that are never
/// accessed are rejected as unknown.
public final class JsonFieldReader {
  private static final int MAX_STRING_LENGTH = 2_048;
  private static final int MAX_ARRAY_LENGTH = 10_000;

  private final ObjectNode node;
  private final String path;
  private final ValidationErrors errors;
  private final Set<String> knownFields = new LinkedHashSet<>();
  private final List<JsonFieldReader> children = new ArrayList<>();
  private boolean allowUnknown;

  private JsonFieldReader(ObjectNode node, String path, ValidationErrors errors) {
    this.node = node;
    this.path = path;
    this.errors = errors;
  }

  /// Applies `reader` to the object, then throws if any field was invalid or unknown.
  public static <T extends @Nullable Object> T read(
      ObjectNode node, Function<JsonFieldReader, T> reader) throws KintsugiException {
    var errors = new ValidationErrors();
    var fields = new JsonFieldReader(node, "", errors);
    var result = reader.apply(fields);
    fields.rejectUnknownFields();
    if (errors.isEmpty()) {
      return result;
    }
    throw errors.toBodyFailure();
  }

  private void rejectUnknownFields() {
    children.forEach(JsonFieldReader::rejectUnknownFields);
    if (allowUnknown) {
      return;
    }
    node.fieldNames()
        .forEachRemaining(name -> {
          if (!knownFields.contains(name)) {
            errors.add(
                path + name,
                knownFields.isEmpty()
                    ? "is unknown; no fields are allowed"
                    : "is unknown; allowed fields: " + String.join(", ", knownFields));
          }
        });
  }

  public void allowUnknownFields() {
    allowUnknown = true;
  }

  public void reject(String name, String message) {
    errors.add(path + name, message);
  }

  private @Nullable JsonNode value(String name) {
    knownFields.add(name);
    var value = node.get(name);
    return value == null || value.isNull() ? null : value;
  }

  private void rejectType(String name, String expected, JsonNode value) {
    reject(name, "must be " + expected + ", not " + describe(value));
  }

  public boolean has(String name) {
    return value(name) != null;
  }

  public @Nullable String text(String name) {
    var value = value(name);
    if (value == null) {
      return null;
    }
    if (!value.isTextual()) {
      rejectType(name, "text", value);
      return null;
    }
    var text = value.textValue();
    if (text.length() > MAX_STRING_LENGTH) {
      reject(name, "must not be longer than " + MAX_STRING_LENGTH + " characters");
      return null;
    }
    return text;
  }

  /// Reads a string, number or boolean as a string.
  public @Nullable String scalar(String name) {
    var value = value(name);
    return value == null || !(value.isNumber() || value.isBoolean()) ? text(name) : value.asText();
  }

  /// Records an error and returns an empty string if the field is missing or empty.
  public String requiredText(String name) {
    boolean present = has(name);
    var text = text(name);
    if (!present || (text != null && text.isEmpty())) {
      reject(name, present ? "must not be empty" : "is missing");
    }
    return text == null ? "" : text;
  }

  /// Matches case-insensitively and returns the spelling used in `allowed`.
  public @Nullable String choice(String name, List<String> allowed) {
    var text = text(name);
    return text == null ? null : choice(name, allowed, text);
  }

  public <E extends Enum<E> & LabeledEnum> @Nullable E choice(String name, Class<E> type) {
    var label = choice(name, LabeledEnum.labels(type));
    return label == null ? null : LabeledEnum.parse(type, label);
  }

  private @Nullable String choice(String name, List<String> allowed, String text) {
    for (var option : allowed) {
      if (option.toLowerCase(Locale.ROOT).equals(text.toLowerCase(Locale.ROOT))) {
        return option;
      }
    }
    reject(name, "must be one of " + String.join(", ", allowed) + ", not '" + text + "'");
    return null;
  }

  public @Nullable Long longValue(String name, long min, long max) {
    var value = value(name);
    if (value == null) {
      return null;
    }
    if (!value.isIntegralNumber()) {
      rejectType(name, "a whole number", value);
      return null;
    }
    if (!value.canConvertToLong() || value.longValue() < min || value.longValue() > max) {
      reject(name, "must be from %d to %d, not %s".formatted(min, max, value.asText()));
      return null;
    }
    return value.longValue();
  }

  /// Reads a number of bytes, or a size with a unit such as `500GB`.
  public @Nullable Long sizeBytes(String name, long min) {
    var value = value(name);
    if (value == null || value.isIntegralNumber()) {
      return longValue(name, min, Long.MAX_VALUE);
    }
    var bytes = SizeFormat.parseBytes(value.asText());
    if (bytes.isEmpty() || bytes.getAsLong() < min) {
      reject(name, SizeFormat.HINT + ", not " + describe(value));
      return null;
    }
    return bytes.getAsLong();
  }

  public @Nullable Integer intValue(String name, int min, int max) {
    var value = longValue(name, min, max);
    return value == null ? null : Math.toIntExact(value);
  }

  public @Nullable Double number(String name, double min, double max) {
    var value = value(name);
    if (value == null) {
      return null;
    }
    if (!value.isNumber()) {
      rejectType(name, "a number", value);
      return null;
    }
    double number = value.doubleValue();
    if (!(number >= min && number <= max)) {
      reject(name, "must be from %s to %s, not %s".formatted(min, max, value.asText()));
      return null;
    }
    return number;
  }

  public @Nullable Boolean flag(String name) {
    var value = value(name);
    if (value == null) {
      return null;
    }
    if (!value.isBoolean()) {
      rejectType(name, "true or false", value);
      return null;
    }
    return value.booleanValue();
  }

  public @Nullable Long durationMillis(String name) {
    var value = value(name);
    if (value == null) {
      return null;
    }
    var millis = value.isTextual() ? DurationFormat.parseMillis(value.textValue()) : null;
    if (millis == null || millis.isEmpty()) {
      reject(name, DurationFormat.HINT + ", not " + value);
      return null;
    }
    return millis.getAsLong();
  }

  /// Reads a duration, or `keyword` as an alias for `keywordMillis`.
  public @Nullable Long durationMillis(String name, String keyword, long keywordMillis) {
    var value = value(name);
    return value != null && value.isTextual() && value.textValue().equalsIgnoreCase(keyword)
        ? Long.valueOf(keywordMillis)
        : durationMillis(name);
  }

  public @Nullable List<String> texts(String name) {
    var value = value(name);
    if (value == null) {
      return null;
    }
    if (!value.isArray()) {
      rejectType(name, "a list of strings", value);
      return null;
    }
    if (value.size() > MAX_ARRAY_LENGTH) {
      reject(name, "must not have more than " + MAX_ARRAY_LENGTH + " entries");
      return null;
    }
    var texts = new ArrayList<String>();
    for (int i = 0; i < value.size(); i++) {
      var entry = value.get(i);
      if (entry.isTextual()) {
        texts.add(entry.textValue());
      } else {
        rejectType(name + "[" + i + "]", "text", entry);
      }
    }
    return texts;
  }

  public @Nullable JsonFieldReader object(String name) {
    var value = value(name);
    if (value == null) {
      return null;
    }
    if (!(value instanceof ObjectNode object)) {
      rejectType(name, "an object", value);
      return null;
    }
    var fields = new JsonFieldReader(object, path + name + ".", errors);
    children.add(fields);
    return fields;
  }

  /// Reads an array of objects. Returns an empty list if the field is absent.
  public List<JsonFieldReader> objects(String name) {
    var value = value(name);
    var objects = new ArrayList<JsonFieldReader>();
    if (value == null) {
      return objects;
    }
    if (!value.isArray() || value.size() > MAX_ARRAY_LENGTH) {
      rejectType(name, "a list of at most " + MAX_ARRAY_LENGTH + " objects", value);
      return objects;
    }
    for (int i = 0; i < value.size(); i++) {
      var element = name + "[" + i + "]";
      if (value.get(i) instanceof ObjectNode object) {
        var fields = new JsonFieldReader(object, path + element + ".", errors);
        children.add(fields);
        objects.add(fields);
      } else {
        rejectType(element, "an object", value.get(i));
      }
    }
    return objects;
  }

  /// Reads every field of this object as one of the allowed values.
  public Map<String, String> choices(List<String> allowed) {
    var all = new TreeMap<String, String>();
    var names = new ArrayList<String>();
    node.fieldNames().forEachRemaining(names::add);
    for (var name : names) {
      var option = choice(name, allowed);
      if (option != null) {
        all.put(name, option);
      }
    }
    return all;
  }

  static String describe(JsonNode value) {
    return switch (value.getNodeType()) {
      case STRING -> "the text '" + abbreviate(value.textValue()) + "'";
      case NUMBER -> value.asText();
      case BOOLEAN -> value.asText();
      case ARRAY -> "a list";
      case OBJECT, POJO -> "an object";
      case NULL -> "null";
      case BINARY, MISSING -> "nothing";
    };
  }

  private static String abbreviate(String text) {
    return text.length() <= 64 ? text : text.substring(0, 61) + "...";
  }
}
