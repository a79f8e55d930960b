package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/// Runs external commands for benchmarks and drops the page cache between rounds.
final class BenchCommands {
  private static final Path DROP_CACHES = Path.of("/proc/sys/vm/drop_caches");

  private BenchCommands() {}

  /// Runs a command and returns its output. Throws if it fails.
  static String run(List<String> command) throws Exception {
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    var output = new String(process.getInputStream().readAllBytes());
    if (process.waitFor() != 0) {
      throw new IllegalStateException(String.join(" ", command) + ": " + output);
    }
    return output;
  }

  static String run(String... command) throws Exception {
    return run(Arrays.asList(command));
  }

  /// Runs a command and returns its duration in seconds.
  static double runTimed(List<String> command) throws Exception {
    long startNanos = System.nanoTime();
    run(command);
    return (System.nanoTime() - startNanos) / 1e9;
  }

  /// Syncs and drops the page cache. Returns false without permission to drop it.
  static boolean dropCaches() throws Exception {
    run("sync");
    if (!Files.isWritable(DROP_CACHES)) {
      return false;
    }
    try {
      Files.writeString(DROP_CACHES, "3");
      return true;
    } catch (IOException _) {
      return false;
    }
  }
}
