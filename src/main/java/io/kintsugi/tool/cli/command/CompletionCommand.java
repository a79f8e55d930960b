package io.kintsugi.tool.cli.command;

import io.kintsugi.common.config.NodeCommands;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.util.concurrent.Callable;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;

/// `kintsugi completion`: prints a shell completion script generated from the command model.
@Command(
    name = "completion",
    description = {
      "Prints a completion script for bash and zsh.",
      "Load it with: source <(kintsugi completion)"
    })
public final class CompletionCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    var script = AutoComplete.bash("kintsugi", withNodeCommands(rootParser()));
    return printMessage(AdminApiClient.object().put("script", script), script);
  }

  /// Adds the commands that the launcher passes to the server's entry point.
  private static CommandLine withNodeCommands(CommandLine root) {
    for (var name : NodeCommands.descriptions().keySet()) {
      var parser = NodeCommands.parser(name);
      // The command is about to inherit the client's option of that name.
      var acceptRisk = parser.getCommandSpec().findOption("--accept-risk");
      if (acceptRisk != null) {
        parser.getCommandSpec().remove(acceptRisk);
      }
      if (name.equals(NodeCommands.CONFIG_CHECK)) {
        root.addSubcommand(
            "config", new CommandLine(CommandSpec.create()).addSubcommand("check", parser));
      } else {
        root.addSubcommand(name, parser);
      }
    }
    return root;
  }
}
