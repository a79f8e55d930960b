package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// Reads the host's CPU model and usage from `/proc`.
final class HostCpu {
  private static final int TICK_MICROS = 10_000;

  private HostCpu() {}

  /// Returns the model, and whether it has instructions for SHA-256 and AES.
  static String describe() throws IOException {
    var model = System.getProperty("os.arch");
    List<String> flags = List.of();
    for (var line : Files.readAllLines(Path.of("/proc/cpuinfo"))) {
      var value = line.substring(line.indexOf(':') + 1).strip();
      if (line.startsWith("model name")) {
        model = value;
      } else if (line.startsWith("flags") || line.startsWith("Features")) {
        flags = List.of(value.split(" ", -1));
      }
    }
    return "%s, SHA instructions: %s, AES instructions: %s"
        .formatted(
            model,
            flags.contains("sha_ni") || flags.contains("sha2") ? "yes" : "no",
            flags.contains("aes") ? "yes" : "no");
  }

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
