package io.kintsugi.maintenance.retention;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// Decides how much data must leave one storage class. All sizes include parity.
///
/// Moves that wait and garbage count as free. When the garbage is collected, the origins report the
/// space only with their next probe, and packs free it only when they are compacted. So the highest
/// outflow of the last minutes counts, or the same excess would be moved twice.
final class OverflowGauge {
  static final Duration SETTLING_TIME = Duration.ofMinutes(3);

  /// How many percentage points below its level a class ends, so that data moves in batches.
  private static final double MARGIN_PERCENT = 5;

  private record Sample(long atNanos, long outflowBytes) {}

  private final List<Sample> samples = new ArrayList<>();

  /// Writes that would pass the level go to the overflow class, so it may never be passed. The old
  /// data must start to leave a little earlier, or it would keep the new data out.
  static double startPercent(int levelPercent) {
    return levelPercent - Math.min(1, levelPercent / 20.0);
  }

  /// Returns the bytes to assign to the overflow class now.
  long measure(
      long nowNanos, double usedBytes, double totalBytes, int levelPercent, long outflowBytes) {
    samples.removeIf(sample -> nowNanos - sample.atNanos() > SETTLING_TIME.toNanos());
    samples.add(new Sample(nowNanos, outflowBytes));
    double remaining =
        usedBytes - samples.stream().mapToLong(Sample::outflowBytes).max().orElseThrow();
    double goalPercent = levelPercent - Math.min(MARGIN_PERCENT, levelPercent / 4.0);
    return remaining * 100 > totalBytes * startPercent(levelPercent)
        ? Math.round(remaining - totalBytes * goalPercent / 100)
        : 0;
  }

  void recordAssigned(long bytes) {
    samples.replaceAll(sample -> new Sample(sample.atNanos(), sample.outflowBytes() + bytes));
  }
}
