package io.kintsugi.common.units;

import io.kintsugi.core.Pure;
import java.util.OptionalLong;
import java.util.regex.Pattern;

/// Parses and formats the durations of the REST API, such as `2h30m`, `45s` and `120ms`.
@Pure
public final class DurationFormat {
  private static final Pattern DURATION = Pattern.compile("(?:\\d{1,12}(?:ms|s|m|h|d))+");
  private static final Pattern PART = Pattern.compile("(\\d{1,12})(ms|s|m|h|d)");
  private static final long SECOND = 1_000;
  private static final long MINUTE = 60 * SECOND;
  private static final long HOUR = 60 * MINUTE;
  private static final long DAY = 24 * HOUR;

  private static final long MIN_MILLIS_FOR_DAYS = 2 * DAY;

  public static final String HINT = "must be a duration such as 90s, 12h or 2h30m";

  public static final String PERIOD_HINT = "must be off, or from 1s to 36500d, such as 7d";

  private DurationFormat() {}

  /// Parses a period of soft delete. Returns 0 for `off`, and empty if it is invalid.
  public static OptionalLong parsePeriodSeconds(String text) {
    long millis = parseMillis(text).orElse(0);
    return text.equals("off") || (millis >= SECOND && millis <= 36_500 * DAY)
        ? OptionalLong.of(Math.ceilDiv(millis, SECOND))
        : OptionalLong.empty();
  }

  /// Parses a sequence of `<n>(ms|s|m|h|d)`. Returns empty on invalid syntax or overflow.
  public static OptionalLong parseMillis(String text) {
    if (!DURATION.matcher(text).matches()) {
      return OptionalLong.empty();
    }
    try {
      long millis = 0;
      var parts = PART.matcher(text);
      while (parts.find()) {
        long part = Math.multiplyExact(Long.parseLong(parts.group(1)), unitMillis(parts.group(2)));
        millis = Math.addExact(millis, part);
      }
      return OptionalLong.of(millis);
    } catch (ArithmeticException _) {
      return OptionalLong.empty();
    }
  }

  private static long unitMillis(String unit) {
    return switch (unit) {
      case "ms" -> 1;
      case "s" -> SECOND;
      case "m" -> MINUTE;
      case "h" -> HOUR;
      default -> DAY;
    };
  }

  /// Formats a measurement, rounding to seconds from one second upward.
  public static String format(long millis) {
    return formatExact(millis < SECOND ? millis : Math.round(millis / (double) SECOND) * SECOND);
  }

  /// Formats without rounding, so that the text parses back to the same value.
  public static String formatExact(long millis) {
    if (millis <= 0) {
      return "0s";
    }
    var text = new StringBuilder();
    long remaining = millis;
    if (remaining >= MIN_MILLIS_FOR_DAYS) {
      remaining = appendUnit(text, remaining, DAY, "d");
    }
    remaining = appendUnit(text, remaining, HOUR, "h");
    remaining = appendUnit(text, remaining, MINUTE, "m");
    remaining = appendUnit(text, remaining, SECOND, "s");
    appendUnit(text, remaining, 1, "ms");
    return text.toString();
  }

  private static long appendUnit(StringBuilder text, long millis, long unitMillis, String unit) {
    if (millis >= unitMillis) {
      text.append(millis / unitMillis).append(unit);
    }
    return millis % unitMillis;
  }
}
