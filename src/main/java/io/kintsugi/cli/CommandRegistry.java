package io.kintsugi.cli;

import io.kintsugi.cli.command.AccessPoliciesCommand;
import io.kintsugi.cli.command.AlertsCommand;
import io.kintsugi.cli.command.AuditCommand;
import io.kintsugi.cli.command.BackupCommand;
import io.kintsugi.cli.command.BucketsCommand;
import io.kintsugi.cli.command.CacheCommand;
import io.kintsugi.cli.command.CatalogCommand;
import io.kintsugi.cli.command.ChannelsCommand;
import io.kintsugi.cli.command.ClusterCommand;
import io.kintsugi.cli.command.ClusterKeyCommand;
import io.kintsugi.cli.command.CompletionCommand;
import io.kintsugi.cli.command.DurabilityCommand;
import io.kintsugi.cli.command.ExplainCommand;
import io.kintsugi.cli.command.ExtractCommand;
import io.kintsugi.cli.command.GcCommand;
import io.kintsugi.cli.command.GroupsCommand;
import io.kintsugi.cli.command.HealCommand;
import io.kintsugi.cli.command.HealthCommand;
import io.kintsugi.cli.command.HelpCommand;
import io.kintsugi.cli.command.ImportCommand;
import io.kintsugi.cli.command.KeysCommand;
import io.kintsugi.cli.command.LoggingCommand;
import io.kintsugi.cli.command.MetricsCommand;
import io.kintsugi.cli.command.NodesCommand;
import io.kintsugi.cli.command.NotificationsCommand;
import io.kintsugi.cli.command.OriginsCommand;
import io.kintsugi.cli.command.PasswordsCommand;
import io.kintsugi.cli.command.PlanCommand;
import io.kintsugi.cli.command.PolicyCommand;
import io.kintsugi.cli.command.PoolCommand;
import io.kintsugi.cli.command.ProfilesCommand;
import io.kintsugi.cli.command.RebuildCatalogCommand;
import io.kintsugi.cli.command.RestoreCommand;
import io.kintsugi.cli.command.RetentionCommand;
import io.kintsugi.cli.command.RulesCommand;
import io.kintsugi.cli.command.ScanCommand;
import io.kintsugi.cli.command.SilencesCommand;
import io.kintsugi.cli.command.StatusCommand;
import io.kintsugi.cli.command.SystemCommand;
import io.kintsugi.cli.command.TasksCommand;
import io.kintsugi.cli.command.TokensCommand;
import io.kintsugi.cli.command.TreesCommand;
import io.kintsugi.cli.command.UsersCommand;
import io.kintsugi.cli.command.WorkersCommand;
import io.kintsugi.cli.demo.DemoCommand;
import io.kintsugi.cli.mount.MountCommand;
import io.kintsugi.cli.mount.UnmountCommand;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;

/// Lists the top-level commands.
///
/// Picocli inspects every registered command by reflection, which takes longer than most commands
/// run. An invocation therefore registers only the commands that its arguments name.
final class CommandRegistry {
  /// In the order of the help text.
  static final List<Class<?>> COMMANDS =
      List.of(
          StatusCommand.class,
          HealthCommand.class,
          DurabilityCommand.class,
          MetricsCommand.class,
          WorkersCommand.class,
          AlertsCommand.class,
          RulesCommand.class,
          SilencesCommand.class,
          ChannelsCommand.class,
          BucketsCommand.class,
          NotificationsCommand.class,
          TreesCommand.class,
          MountCommand.class,
          UnmountCommand.class,
          ClusterCommand.class,
          NodesCommand.class,
          OriginsCommand.class,
          PoolCommand.class,
          PlanCommand.class,
          ScanCommand.class,
          HealCommand.class,
          PolicyCommand.class,
          RetentionCommand.class,
          TasksCommand.class,
          ExplainCommand.class,
          GcCommand.class,
          CacheCommand.class,
          UsersCommand.class,
          GroupsCommand.class,
          AccessPoliciesCommand.class,
          KeysCommand.class,
          TokensCommand.class,
          PasswordsCommand.class,
          AuditCommand.class,
          SystemCommand.class,
          LoggingCommand.class,
          CatalogCommand.class,
          RebuildCatalogCommand.class,
          ClusterKeyCommand.class,
          ExtractCommand.class,
          ImportCommand.class,
          BackupCommand.class,
          RestoreCommand.class,
          ProfilesCommand.class,
          CompletionCommand.class,
          DemoCommand.class,
          HelpCommand.class);

  private CommandRegistry() {}

  /// Returns the commands whose name is among `args`. Returns all commands if there is none, for
  /// spelling suggestions, or if the help or the completion script may be printed.
  static List<Class<?>> commandsFor(List<String> args) {
    var named = new ArrayList<Class<?>>();
    for (var command : COMMANDS) {
      if (args.contains(nameOf(command))) {
        named.add(command);
      }
    }
    var beforeCommand =
        args.stream().takeWhile(arg -> named.stream().noneMatch(c -> nameOf(c).equals(arg)));
    int topic = args.indexOf("help") + 1;
    boolean overview =
        beforeCommand.anyMatch(arg -> arg.equals("--help") || arg.equals("-h"))
            || (topic > 0 && (topic == args.size() || args.get(topic).startsWith("-")));
    return named.isEmpty() || overview ? COMMANDS : named;
  }

  private static String nameOf(Class<?> command) {
    return command.getAnnotation(Command.class).name();
  }
}
