package io.kintsugi.gateway.rest.json;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.ValidationErrors;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.math.BigDecimal;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Converts the fields of a request to Java types, after schema validation.
///
/// Accessors return null for a field that is absent or was rejected. The reader adds the errors
/// that a schema cannot express: values that overflow their Java type, and rules that span several
/// fields.
public final class JsonFieldReader {
  /// About 6,000 years, which PostgreSQL can store in either direction.
  private static final long MAX_EPOCH_SECOND = 200_000_000_000L;

  private final JsonObject json;
  private final String path;
  private final ValidationErrors errors;

  public JsonFieldReader(JsonObject json, ValidationErrors errors) {
    this(json, "", errors);
  }

  private JsonFieldReader(JsonObject json, String path, ValidationErrors errors) {
    this.json = json;
    this.path = path;
    this.errors = errors;
  }

  /// Applies `reader` to a request body, then throws if a field was rejected.
  public static <T extends @Nullable Object> T read(
      JsonObject body, Function<JsonFieldReader, T> reader) throws KintsugiException {
    var errors = new ValidationErrors();
    var result = reader.apply(new JsonFieldReader(body, "", errors));
    errors.throwIfAny();
    return result;
  }

  /// Applies `reader` to query parameters, then throws if one was rejected.
  public static <T extends @Nullable Object> T readQuery(
      JsonObject query, Function<JsonFieldReader, T> reader) throws KintsugiException {
    var errors = new ValidationErrors();
    var result = reader.apply(new JsonFieldReader(query, "", errors));
    if (!errors.isEmpty()) {
      throw errors.toFailure(true);
    }
    return result;
  }

  public void reject(String name, String message) {
    errors.add(path + name, message);
  }

  /// Returns whether the field is the given word, in any case.
  public boolean isKeyword(String name, String keyword) {
    return json.getValue(name) instanceof String text && text.equalsIgnoreCase(keyword);
  }

  /// Returns whether the field is present, even if it is invalid.
  public boolean has(String name) {
    return json.getValue(name) != null;
  }

  public boolean isRejected(String name) {
    return !errors.isEmpty() && errors.containsAnyPartOf(path + name);
  }

  /// Reads a string, number or boolean as a string.
  public @Nullable String text(String name) {
    return isRejected(name) ? null : json.getString(name);
  }

  /// Reads a field that is required or has a default.
  public String requiredText(String name) {
    return required(name, text(name), "");
  }

  public int requiredInt(String name) {
    return required(name, intValue(name), 0);
  }

  public long requiredLong(String name) {
    return required(name, longValue(name), 0L);
  }

  private <T> T required(String name, @Nullable T value, T placeholder) {
    if (!has(name)) {
      reject(name, "is missing");
    }
    return Objects.requireNonNullElse(value, placeholder);
  }

  public <E extends Enum<E> & LabeledEnum> @Nullable E choice(String name, Class<E> type) {
    var label = text(name);
    return label == null ? null : LabeledEnum.parse(type, label);
  }

  public <E extends Enum<E> & LabeledEnum> E choiceOr(String name, E fallback) {
    var label = text(name);
    return label == null ? fallback : LabeledEnum.parse(fallback.getDeclaringClass(), label);
  }

  public @Nullable Long longValue(String name) {
    return wholeNumber(name, BigDecimal::longValueExact);
  }

  public @Nullable Integer intValue(String name) {
    return wholeNumber(name, BigDecimal::intValueExact);
  }

  private <T> @Nullable T wholeNumber(String name, Function<BigDecimal, T> narrow) {
    // A pattern such as ^auto$ also admits its keyword followed by a line break.
    if (!isRejected(name) && json.getValue(name) instanceof String text) {
      reject(name, "must be a number, not " + JsonBodyParser.quote(text));
      return null;
    }
    var number = isRejected(name) ? null : json.getNumber(name);
    try {
      return number == null ? null : narrow.apply(new BigDecimal(number.toString()));
    } catch (ArithmeticException _) {
      reject(name, "is out of range");
      return null;
    }
  }

  public @Nullable Double number(String name) {
    var number = isRejected(name) ? null : json.getDouble(name);
    if (number != null && number.isInfinite()) {
      reject(name, "is out of range");
      return null;
    }
    return number;
  }

  public @Nullable Boolean flag(String name) {
    return isRejected(name) ? null : json.getBoolean(name);
  }

  public boolean isSet(String name) {
    return Boolean.TRUE.equals(flag(name));
  }

  public String textOrEmpty(String name) {
    return Objects.requireNonNullElse(text(name), "");
  }

  public List<String> textsOrEmpty(String name) {
    return Objects.requireNonNullElse(texts(name), List.of());
  }

  /// Reads a number of bytes, or a size with a unit such as `500GB`.
  public @Nullable Long sizeBytes(String name) {
    if (!(json.getValue(name) instanceof String text)) {
      return longValue(name);
    }
    var bytes = SizeFormat.parseBytes(text);
    if (bytes.isEmpty()) {
      reject(name, SizeFormat.HINT + ", not " + JsonBodyParser.describe(text));
      return null;
    }
    return bytes.getAsLong();
  }

  public @Nullable Long durationMillis(String name) {
    var text = text(name);
    if (text == null) {
      return null;
    }
    var millis = DurationFormat.parseMillis(text);
    if (millis.isEmpty()) {
      reject(name, DurationFormat.HINT + ", not " + JsonBodyParser.quote(text));
      return null;
    }
    return millis.getAsLong();
  }

  /// Reads a duration, or `keyword` as an alias for `keywordMillis`.
  public @Nullable Long durationMillis(String name, String keyword, long keywordMillis) {
    return keyword.equalsIgnoreCase(text(name))
        ? Long.valueOf(keywordMillis)
        : durationMillis(name);
  }

  public @Nullable Instant time(String name) {
    return time(name, "");
  }

  private @Nullable Instant time(String name, String alternative) {
    var text = text(name);
    try {
      return text == null ? null : OffsetDateTime.parse(text).toInstant();
    } catch (DateTimeParseException _) {
      reject(name, "must be a time such as 2030-01-15T10:30:00Z" + alternative);
      return null;
    }
  }

  /// Reads a time, or a duration before `now`.
  public @Nullable Instant pastTime(String name, Instant now) {
    var age = DurationFormat.parseMillis(Objects.requireNonNullElse(text(name), ""));
    var time =
        age.isPresent() ? now.minusMillis(age.getAsLong()) : time(name, " or an age such as 2h");
    if (time != null && Math.abs(time.getEpochSecond()) > MAX_EPOCH_SECOND) {
      reject(name, "is out of range");
    }
    return time;
  }

  public @Nullable List<String> texts(String name) {
    var array = isRejected(name) ? null : json.getJsonArray(name);
    return array == null ? null : array.stream().map(String.class::cast).toList();
  }

  public @Nullable JsonFieldReader object(String name) {
    var object = errors.contains(path + name) ? null : json.getJsonObject(name);
    return object == null ? null : new JsonFieldReader(object, path + name + ".", errors);
  }

  /// Reads an array of objects. Returns an empty list if the field is absent.
  public List<JsonFieldReader> objects(String name) {
    var array =
        errors.contains(path + name) ? new JsonArray() : json.getJsonArray(name, new JsonArray());
    var objects = new ArrayList<JsonFieldReader>();
    for (int i = 0; i < array.size(); i++) {
      var element = path + name + "[" + i + "]";
      if (!errors.contains(element)) {
        objects.add(new JsonFieldReader(array.getJsonObject(i), element + ".", errors));
      }
    }
    return objects;
  }

  /// Reads an object whose values are strings, sorted by name.
  public @Nullable Map<String, String> textMap(String name) {
    var object = isRejected(name) ? null : json.getJsonObject(name);
    if (object == null) {
      return null;
    }
    var values = new TreeMap<String, String>();
    object.forEach(entry -> values.put(entry.getKey(), String.valueOf(entry.getValue())));
    return values;
  }
}
