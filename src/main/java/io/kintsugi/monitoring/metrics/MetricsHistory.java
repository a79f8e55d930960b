package io.kintsugi.monitoring.metrics;

import io.kintsugi.core.Pure;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Fixed-size ring buffer of metric samples, used to compute counter increases over a period.
@Pure
final class MetricsHistory {
  static final Duration RETENTION = Duration.ofHours(24);

  private final Instant[] times;
  private final double[][] samples;
  private int next;
  private int size;

  MetricsHistory(int capacity) {
    times = new Instant[capacity];
    Arrays.fill(times, Instant.EPOCH);
    samples = new double[capacity][];
  }

  void add(Instant time, double[] sample) {
    times[next] = time;
    samples[next] = sample.clone();
    next = (next + 1) % times.length;
    size = Math.min(size + 1, times.length);
  }

  /// Returns a counter's increase since `start`. As in Prometheus, a decrease is treated as a reset
  /// to zero.
  double increase(MetricDefinition metric, Instant start, double currentValue) {
    double total = 0;
    @Nullable Double previous = null;
    for (int age = size; age >= 1; age--) {
      int index = Math.floorMod(next - age, times.length);
      double value = samples[index][metric.slot()];
      if (Double.isNaN(value)) {
        continue;
      }
      if (times[index].isAfter(start)) {
        // Without a sample before the period, the first sample is the baseline.
        total += previous == null ? 0 : delta(previous, value);
      }
      previous = value;
    }
    return total + (previous == null ? 0 : delta(previous, currentValue));
  }

  static double delta(double previous, double current) {
    return current >= previous ? current - previous : current;
  }

  @Nullable Instant oldestSampleTime() {
    return size == 0 ? null : times[Math.floorMod(next - size, times.length)];
  }
}
