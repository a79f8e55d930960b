package io.kintsugi.contract.origin;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Limits the scans and repairs on one shard origin. Null stands for the default, and 0 for no
/// limit.
///
/// @param bytesPerSecond reads and writes together
/// @param monthlyRequests per calendar month in UTC
/// @param monthlyDownloadBytes per calendar month in UTC
public record TrafficLimits(
    @Nullable Long bytesPerSecond,
    @Nullable Long monthlyRequests,
    @Nullable Long monthlyDownloadBytes) {
  public static final TrafficLimits DEFAULT = new TrafficLimits(null, null, null);

  /// Applies a partial update, in which null keeps a value and -1 restores its default.
  public TrafficLimits merge(TrafficLimits change) {
    return new TrafficLimits(
        merge(bytesPerSecond, change.bytesPerSecond),
        merge(monthlyRequests, change.monthlyRequests),
        merge(monthlyDownloadBytes, change.monthlyDownloadBytes));
  }

  private static @Nullable Long merge(@Nullable Long current, @Nullable Long change) {
    if (change == null) {
      return current;
    }
    return change == -1 ? null : change;
  }

  public boolean hasNegativeValue() {
    return Stream.of(bytesPerSecond, monthlyRequests, monthlyDownloadBytes)
        .anyMatch(value -> value != null && value < 0);
  }
}
