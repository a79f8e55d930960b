package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/// Runs an external program with a timeout and captures its output.
public final class CommandRunner {

  public record Result(int exitCode, String output) {}

  private final Path workDirectory;
  private final Map<String, String> environment = new HashMap<>();

  private long timeoutSeconds = 300;

  public CommandRunner(Path workDirectory) {
    this.workDirectory = workDirectory;
  }

  public CommandRunner withEnv(String name, String value) {
    environment.put(name, value);
    return this;
  }

  public CommandRunner withTimeout(Duration timeout) {
    timeoutSeconds = timeout.toSeconds();
    return this;
  }

  public Result run(String... args) throws Exception {
    var output = Files.createTempFile(workDirectory, "output", ".txt");
    var builder =
        new ProcessBuilder(List.of(args))
            .directory(workDirectory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()));
    // Do not inherit the developer's cloud, proxy or node settings.
    builder
        .environment()
        .keySet()
        .removeIf(name ->
            name.startsWith("AWS_")
                || name.startsWith("RCLONE_")
                || name.startsWith("KINTSUGI_")
                || name.toLowerCase(java.util.Locale.ROOT).endsWith("_proxy"));
    builder.environment().putAll(environment);
    var process = builder.start();
    if (!process.waitFor(timeoutSeconds, TimeUnit.SECONDS)) {
      process.destroyForcibly().waitFor();
      throw new AssertionError(String.join(" ", args) + " timed out:\n" + Files.readString(output));
    }
    return new Result(
        process.exitValue(), new String(Files.readAllBytes(output), StandardCharsets.UTF_8));
  }

  /// Asserts exit code 0 and returns the output.
  public String runChecked(String... args) throws Exception {
    var result = run(args);
    assertThat(result.exitCode()).as("%s\n%s", String.join(" ", args), result.output()).isZero();
    return result.output();
  }
}
