package io.kintsugi.tool.cli.output;

import java.time.Duration;
import java.util.Locale;

/// Formats sizes, durations and throughput in decimal units.
public final class UnitFormat {
  private static final String[] SIZES = {"B", "kB", "MB", "GB", "TB", "PB"};
  private static final double STEP = 1000;
  private static final double NANOS = 1e9;

  private UnitFormat() {}

  public static String bytes(long count) {
    double value = count;
    int unit = 0;
    while (value >= STEP && unit < SIZES.length - 1) {
      value /= STEP;
      unit++;
    }
    return unit == 0 ? count + " B" : String.format(Locale.ROOT, "%.1f %s", value, SIZES[unit]);
  }

  /// Formats a count with its noun, such as `1 object` or `2 objects`.
  public static String count(long count, String noun) {
    return count + " " + noun + (count == 1 ? "" : "s");
  }

  public static String seconds(Duration time) {
    return String.format(Locale.ROOT, "%.1f s", time.toNanos() / NANOS);
  }

  public static String rate(long bytes, Duration time) {
    double seconds = Math.max(time.toNanos(), 1) / NANOS;
    return String.format(Locale.ROOT, "%.3f GB/s", bytes / seconds / NANOS);
  }
}
