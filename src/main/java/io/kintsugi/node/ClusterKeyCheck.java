package io.kintsugi.node;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.contract.origin.OriginJournalContract.ListJournal;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.node.cluster.StoreGuard;
import io.vertx.core.Future;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Installs or generates the cluster key. Keeps a single node that has no key yet from storing one
/// that its origins were not written with, which would stand in the way of a recovery. All methods
/// block.
final class ClusterKeyCheck {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterKeyCheck.class);

  private final NodeConfig config;
  private final boolean keyIsNew;

  /// Must be called before the node stores a key.
  ClusterKeyCheck(NodeConfig config) {
    this.config = config;
    // A dangling symlink may point to an unmounted volume.
    keyIsNew =
        config.cluster() == null
            && !Files.exists(config.clusterKeyFile(), LinkOption.NOFOLLOW_LINKS);
  }

  /// Refuses to generate a key if a local disk depends on one.
  void checkDisks(Future<Void> cancelled) {
    if (keyIsNew
        && config.secrets().clusterKey() == null
        && config.shardOrigins().stream()
            .filter(origin -> origin.kind() == OriginKind.LOCAL)
            .map(origin -> Path.of(origin.settings().getOrDefault("path", "")))
            .anyMatch(path -> StartupPrerequisites.hasMarker(path, cancelled))) {
      throw ClusterKeyException.missing(config.clusterKeyFile());
    }
  }

  /// Stores a key that the environment gives by value, unless the data directory has one.
  void installSupplied() {
    var supplied = config.secrets().clusterKey();
    if (supplied != null && !Files.exists(config.clusterKeyFile(), LinkOption.NOFOLLOW_LINKS)) {
      config.secrets().keyFiles().write(config.clusterKeyFile(), supplied);
    }
  }

  /// Generates a key if there is none, unless existing origins were written with one.
  ///
  /// @param catalog reaches the catalog if that is running. It knows the origins that are remote or
  ///   down, whose marker files cannot be checked
  void generateIfMissing(@Nullable MessageBus catalog) {
    var file = config.clusterKeyFile();
    // A dangling symlink may point to an unmounted volume and must not be replaced.
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    if (catalog != null && !NodeStatusReader.listOriginRows(catalog).isEmpty()) {
      throw ClusterKeyException.missing(file);
    }
    SecretFile.write(config.dataDir().resolve(StoreGuard.NEW_KEY_FILE), "");
    config.secrets().keyFiles().write(file, ClusterKey.generate(new SecureRandom()));
    LOG.info(
        "Generated a cluster key; back it up, since data cannot be verified without it file={}",
        file);
  }

  void warnIfExposed() {
    var file = config.clusterKeyFile();
    if (SecretFile.isReadableByOthers(file)) {
      LOG.warn("Cluster key is readable by other users; run chmod 600 on it file={}", file);
    }
  }

  /// Removes the new key again if origins hold a store and it verifies none of them. This covers
  /// remote origins, which cannot be opened without a key, and a wrong `KINTSUGI_CLUSTER_KEY`.
  void checkOrigins(MessageBus bus) {
    if (!keyIsNew) {
      return;
    }
    var unverified = new ArrayList<String>();
    for (var origin :
        bus.request(OriginContract.LIST_ORIGINS, new ListOrigins()).await().origins()) {
      var files = origin.marker() == MarkerState.FOREIGN ? listJournal(bus, origin) : null;
      if (origin.owned() || (files != null && files.clusterId() != null)) {
        return;
      }
      if (files != null && (files.membership() != null || !files.files().isEmpty())) {
        unverified.add(origin.id());
      }
    }
    if (!unverified.isEmpty()) {
      removeKey();
      throw config.secrets().clusterKey() == null
          ? ClusterKeyException.missing(config.clusterKeyFile())
          : new ClusterKeyException(
              "The supplied cluster key is not the key that the origins %s were written with. Restore that from a backup."
                  .formatted(String.join(", ", unverified)));
    }
  }

  private static @Nullable JournalFiles listJournal(MessageBus bus, OriginState origin) {
    try {
      return bus.request(OriginJournalContract.LIST_JOURNAL.at(origin.id()), new ListJournal())
          .await();
    } catch (KintsugiException _) {
      return null;
    }
  }

  /// Removes the key if this start has stored it.
  void removeKey() {
    try {
      if (keyIsNew) {
        Files.deleteIfExists(config.clusterKeyFile());
        Files.deleteIfExists(config.dataDir().resolve(StoreGuard.NEW_KEY_FILE));
      }
    } catch (IOException e) {
      throw new StartupException("Cannot remove " + config.clusterKeyFile() + ": " + e, e);
    }
  }
}
