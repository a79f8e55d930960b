package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Reads host-wide CPU usage from `/proc/stat`.
final class HostCpu {
  private static final int TICK_MICROS = 10_000;

  private HostCpu() {}

  /// Returns the non-idle time of all CPUs since boot.
  static long busyMicros() throws IOException {
    var fields = Files.readString(Path.of("/proc/stat")).lines().findFirst().orElseThrow();
    var ticks = fields.strip().split(" +");
    long busy = 0;
    // user, nice, system, irq, softirq
    for (int i : new int[] {1, 2, 3, 6, 7}) {
      busy += Long.parseLong(ticks[i]);
    }
    return busy * TICK_MICROS;
  }
}
