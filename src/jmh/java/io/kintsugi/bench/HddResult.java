package io.kintsugi.bench;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/// One run of one cell.
///
/// @param operationBytes the size of an object, or of a shard for scans and rebuilds
/// @param latencies by HTTP method
record HddResult(
    DiskWindow.Usage usage,
    double operations,
    double operationBytes,
    Map<String, Latency> latencies,
    String notes) {
  record Latency(double medianMillis, double p95Millis, int samples) {
    static Latency of(List<Duration> durations, double delayFactor) {
      var millis =
          durations.stream().map(time -> time.toNanos() / 1e6 / delayFactor).sorted().toList();
      int count = millis.size();
      return new Latency(millis.get(count / 2), millis.get((int) (count * 0.95)), count);
    }
  }

  HddResult withNote(String format, Object... arguments) {
    var note = String.format(Locale.ROOT, format, arguments);
    return new HddResult(usage, operations, operationBytes, latencies, notes + "; " + note);
  }

  HddResult plus(DiskWindow.Usage other, double weight) {
    return new HddResult(usage.plus(other, weight), operations, operationBytes, latencies, notes);
  }

  double perSecond() {
    return operations / usage.seconds();
  }

  double megabytesPerSecond() {
    return perSecond() * operationBytes / 1e6;
  }

  /// Returns the rate at which the busiest disk would never be idle.
  double perDiskSecond() {
    return operations / usage.busiestSeconds();
  }

  double busiestDiskPercent() {
    return 100 * usage.busiestSeconds() / usage.seconds();
  }

  double cpuPercent() {
    return 100 * usage.cpuShare();
  }

  /// Returns the sum over all disks.
  EmulatedDisk.Counters perOperation() {
    var sum = EmulatedDisk.Counters.ZERO;
    for (var disk : usage.disks()) {
      sum = sum.plus(disk, 1 / operations);
    }
    return sum;
  }

  double daysByRate() {
    return daysPerDisk(perSecond());
  }

  double daysByDiskTime() {
    return daysPerDisk(perDiskSecond());
  }

  private double daysPerDisk(double rate) {
    return EmulatedDisk.CAPACITY_BYTES / operationBytes / rate / TimeUnit.DAYS.toSeconds(1);
  }

  double medianGetMillis() {
    return latencies.containsKey("GET") ? latencies.get("GET").medianMillis() : Double.NaN;
  }
}
