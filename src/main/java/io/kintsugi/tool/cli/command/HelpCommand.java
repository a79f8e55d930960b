package io.kintsugi.tool.cli.command;

import io.kintsugi.common.config.NodeCommands;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/// `kintsugi help`: prints the usage of a command. Picocli's own help command follows only one
/// level of subcommands and does not know the [NodeCommands].
@Command(name = "help", description = "Describes a command and its options.")
public final class HelpCommand extends Subcommand implements Callable<Integer> {
  @Parameters(paramLabel = "COMMAND", description = "Such as 'scan' or 'scan start'.")
  private List<String> words = new ArrayList<>();

  @Override
  public Integer call() {
    var usage = findCommand().getUsageMessage().stripTrailing();
    return printMessage(AdminApiClient.object().put("help", usage), usage);
  }

  private CommandLine findCommand() {
    var name =
        words.equals(List.of("config")) ? NodeCommands.CONFIG_CHECK : String.join(" ", words);
    if (NodeCommands.descriptions().containsKey(name)) {
      return NodeCommands.parser(name);
    }
    var command = rootParser();
    for (var word : words) {
      command = command.getSubcommands().get(word);
      if (command == null) {
        throw new CliException(
            "USAGE", "unknown command '" + name + "'; 'kintsugi help' lists the commands");
      }
    }
    return command;
  }
}
