package io.kintsugi.monitoring.metrics.collector;

import io.kintsugi.common.host.HostEnvironment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/// The slots and drives of medium changers. Sysfs does not expose them, so they come from the
/// output of `mtx status`.
///
/// @param slots includes import/export slots
record ChangerInventory(long slots, long occupiedSlots, long loadedDrives) {
  private static final long TIMEOUT_SECONDS = 20;

  /// Adds up the inventories of `changers`, which are device names such as `sg3`.
  static ChangerInventory query(String mtx, Path root, List<String> changers)
      throws IOException, InterruptedException {
    var output = new StringBuilder();
    for (var changer : changers) {
      output.append(status(mtx, root.resolve("dev").resolve(changer))).append('\n');
    }
    return new ChangerInventory(
        count(output, "Storage Element \\d+( IMPORT/EXPORT)?:"),
        count(output, "Storage Element \\d+( IMPORT/EXPORT)?:Full"),
        count(output, "Data Transfer Element \\d+:Full"));
  }

  private static long count(CharSequence output, String linePrefix) {
    return Pattern.compile("(?m)^ *" + linePrefix).matcher(output).results().count();
  }

  private static String status(String mtx, Path device) throws IOException, InterruptedException {
    var file = Files.createTempFile(HostEnvironment.temporaryDirectory(), "kintsugi-mtx-", ".txt");
    try {
      var builder =
          new ProcessBuilder(mtx, "-f", device.toString(), "status")
              .redirectOutput(file.toFile())
              .redirectError(ProcessBuilder.Redirect.DISCARD);
      builder.environment().keySet().removeIf(name -> name.startsWith("KINTSUGI_"));
      var process = builder.start();
      try {
        if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
          throw new IOException("mtx timed out on " + device);
        }
      } finally {
        process.destroyForcibly();
      }
      var output = HostFiles.read(file);
      if (process.exitValue() != 0 || !output.contains("Storage Changer")) {
        throw new IOException(
            "mtx reported no status for " + device + " (exit code " + process.exitValue() + ")");
      }
      return output;
    } finally {
      Files.deleteIfExists(file);
    }
  }
}
