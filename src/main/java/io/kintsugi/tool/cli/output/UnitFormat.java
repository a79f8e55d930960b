package io.kintsugi.tool.cli.output;

import io.kintsugi.common.units.SizeFormat;
import java.time.Duration;
import java.util.Locale;

/// Formats sizes, durations and throughput in decimal units.
public final class UnitFormat {
  private static final double NANOS = 1e9;

  private UnitFormat() {}

  public static String bytes(long count) {
    return SizeFormat.format(count);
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
