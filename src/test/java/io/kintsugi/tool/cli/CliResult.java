package io.kintsugi.tool.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.HashMap;
import java.util.Map;

/// The exit code and output of a command that ran in this JVM.
public record CliResult(int code, String out, String err) {
  /// Runs a command with only the given environment, and without the user's profiles.
  public static CliResult run(Map<String, String> environment, String... args) {
    var variables = new HashMap<>(environment);
    variables.putIfAbsent("XDG_CONFIG_HOME", "/nonexistent");
    var out = new ByteArrayOutputStream();
    var err = new ByteArrayOutputStream();
    int code =
        KintsugiCli.run(
            new PrintStream(out, true, UTF_8), new PrintStream(err, true, UTF_8), variables, args);
    return new CliResult(code, out.toString(UTF_8), err.toString(UTF_8));
  }

  public JsonNode json() {
    return AdminApiClient.readTree(out);
  }
}
