package io.kintsugi.tool.recover;

import io.kintsugi.common.config.CommandText;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.RecoverOptions;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.ServeOptions;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.contract.metadata.JournalContract.StartRebuild;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.WrappedClusterKey;
import io.kintsugi.node.cluster.StoreGuard;
import io.kintsugi.tool.recover.DiskSurvey.Disk;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.ParseResult;

/// What a recovery starts from, after the checks that need no database.
///
/// @param diskArguments those that the recovered node needs
/// @param serveCommand the command that starts the recovered node
record RecoveryInput(
    NodeConfig config,
    StartRebuild request,
    DiskSurvey survey,
    List<String> diskArguments,
    String serveCommand) {
  /// Throws [StartupException] for input that cannot be recovered, before anything is created.
  static RecoveryInput check(
      RecoverOptions options, ParseResult parsed, NodeConfig config, Map<String, String> env) {
    if (config.cluster() != null) {
      throw refusal("these are the settings of a cluster node. " + DiskSurvey.CLUSTER_ADVICE);
    }
    if (config.shardOrigins().isEmpty()) {
      throw refusal(
          "no disks are given. Name one directory per disk, as in 'kintsugi recover --key-file"
              + " cluster.key /mnt/a /mnt/b /mnt/c', or list remote origins in a file for --config.");
    }
    requireNoRunningNode(config.dataDir());
    var arguments = options.diskArguments(env);
    var key = loadKey(config);
    var keys = KeyRing.of(key);
    // One disk's ring may be needed for the marker of another that has missed a rotation.
    for (var ring : new StoreGuard(config).findKeyRings()) {
      if (ring.formerKeyIds().contains(key.keyId())) {
        throw refusal(
            "the cluster key from %s %s"
                .formatted(keySource(parsed, config), ring.describeMismatch(key.keyId())));
      }
      keys.offer(ring, false);
    }
    var survey = readDisks(config, arguments, keys);
    survey
        .findProblem(keySource(parsed, config))
        .ifPresent(problem -> {
          throw refusal(problem);
        });
    requireNoOtherKey(config);
    survey
        .verified()
        .filter(disk -> DiskReader.isInUse(Path.of(disk.path())))
        .findFirst()
        .ifPresent(disk -> {
          throw diskInUse(disk);
        });
    var removed = survey.verified().filter(survey::isRemoved).map(Disk::path).toList();
    var current =
        arguments.stream()
            .filter(argument -> !removed.contains(ServeOptions.pathOf(argument).toString()))
            .toList();
    var needed = current.isEmpty() ? arguments : current;
    return new RecoveryInput(
        config, options.rebuildRequest(), survey, needed, CommandText.of("serve", parsed, needed));
  }

  static StartupException refusal(String reason) {
    return new StartupException("Cannot recover: " + reason);
  }

  static StartupException diskInUse(Disk disk) {
    return refusal(
        "another node is using %s. Stop it first: two nodes on the same disks delete each other's data."
            .formatted(disk.path()));
  }

  private static void requireNoRunningNode(Path dataDir) {
    try {
      if (Files.exists(dataDir)) {
        DataDirectoryLock.acquire(dataDir).close();
      }
    } catch (DatabaseSetupException e) {
      if (e.code() != DatabaseSetupException.Code.DATA_IN_USE) {
        throw e;
      }
      throw refusal(
          "a node or another recovery is running on %s. Stop it first, or rebuild the running node's catalog with 'kintsugi rebuild-catalog'."
              .formatted(dataDir));
    }
  }

  private static ClusterKey loadKey(NodeConfig config) {
    var supplied = config.secrets().clusterKey();
    if (supplied != null) {
      return supplied;
    }
    var file = config.clusterKeyFile();
    if (Files.notExists(file)) {
      throw refusal(
          "the cluster key is missing. Give a copy of the file cluster.key from the old data"
              + " directory with --key-file. Without it, 'kintsugi extract' can still copy the"
              + " unencrypted objects from unencrypted origins.");
    }
    var text = SecretFile.read(file).strip();
    if (WrappedClusterKey.parse(text).isPresent()) {
      return config.secrets().keyFiles().read(file);
    }
    try {
      return ClusterKey.parse(text);
    } catch (IllegalArgumentException _) {
      throw refusal(file + " is damaged. Move it away and give a copy of the key with --key-file.");
    }
  }

  private static String keySource(ParseResult parsed, NodeConfig config) {
    if (parsed.hasMatchedOption("--key-file")) {
      return parsed.matchedOption("--key-file").originalStringValues().getLast();
    }
    return config.secrets().clusterKey() != null && config.secrets().clusterKeyFile() == null
        ? "KINTSUGI_CLUSTER_KEY"
        : config.clusterKeyFile().toString();
  }

  /// Another key may be the only copy that another store has, so it is never replaced.
  private static void requireNoOtherKey(NodeConfig config) {
    var supplied = config.secrets().clusterKey();
    var stored = config.dataDir().resolve("cluster.key");
    if (supplied != null
        && Files.exists(stored)
        && !config.secrets().keyFiles().holds(stored, supplied)) {
      throw refusal(
          "%s holds another key, so this data directory belongs to another store. Move it away, or choose a new one with --data."
              .formatted(stored));
    }
  }

  private static DiskSurvey readDisks(NodeConfig config, List<String> arguments, KeyRing keys) {
    var roots =
        config.shardOrigins().stream()
            .filter(origin -> origin.kind() == OriginKind.LOCAL && origin.enabled())
            .map(origin -> Path.of(origin.settings().getOrDefault("path", "")))
            .toList();
    return DiskReader.survey(roots, arguments.stream().map(ServeOptions::pathOf).toList(), keys);
  }
}
