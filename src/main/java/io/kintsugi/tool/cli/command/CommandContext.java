package io.kintsugi.tool.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.ConnectionOptions;
import io.kintsugi.tool.cli.output.TerminalSafePrintStream;
import io.kintsugi.tool.cli.support.CliException;
import java.io.PrintStream;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/// What all subcommands share: the global options, the output streams and the exit codes.
public abstract class CommandContext {
  public static final int EXIT_OK = 0;
  public static final int EXIT_FAILED = 1;
  public static final int EXIT_USAGE = 2;
  public static final int EXIT_DATA_LOSS = 3;

  private final PrintStream out;
  private final PrintStream err;
  private final Map<String, String> environment;
  private @Nullable AdminApiClient api;
  private boolean printed;

  @Option(
      names = "--url",
      scope = ScopeType.INHERIT,
      paramLabel = "URL",
      description = {"REST address of the node (KINTSUGI_URL).", "Default: http://127.0.0.1:9000."})
  private @Nullable String url;

  @Option(
      names = "--token-file",
      scope = ScopeType.INHERIT,
      paramLabel = "FILE",
      description =
          "Reads the API token from a file, or - for standard input (KINTSUGI_TOKEN_FILE,"
              + " KINTSUGI_TOKEN).")
  private @Nullable String tokenFile;

  @Option(
      names = "--ca-file",
      scope = ScopeType.INHERIT,
      paramLabel = "FILE",
      description = "Trusts only the PEM certificates in this file (KINTSUGI_CA_FILE).")
  private @Nullable String caFile;

  @Option(
      names = "--profile",
      scope = ScopeType.INHERIT,
      paramLabel = "NAME",
      description = "Uses a saved URL, token and CA (KINTSUGI_PROFILE).")
  private @Nullable String profile;

  @Option(
      names = "--json",
      scope = ScopeType.INHERIT,
      description = "Prints the node's response as JSON.")
  private boolean json;

  protected CommandContext(PrintStream out, PrintStream err, Map<String, String> environment) {
    this.environment = environment;
    this.out = new TerminalSafePrintStream(out);
    this.err = new TerminalSafePrintStream(err);
  }

  public PrintStream out() {
    return out;
  }

  public PrintStream err() {
    return err;
  }

  public boolean json() {
    return json;
  }

  public Map<String, String> environment() {
    return environment;
  }

  public ConnectionOptions connectionOptions() {
    return new ConnectionOptions(url, tokenFile, caFile, profile);
  }

  public AdminApiClient api() {
    if (api == null) {
      var connection = connectionOptions().resolve(environment);
      if (connection.exposesToken()) {
        err.println("kintsugi: warning: sending the token unencrypted to " + connection.url());
      }
      api = new AdminApiClient(connection);
    }
    return api;
  }

  /// Prints `data` if `--json` is set, otherwise runs `textPrinter`. Returns [#EXIT_OK].
  public int print(JsonNode data, Runnable textPrinter) {
    printed = true;
    if (json) {
      out.println(data.toPrettyString());
    } else {
      textPrinter.run();
    }
    return EXIT_OK;
  }

  /// Prints the failure of a command and returns its exit code.
  protected final int report(Exception failure) {
    var message = failure.getMessage() == null ? failure.toString() : failure.getMessage();
    var code = failure instanceof CliException cliFailure ? cliFailure.code() : "FAILED";
    err.println("kintsugi: " + message);
    if (json && !printed) {
      var error = AdminApiClient.object().put("error", true).put("code", code);
      out.println(error.put("message", message).toPrettyString());
    }
    return code.equals("USAGE") ? EXIT_USAGE : EXIT_FAILED;
  }

  /// The JVM delays its exit by 300 ms while the client's selector thread is running.
  protected final void closeClient() {
    if (api != null) {
      api.close();
    }
  }
}
