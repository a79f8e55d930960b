package io.kintsugi.tool.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.units.DecimalText;
import io.kintsugi.common.units.DurationFormat;
import java.math.BigDecimal;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/// Formats the values of a response for people. The unit of a number follows from the name of its
/// field or metric, such as `free_bytes` or `latency_p99_ms`.
public final class ValueFormat {
  /// Sizes whose names do not contain their unit.
  private static final Set<String> SIZES =
      Set.of("size", "size_threshold", "capacity", "used", "total_capacity", "total_used");

  /// A number with more decimals is a measurement. One with fewer may be a setting, and is exact.
  private static final int MAX_EXACT_DECIMALS = 6;

  private ValueFormat() {}

  /// Returns `-` for a value that is null, absent or empty.
  public static String format(String name, JsonNode value) {
    if (value.isNumber()) {
      return withUnit(name, value.doubleValue());
    }
    if (isLayout(value)) {
      return value.path("k").asText() + "+" + value.path("m").asText();
    }
    var text =
        switch (value.getNodeType()) {
          case ARRAY ->
              value.valueStream().map(item -> format(name, item)).collect(Collectors.joining(", "));
          case OBJECT ->
              value
                  .propertyStream()
                  .map(field -> field.getKey() + "=" + format(field.getKey(), field.getValue()))
                  .collect(Collectors.joining(","));
          default -> value.asText("").replace('\n', ' ');
        };
    return text.isEmpty() ? "-" : text;
  }

  public static String bytes(JsonNode size, String ifAbsent) {
    return size.isNumber() ? UnitFormat.bytes(size.asLong()) : ifAbsent;
  }

  /// Joins the texts of an array with commas.
  public static String join(JsonNode texts) {
    return texts.valueStream().map(JsonNode::asText).collect(Collectors.joining(", "));
  }

  /// Returns whether a bucket or an origin is in another storage class than STANDARD.
  public static boolean hasStorageClass(JsonNode row) {
    return !row.path("storage_class").asText("STANDARD").equals("STANDARD");
  }

  static boolean isLayout(JsonNode value) {
    return value.size() == 2 && value.path("k").isInt() && value.path("m").isInt();
  }

  private static String withUnit(String name, double value) {
    var words = List.of(name.split("[_.{]", -1));
    var per = name.contains("_per_second") ? "/s" : "";
    if (words.contains("bytes") || SIZES.contains(name)) {
      return value < 0 ? "unknown" : UnitFormat.bytes(Math.round(value)) + per;
    }
    if (words.contains("seconds") && per.isEmpty() && value >= 0) {
      return value < 1 ? millis(value * 1_000) : DurationFormat.format(Math.round(value * 1_000));
    }
    if (words.contains("ms")) {
      return millis(value);
    }
    if (words.contains("percent")) {
      return DecimalText.percentage(value, 1) + " %";
    }
    return number(value) + per;
  }

  private static String millis(double value) {
    return DecimalText.number(value, 2) + " ms";
  }

  /// Formats a number without an exponent or trailing zeros.
  public static String number(double value) {
    if (!Double.isFinite(value)) {
      return Double.toString(value);
    }
    var exact = BigDecimal.valueOf(value).stripTrailingZeros();
    return exact.scale() <= MAX_EXACT_DECIMALS
        ? exact.toPlainString()
        : DecimalText.number(value, 2);
  }
}
