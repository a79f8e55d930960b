package io.kintsugi.tool.recover;

import io.kintsugi.common.config.NodeCommands;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.RecoverOptions;
import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import io.kintsugi.node.MinioDriveCheck;
import io.kintsugi.node.cluster.StoreGuard;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.output.TerminalSafePrintStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.OutputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import picocli.CommandLine;

/// Entry point of `kintsugi recover`.
public final class RecoverCommand {
  private static final int EXIT_USAGE = 2;

  private RecoverCommand() {}

  public static void main(String[] args) throws InterruptedException {
    HostEnvironment.overrideDefaults();
    var out = new FileOutputStream(FileDescriptor.out);
    var err = new FileOutputStream(FileDescriptor.err);
    System.exit(run(out, err, System.getenv(), args));
  }

  /// Returns the exit code. Progress and errors go to `err`.
  public static int run(OutputStream out, OutputStream err, Map<String, String> env, String... args)
      throws InterruptedException {
    var safeOut = new TerminalSafePrintStream(out);
    Consumer<String> printNextStep =
        serveCommand -> {
          safeOut.println("Start the node with:");
          safeOut.println("  " + serveCommand);
        };
    return run(safeOut, err, env, printNextStep, args);
  }

  /// For a caller that then starts the node itself.
  static int runBeforeStart(
      OutputStream out, OutputStream err, Map<String, String> env, String... args)
      throws InterruptedException {
    return run(new TerminalSafePrintStream(out), err, env, _ -> {}, args);
  }

  private static int run(
      TerminalSafePrintStream out,
      OutputStream err,
      Map<String, String> env,
      Consumer<String> onRecovered,
      String[] args)
      throws InterruptedException {
    var parser = NodeCommands.parser("recover");
    // Origins are not trusted, and their content appears in messages.
    var safeErr = new TerminalSafePrintStream(err);
    try {
      var parsed = parser.parseArgs(args);
      if (CommandLine.printHelpIfRequested(parsed)) {
        return CommandContext.EXIT_OK;
      }
      RecoverOptions options = parser.getCommand();
      var config = options.resolve(env);
      StoreGuard.requireCurrentFormat(config, /* everyDisk= */ false);
      DataDirectoryLock.requireOwnerIfRoot(config.dataDir(), System.getProperty("user.name"));
      MinioDriveCheck.checkFirstStart(config);
      var input = RecoveryInput.check(options, parsed, config, env);
      configureLogging(config);
      return new NodeRecovery(input, out, safeErr, () -> onRecovered.accept(input.serveCommand()))
          .run();
    } catch (RuntimeException e) {
      ("kintsugi: " + e.getMessage()).lines().forEach(safeErr::println);
      return e instanceof CommandLine.ParameterException ? EXIT_USAGE : CommandContext.EXIT_FAILED;
    }
  }

  /// The log would tell the user to recover, and break up the progress bar, so it is off by
  /// default.
  private static void configureLogging(NodeConfig config) {
    var levels = new HashMap<>(config.logLevels());
    levels.putIfAbsent("root", "off");
    LoggingConfigurator.apply(config.node(), config.logFormat(), levels);
  }
}
