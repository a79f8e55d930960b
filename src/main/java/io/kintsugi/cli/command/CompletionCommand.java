package io.kintsugi.cli.command;

import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.KintsugiCli;
import io.kintsugi.cli.Subcommand;
import io.kintsugi.config.CertsCommand;
import io.kintsugi.config.NodeOptions;
import io.kintsugi.config.ServeOptions;
import java.util.concurrent.Callable;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;

/// `kintsugi completion`: prints a shell completion script generated from the command model.
@Command(
    name = "completion",
    mixinStandardHelpOptions = true,
    description = {
      "Prints a completion script for bash and zsh.",
      "Load it with: source <(kintsugi completion)"
    })
public final class CompletionCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    var script = AutoComplete.bash("kintsugi", withNodeCommands(KintsugiCli.allCommands()));
    return printMessage(AdminApiClient.object().put("script", script), script);
  }

  /// Adds the commands that the launcher passes to the server's entry point.
  private static CommandLine withNodeCommands(CommandLine root) {
    var config = new CommandLine(CommandSpec.create()).addSubcommand("check", new ServeOptions());
    return root.addSubcommand("dev", new NodeOptions())
        .addSubcommand("serve", new ServeOptions())
        .addSubcommand("certs", new CertsCommand())
        .addSubcommand("config", config);
  }
}
