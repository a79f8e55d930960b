package io.kintsugi.tool.recover;

import io.kintsugi.common.config.CommandText;
import io.kintsugi.common.config.NodeCommands;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.RootPasswords;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.ServeOptions;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.SuppliedSecrets;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import io.kintsugi.node.MinioDriveCheck;
import io.kintsugi.node.ServerFiles;
import io.kintsugi.node.StartupPrerequisites;
import io.kintsugi.tool.cli.command.CommandContext;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Option;
import picocli.CommandLine.Unmatched;

/// The part of `kintsugi server` that precedes `serve`: it makes a data directory and disks of the
/// volumes, and recovers the data directory if its volume is lost.
///
/// @param serveArguments what `serve` is started with
public record VolumeStart(List<String> serveArguments, ServerFiles files) {
  /// The internal command to which `bin/minio.sh` translates MinIO's command line.
  public static final String COMMAND = "serve-volumes";

  private static final class Arguments {
    @Option(names = "--volume", required = true)
    private List<Path> volumes = new ArrayList<>();

    @Option(names = "--translated-file")
    private List<Path> translatedFiles = new ArrayList<>();

    @Unmatched private List<String> serveOptions = new ArrayList<>();
  }

  /// Blocks. Writes nothing unless the volumes and the settings are acceptable.
  public static VolumeStart prepare(
      String[] args, Map<String, String> env, PrintStream out, PrintStream err)
      throws InterruptedException {
    var arguments = CommandLine.populateCommand(new Arguments(), args);
    var roots = arguments.volumes.stream().map(root -> root.toAbsolutePath().normalize()).toList();
    var suppliedKey = SuppliedSecrets.resolve(env).clusterKey();
    var passwords = RootPasswords.fromEnvironment(env);
    var layout = VolumeLayout.plan(roots, suppliedKey, passwords);
    var serveArguments = concat(arguments.serveOptions, layout.toArguments(_ -> true));
    var config = resolve(serveArguments, env);
    DataDirectoryLock.requireOwnerIfRoot(config.dataDir(), System.getProperty("user.name"));
    MinioDriveCheck.checkFirstStart(config);

    layout.createDirectories();
    if (needsRecovery(layout, config)) {
      out.println(
          "The data directory is missing or incomplete, so it is recovered from the volumes.");
      recover(layout, config, arguments.serveOptions, env, out, err);
    }
    layout.removeOutdatedKeys(suppliedKey, passwords, err);
    // A copy that is no longer needed must still follow the password.
    var keyCopies =
        layout.volumes().stream()
            .map(volume -> volume.keyCopy(passwords))
            .filter(copy -> (roots.size() > 1 && suppliedKey == null) || copy.exists())
            .toList();
    return new VolumeStart(
        serveArguments,
        new ServerFiles(keyCopies, arguments.translatedFiles, () -> layout.protectKeys(passwords)));
  }

  private static NodeConfig resolve(List<String> serveArguments, Map<String, String> env) {
    var parser = NodeCommands.parser("serve");
    parser.parseArgs(serveArguments.toArray(String[]::new));
    ServeOptions options = parser.getCommand();
    return StartupPrerequisites.resolveConfig(() -> options.resolve(env));
  }

  private static boolean needsRecovery(VolumeLayout layout, NodeConfig config) {
    return layout.volumes().stream().anyMatch(ServerVolume::hasMarker)
        && (Files.exists(layout.home().recoveryMarker())
            || !DataDirectoryLock.hasBeenUsed(config.dataDir())
            || (lacksKey(config) && layout.copiedKey() != null));
  }

  private static boolean lacksKey(NodeConfig config) {
    return config.secrets().clusterKey() == null && Files.notExists(config.clusterKeyFile());
  }

  /// The marker makes the next start continue a recovery that was interrupted.
  private static void recover(
      VolumeLayout layout,
      NodeConfig config,
      List<String> options,
      Map<String, String> env,
      PrintStream out,
      PrintStream err)
      throws InterruptedException {
    var withKey = new HashMap<>(env);
    if (lacksKey(config) && layout.copiedKey() != null) {
      withKey.put("KINTSUGI_CLUSTER_KEY", layout.copiedKey().revealHex());
    }
    var locations = layout.toArguments(ServerVolume::hasMarker);
    var marker = layout.home().recoveryMarker();
    SecretFile.write(marker, "");
    int exitCode =
        RecoverCommand.runBeforeStart(
            out, err, withKey, concat(options, locations).toArray(String[]::new));
    // A recovery turns the log off.
    LoggingConfigurator.resetLevel("root");
    if (exitCode != CommandContext.EXIT_OK && exitCode != CommandContext.EXIT_DATA_LOSS) {
      throw new StartupException(
          "The next start tries again. To recover by hand, with the cluster key in FILE, run:\n"
              + "  kintsugi recover --key-file FILE "
              + locations.stream().map(CommandText::quote).collect(Collectors.joining(" ")));
    }
    try {
      Files.delete(marker);
      OwnerOnlyFiles.fsync(marker.getParent());
    } catch (IOException e) {
      throw new StartupException("Cannot remove " + marker + ": " + e, e);
    }
  }

  private static List<String> concat(List<String> first, List<String> second) {
    return Stream.concat(first.stream(), second.stream()).toList();
  }
}
