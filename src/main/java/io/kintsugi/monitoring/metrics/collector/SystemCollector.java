package io.kintsugi.monitoring.metrics.collector;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import oshi.SystemInfo;

/// Reads CPU usage, memory and uptime through OSHI, and the space of the data directory.
final class SystemCollector implements HostCollector {
  /// CPU usage is a difference of two readings, so the first call takes both.
  private static final long FIRST_INTERVAL_MILLIS = 250;

  private final Path dataDirectory;
  private @Nullable SystemInfo system;
  private long @Nullable [] previousTicks;

  SystemCollector(Path dataDirectory) {
    this.dataDirectory = dataDirectory;
  }

  @Override
  public synchronized Map<HostMetric, Number> collect() throws IOException {
    if (system == null) {
      system = new SystemInfo();
    }
    var processor = system.getHardware().getProcessor();
    var memory = system.getHardware().getMemory();
    var disk = Files.getFileStore(dataDirectory);
    var values = new EnumMap<HostMetric, Number>(HostMetric.class);
    values.put(
        HostMetric.CPU_USAGE,
        previousTicks == null
            ? processor.getSystemCpuLoad(FIRST_INTERVAL_MILLIS)
            : processor.getSystemCpuLoadBetweenTicks(previousTicks));
    previousTicks = processor.getSystemCpuLoadTicks();
    values.put(HostMetric.MEMORY_TOTAL, memory.getTotal());
    values.put(HostMetric.MEMORY_USED, memory.getTotal() - memory.getAvailable());
    values.put(HostMetric.DISK_TOTAL, disk.getTotalSpace());
    values.put(HostMetric.DISK_USED, disk.getTotalSpace() - disk.getUsableSpace());
    values.put(HostMetric.UPTIME, system.getOperatingSystem().getSystemUptime());
    return values;
  }
}
