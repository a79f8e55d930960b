package io.kintsugi.tool.cli;

import io.kintsugi.tool.cli.command.CompletionCommand;
import io.kintsugi.tool.cli.command.HelpCommand;
import io.kintsugi.tool.cli.command.ProfilesCommand;
import io.kintsugi.tool.cli.command.access.AccessPoliciesCommand;
import io.kintsugi.tool.cli.command.access.AuditCommand;
import io.kintsugi.tool.cli.command.access.GroupsCommand;
import io.kintsugi.tool.cli.command.access.KeysCommand;
import io.kintsugi.tool.cli.command.access.PasswordsCommand;
import io.kintsugi.tool.cli.command.access.TokensCommand;
import io.kintsugi.tool.cli.command.access.UsersCommand;
import io.kintsugi.tool.cli.command.bucket.BucketsCommand;
import io.kintsugi.tool.cli.command.bucket.CacheCommand;
import io.kintsugi.tool.cli.command.bucket.ExplainCommand;
import io.kintsugi.tool.cli.command.bucket.ImportCommand;
import io.kintsugi.tool.cli.command.bucket.TreesCommand;
import io.kintsugi.tool.cli.command.maintenance.GcCommand;
import io.kintsugi.tool.cli.command.maintenance.HealCommand;
import io.kintsugi.tool.cli.command.maintenance.PolicyCommand;
import io.kintsugi.tool.cli.command.maintenance.RetentionCommand;
import io.kintsugi.tool.cli.command.maintenance.ScanCommand;
import io.kintsugi.tool.cli.command.maintenance.SystemCommand;
import io.kintsugi.tool.cli.command.monitoring.AlertsCommand;
import io.kintsugi.tool.cli.command.monitoring.ChannelsCommand;
import io.kintsugi.tool.cli.command.monitoring.MetricsCommand;
import io.kintsugi.tool.cli.command.monitoring.NotificationsCommand;
import io.kintsugi.tool.cli.command.monitoring.RulesCommand;
import io.kintsugi.tool.cli.command.monitoring.SilencesCommand;
import io.kintsugi.tool.cli.command.monitoring.WorkersCommand;
import io.kintsugi.tool.cli.command.pool.ClusterCommand;
import io.kintsugi.tool.cli.command.pool.LoggingCommand;
import io.kintsugi.tool.cli.command.pool.NodesCommand;
import io.kintsugi.tool.cli.command.pool.OriginsCommand;
import io.kintsugi.tool.cli.command.pool.PoolCommand;
import io.kintsugi.tool.cli.command.recovery.BackupCommand;
import io.kintsugi.tool.cli.command.recovery.CatalogCommand;
import io.kintsugi.tool.cli.command.recovery.ClusterKeyCommand;
import io.kintsugi.tool.cli.command.recovery.ExtractCommand;
import io.kintsugi.tool.cli.command.recovery.RebuildCatalogCommand;
import io.kintsugi.tool.cli.command.recovery.RestoreCommand;
import io.kintsugi.tool.cli.command.status.DurabilityCommand;
import io.kintsugi.tool.cli.command.status.HealthCommand;
import io.kintsugi.tool.cli.command.status.PlanCommand;
import io.kintsugi.tool.cli.command.status.StatusCommand;
import io.kintsugi.tool.cli.command.status.TasksCommand;
import io.kintsugi.tool.cli.demo.DemoCommand;
import io.kintsugi.tool.cli.mount.MountCommand;
import io.kintsugi.tool.cli.mount.UnmountCommand;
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
            || named.contains(CompletionCommand.class)
            || (topic > 0 && (topic == args.size() || args.get(topic).startsWith("-")));
    return named.isEmpty() || overview ? COMMANDS : named;
  }

  private static String nameOf(Class<?> command) {
    return command.getAnnotation(Command.class).name();
  }
}
