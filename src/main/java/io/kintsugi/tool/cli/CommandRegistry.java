package io.kintsugi.tool.cli;

import io.kintsugi.tool.cli.command.CompletionCommand;
import io.kintsugi.tool.cli.command.HelpCommand;
import io.kintsugi.tool.cli.command.ProfilesCommand;
import io.kintsugi.tool.cli.command.access.KeysCommand;
import io.kintsugi.tool.cli.command.access.TokensCommand;
import io.kintsugi.tool.cli.command.access.UsersCommand;
import io.kintsugi.tool.cli.command.bucket.BucketsCommand;
import io.kintsugi.tool.cli.command.bucket.ImportCommand;
import io.kintsugi.tool.cli.command.bucket.ReplicationCommand;
import io.kintsugi.tool.cli.command.bucket.TreesCommand;
import io.kintsugi.tool.cli.command.maintenance.ExpiryCommand;
import io.kintsugi.tool.cli.command.maintenance.GcCommand;
import io.kintsugi.tool.cli.command.maintenance.HealCommand;
import io.kintsugi.tool.cli.command.maintenance.PolicyCommand;
import io.kintsugi.tool.cli.command.maintenance.ScanCommand;
import io.kintsugi.tool.cli.command.maintenance.SystemCommand;
import io.kintsugi.tool.cli.command.monitoring.AlertsCommand;
import io.kintsugi.tool.cli.command.monitoring.MetricsCommand;
import io.kintsugi.tool.cli.command.monitoring.TraceCommand;
import io.kintsugi.tool.cli.command.pool.ClassesCommand;
import io.kintsugi.tool.cli.command.pool.ClusterCommand;
import io.kintsugi.tool.cli.command.pool.NodesCommand;
import io.kintsugi.tool.cli.command.pool.OriginsCommand;
import io.kintsugi.tool.cli.command.pool.PoolCommand;
import io.kintsugi.tool.cli.command.recovery.BackupCommand;
import io.kintsugi.tool.cli.command.recovery.ClusterKeyCommand;
import io.kintsugi.tool.cli.command.recovery.ExtractCommand;
import io.kintsugi.tool.cli.command.recovery.RebuildCatalogCommand;
import io.kintsugi.tool.cli.command.status.DurabilityCommand;
import io.kintsugi.tool.cli.command.status.StatusCommand;
import io.kintsugi.tool.cli.command.status.TasksCommand;
import io.kintsugi.tool.cli.demo.DemoCommand;
import io.kintsugi.tool.cli.mount.MountCommand;
import io.kintsugi.tool.cli.mount.UnmountCommand;
import java.util.List;
import picocli.CommandLine.Command;

/// Lists the top-level commands.
///
/// Picocli inspects every registered command by reflection, which takes longer than most commands
/// run. An invocation therefore registers only the commands that its arguments name.
final class CommandRegistry {
  /// The text of `kintsugi --help`. It fits one screen, and names each command once.
  static final String OVERVIEW =
      """
      Usage: kintsugi [--url URL] [--token-file FILE] [--json] COMMAND

      Everyday commands:
        serve       Runs a node on your disks.
        dev         Runs a node for trying things out, without TLS or tokens.
        demo        Damages a temporary store and shows it healing.
        status      Shows capacity, objects, durability and health.
        origins     Adds, replaces and drains disks and remote storage.
        buckets     Creates and configures buckets.
        keys        Creates and revokes S3 keys.
        scan        Checks the stored data, so that damage is repaired.
        tasks       Shows, pauses and cancels background work.
        alerts      Shows what needs attention, and sets who is notified.

      More commands, by task:
        Data:       import, replication, trees, mount, unmount, expiry
        Health:     durability, heal, policy, metrics, trace, system
        Growth:     pool, classes, gc, cluster, nodes
        Access:     users, tokens
        Recovery:   cluster-key, backup, recover, rebuild-catalog, extract
        Setup:      config, profiles, class-cache, completion, help

      For processes that you deploy by hand:
        certs       Issues the certificates of cluster nodes.
        control     Runs a standalone analytics control process.
        worker      Runs a standalone analytics worker.
        server      Runs a node from MinIO's command line and variables.

      Run 'kintsugi help COMMAND' for its subcommands and options.
      Exit codes: 0 success, 1 failed, 2 bad usage, 3 data lost, 4 no redundancy left.
      """;

  /// The commands of the client. The launcher passes the others to the server's entry point.
  static final List<Class<?>> COMMANDS =
      List.of(
          StatusCommand.class,
          DurabilityCommand.class,
          MetricsCommand.class,
          TraceCommand.class,
          AlertsCommand.class,
          BucketsCommand.class,
          TreesCommand.class,
          MountCommand.class,
          UnmountCommand.class,
          ClusterCommand.class,
          NodesCommand.class,
          OriginsCommand.class,
          PoolCommand.class,
          ClassesCommand.class,
          ScanCommand.class,
          HealCommand.class,
          PolicyCommand.class,
          ExpiryCommand.class,
          TasksCommand.class,
          GcCommand.class,
          UsersCommand.class,
          KeysCommand.class,
          TokensCommand.class,
          SystemCommand.class,
          RebuildCatalogCommand.class,
          ClusterKeyCommand.class,
          ExtractCommand.class,
          ImportCommand.class,
          ReplicationCommand.class,
          BackupCommand.class,
          ProfilesCommand.class,
          CompletionCommand.class,
          DemoCommand.class,
          HelpCommand.class);

  private CommandRegistry() {}

  /// Returns the commands whose name is among `args`. Returns all commands for the completion
  /// script, and for spelling suggestions if none is named.
  static List<Class<?>> commandsFor(List<String> args) {
    var named =
        COMMANDS.stream()
            .filter(command -> args.contains(command.getAnnotation(Command.class).name()))
            .toList();
    return named.isEmpty() || named.contains(CompletionCommand.class) ? COMMANDS : named;
  }
}
