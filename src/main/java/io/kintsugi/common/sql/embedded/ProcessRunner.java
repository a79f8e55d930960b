package io.kintsugi.common.sql.embedded;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// Runs an external command with a timeout and captures its output.
final class ProcessRunner {
  private static final int MAX_OUTPUT_BYTES = 16 * 1024;

  record Result(int exitCode, String output) {
    boolean succeeded() {
      return exitCode == 0;
    }
  }

  private ProcessRunner() {}

  /// Captures output in a file, because a pipe would stay open as long as any child that inherits
  /// it.
  static Result run(
      List<String> command, PgBinaries binaries, Path workDir, Path input, int timeoutSeconds)
      throws IOException {
    var output = Files.createTempFile(workDir, "command-", ".out");
    try {
      var builder =
          new ProcessBuilder(command)
              .directory(workDir.toFile())
              .redirectInput(input.toFile())
              .redirectErrorStream(true)
              .redirectOutput(output.toFile());
      // Inherited variables such as PGPORT must not affect the server. Its messages are parsed, so
      // force the C locale.
      builder
          .environment()
          .keySet()
          .removeIf(name -> name.startsWith("PG") || name.startsWith("KINTSUGI_"));
      builder.environment().put("LD_LIBRARY_PATH", binaries.libraries().toString());
      builder.environment().put("LC_ALL", "C");
      builder.environment().put("TZ", "UTC");
      var exitCode = awaitExit(builder.start(), timeoutSeconds);
      return new Result(exitCode, readOutput(output));
    } finally {
      Files.deleteIfExists(output);
    }
  }

  private static int awaitExit(Process process, int timeoutSeconds) throws IOException {
    try {
      if (process.waitFor(timeoutSeconds, TimeUnit.SECONDS)) {
        return process.exitValue();
      }
      process.destroyForcibly();
      throw new IOException("Command timed out after " + timeoutSeconds + " s");
    } catch (InterruptedException _) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
      throw new IOException("interrupted");
    }
  }

  private static String readOutput(Path output) throws IOException {
    try (var bytes = Files.newInputStream(output)) {
      return new String(bytes.readNBytes(MAX_OUTPUT_BYTES), UTF_8).strip();
    }
  }
}
