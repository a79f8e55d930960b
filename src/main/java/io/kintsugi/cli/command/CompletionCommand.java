package io.kintsugi.cli.command;

import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.KintsugiCli;
import io.kintsugi.cli.Subcommand;
import java.util.concurrent.Callable;
import picocli.AutoComplete;
import picocli.CommandLine.Command;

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
    var script = AutoComplete.bash("kintsugi", KintsugiCli.allCommands());
    return printMessage(AdminApiClient.object().put("script", script), script);
  }
}
