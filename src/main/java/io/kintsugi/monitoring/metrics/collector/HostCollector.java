package io.kintsugi.monitoring.metrics.collector;

import java.io.IOException;
import java.util.Map;

/// Reads one group of host metrics. Implementations block and change nothing on the host.
interface HostCollector {
  /// Returns the values that are known, or no values if the host has no such hardware.
  Map<HostMetric, Number> collect() throws IOException, InterruptedException;
}
