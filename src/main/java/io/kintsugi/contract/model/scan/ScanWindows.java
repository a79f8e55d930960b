package io.kintsugi.contract.model.scan;

import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// Evaluates daily time windows of the form `22:00-06:00`, in UTC. The end is exclusive, and an
/// empty list stands for the whole day.
public final class ScanWindows {
  private static final Pattern FORMAT =
      Pattern.compile("((?:[01][0-9]|2[0-3]):[0-5][0-9])-(?!\\1)(?:[01][0-9]|2[0-3]):[0-5][0-9]");
  private static final int MINUTES_PER_DAY = 1440;

  private ScanWindows() {}

  public static boolean isValid(String window) {
    return FORMAT.matcher(window).matches();
  }

  public static boolean isOpen(List<String> windows, Instant time) {
    return isOpen(windows, LocalTime.ofInstant(time, ZoneOffset.UTC).toSecondOfDay() / 60);
  }

  /// Returns the fraction of the day that is in at least one window.
  public static double openFraction(List<String> windows) {
    return (double)
            IntStream.range(0, MINUTES_PER_DAY).filter(minute -> isOpen(windows, minute)).count()
        / MINUTES_PER_DAY;
  }

  private static boolean isOpen(List<String> windows, int minuteOfDay) {
    return windows.isEmpty()
        || windows.stream()
            .anyMatch(window -> {
              int start = parseMinute(window, 0);
              return Math.floorMod(minuteOfDay - start, MINUTES_PER_DAY)
                  < Math.floorMod(parseMinute(window, 6) - start, MINUTES_PER_DAY);
            });
  }

  private static int parseMinute(String window, int offset) {
    return Integer.parseInt(window, offset, offset + 2, 10) * 60
        + Integer.parseInt(window, offset + 3, offset + 5, 10);
  }
}
