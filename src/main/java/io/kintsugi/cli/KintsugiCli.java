package io.kintsugi.cli;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.BuildVersion;
import io.kintsugi.cli.command.BucketsCommand;
import io.kintsugi.cli.command.DurabilityCommand;
import io.kintsugi.cli.command.GcCommand;
import io.kintsugi.cli.command.HealCommand;
import io.kintsugi.cli.command.LoggingCommand;
import io.kintsugi.cli.command.OriginsCommand;
import io.kintsugi.cli.command.PolicyCommand;
import io.kintsugi.cli.command.RebuildCatalogCommand;
import io.kintsugi.cli.command.ScanCommand;
import io.kintsugi.cli.command.StatusCommand;
import io.kintsugi.cli.command.TreesCommand;
import io.kintsugi.cli.demo.DemoCommand;
import io.kintsugi.cli.mount.MountCommand;
import io.kintsugi.cli.mount.UnmountCommand;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/// Entry point of the `kintsugi` command: global options, output streams and exit codes.
@Command(
    name = "kintsugi",
    sortOptions = false,
    mixinStandardHelpOptions = true,
    version = "kintsugi " + BuildVersion.TEXT,
    synopsisSubcommandLabel = "COMMAND",
    description = "Manages a Kintsugi self-healing object storage node.",
    commandListHeading =
        "%nCommands:%n  dev              Runs a development node in the foreground.%n",
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {"0:success", "1:failed", "2:invalid usage", "3:data is lost"},
    subcommands = {
      StatusCommand.class,
      ScanCommand.class,
      HealCommand.class,
      PolicyCommand.class,
      BucketsCommand.class,
      TreesCommand.class,
      MountCommand.class,
      UnmountCommand.class,
      OriginsCommand.class,
      GcCommand.class,
      DurabilityCommand.class,
      RebuildCatalogCommand.class,
      LoggingCommand.class,
      DemoCommand.class
    })
public final class KintsugiCli implements Callable<Integer> {
  public static final int EXIT_OK = 0;
  public static final int EXIT_FAILED = 1;
  static final int EXIT_USAGE = 2;
  public static final int EXIT_DATA_LOSS = 3;

  private final PrintStream out;
  private final PrintStream err;

  @Option(
      names = "--url",
      scope = ScopeType.INHERIT,
      paramLabel = "URL",
      defaultValue = "${env:KINTSUGI_URL:-http://127.0.0.1:9000}",
      description = "REST address of the node (KINTSUGI_URL), default http://127.0.0.1:9000.")
  private String url = "";

  @Option(
      names = "--json",
      scope = ScopeType.INHERIT,
      description = "Prints the node's response as JSON.")
  private boolean json;

  @CommandLine.Spec private @Nullable CommandSpec spec;

  KintsugiCli(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  public static void main(String[] args) {
    // Object keys are UTF-8 regardless of the locale.
    var out =
        new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8);
    var err =
        new PrintStream(new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8);
    System.exit(run(out, err, args));
  }

  static int run(PrintStream out, PrintStream err, String... args) {
    var commandLine = new CommandLine(new KintsugiCli(out, err));
    commandLine.setOut(new PrintWriter(out, true, StandardCharsets.UTF_8));
    commandLine.setErr(new PrintWriter(err, true, StandardCharsets.UTF_8));
    commandLine.setCaseInsensitiveEnumValuesAllowed(true);
    commandLine.setExecutionExceptionHandler((failure, _, _) -> {
      err.println("kintsugi: " + message(failure));
      return failure instanceof CliException cliFailure && cliFailure.code().equals("USAGE")
          ? EXIT_USAGE
          : EXIT_FAILED;
    });
    return commandLine.execute(args);
  }

  private static String message(Exception failure) {
    return failure.getMessage() == null ? failure.toString() : failure.getMessage();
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

  public AdminApiClient api() {
    return new AdminApiClient(url);
  }

  /// Prints `data` if `--json` is set, otherwise runs `textPrinter`. Returns [#EXIT_OK].
  public int print(JsonNode data, Runnable textPrinter) {
    if (json) {
      out.println(data.toPrettyString());
    } else {
      textPrinter.run();
    }
    return EXIT_OK;
  }

  @Override
  public Integer call() {
    if (spec != null) {
      spec.commandLine().usage(out);
    }
    return EXIT_OK;
  }
}
