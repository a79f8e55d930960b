package io.kintsugi.node.cluster;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.NodeMode;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.filesystem.MountProbe;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.FormatStamp;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.core.format.FormatMismatch;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.OriginMarker.Decoded;
import io.kintsugi.core.format.SealedKeyRing;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a node from being used with another store than its own.
///
/// Two things name a node's store: the markers on its local disks, and a file in its data
/// directory, which still does so while the disks are not mounted. The markers are not
/// authenticated here, because another store may have another key.
public final class StoreGuard {
  private static final Logger LOG = LoggerFactory.getLogger(StoreGuard.class);
  private static final String STORE_FILE = "store-id";

  /// Exists from the generation of a cluster key until the store is recorded.
  public static final String NEW_KEY_FILE = "key-is-new";

  /// A disk that takes longer is examined when its origin responds.
  private static final Duration DISK_TIMEOUT = Duration.ofSeconds(2);

  private final NodeConfig config;
  private final Path storeFile;
  private final boolean keyExisted;
  private final @Nullable String rememberedStore;
  private volatile boolean recorded;

  /// Must be created before the node generates a cluster key. Blocks.
  public StoreGuard(NodeConfig config) {
    this.config = config;
    storeFile = config.dataDir().resolve(STORE_FILE);
    keyExisted = Files.exists(config.clusterKeyFile());
    var content = Files.exists(storeFile) ? SecretFile.read(storeFile).strip() : "";
    rememberedStore = content.isEmpty() ? null : content;
  }

  /// Refuses a data directory or local disks in another store format before anything is written.
  /// The directory lock and the origins repeat this for themselves. Blocks.
  ///
  /// One wrong disk must not keep an existing store from starting, so disks are refused only for a
  /// new data directory, and only if none has the current format.
  ///
  /// @param everyDisk refuses any such disk instead
  /// @throws DatabaseSetupException with OLDER_FORMAT or NEWER_FORMAT
  public static void requireCurrentFormat(NodeConfig config, boolean everyDisk) {
    FormatStamp.requireCurrent(config.dataDir());
    if (!everyDisk && DataDirectoryLock.hasBeenUsed(config.dataDir())) {
      return;
    }
    var markers = probeDisks(config, StoreGuard::readMarker);
    if (everyDisk || markers.values().stream().noneMatch(Decoded.Foreign.class::isInstance)) {
      markers.forEach((disk, marker) -> {
        if (marker instanceof Decoded.OtherFormat(var mismatch)) {
          throw DatabaseSetupException.of("The origin at " + disk, mismatch);
        }
      });
    }
  }

  /// Returns whether all local disks with a marker have the format of an earlier release. One among
  /// newer disks has only missed the upgrade. Blocks.
  public static boolean hasOutdatedDisks(NodeConfig config) {
    var formats = probeDisks(config, disk -> readValidMarker(disk).map(OriginMarker::format));
    return !formats.isEmpty() && !formats.containsValue(FormatMismatch.CURRENT);
  }

  public boolean keyExisted() {
    return keyExisted;
  }

  /// Returns what suggests that this node has a store although its disks look blank, or null.
  /// Blocks.
  public @Nullable String findFoundingDoubt() {
    if (rememberedStore != null) {
      return "this data directory was used with store " + rememberedStore;
    }
    boolean keySupplied = keyExisted && Files.notExists(config.dataDir().resolve(NEW_KEY_FILE));
    if (!keySupplied || config.mode() != NodeMode.SERVE || config.cluster() != null) {
      return null;
    }
    var unmounted = probeDisks(config, this::findUnmounted).values();
    return unmounted.isEmpty()
        ? null
        : "a cluster key was supplied and no disk is mounted at " + String.join(", ", unmounted);
  }

  /// An empty mount point is a directory of the root file system.
  private Optional<String> findUnmounted(Path disk) {
    var existing = disk;
    while (Files.notExists(existing) && existing.getParent() != null) {
      existing = existing.getParent();
    }
    try {
      return !disk.startsWith(config.dataDir().toAbsolutePath())
              && Files.getAttribute(existing, "unix:dev")
                  .equals(Files.getAttribute(Path.of("/"), "unix:dev"))
          ? Optional.of(disk.toString())
          : Optional.empty();
    } catch (IOException _) {
      return Optional.empty();
    }
  }

  /// Returns why the node must not use a database that holds this store, or null. Blocks.
  @Nullable String findConflict(String databaseStore) {
    return JoinPolicy.findStoreConflict(
        databaseStore,
        probeDisks(config, disk -> readValidMarker(disk).map(OriginMarker::clusterId)),
        rememberedStore,
        storeFile.toString(),
        config.cluster() != null);
  }

  /// Returns the key rings in the markers of the local disks, unverified. Blocks.
  public Collection<SealedKeyRing> findKeyRings() {
    return probeDisks(config, disk -> readValidMarker(disk).map(OriginMarker::keyRing)).values();
  }

  private static Optional<OriginMarker> readValidMarker(Path disk) {
    return readMarker(disk)
        .map(decoded -> decoded instanceof Decoded.Foreign(var marker) ? marker : null);
  }

  private static Optional<Decoded> readMarker(Path disk) {
    try (var in = Files.newInputStream(disk.resolve(OriginMarker.FILE_NAME))) {
      return Optional.of(
          OriginMarker.decodeUnauthenticated(in.readNBytes(OriginMarker.MAX_BYTES + 1)));
    } catch (IOException _) {
      return Optional.empty();
    }
  }

  /// Examines the configured local disks in parallel, and omits those that hang.
  private static <T> Map<String, T> probeDisks(
      NodeConfig config, Function<Path, Optional<T>> probe) {
    var probes = new LinkedHashMap<Path, MountProbe<Optional<T>>>();
    localDisks(config).forEach(disk -> probes.put(disk, new MountProbe<>(() -> probe.apply(disk))));
    long deadlineNanos = System.nanoTime() + DISK_TIMEOUT.toNanos();
    var results = new LinkedHashMap<String, T>();
    probes.forEach((disk, running) ->
        running
            .await(Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime())))
            .flatMap(Function.identity())
            .ifPresent(result -> results.put(disk.toString(), result)));
    return results;
  }

  private static List<Path> localDisks(NodeConfig config) {
    return config.shardOrigins().stream()
        .filter(origin -> origin.kind() == OriginKind.LOCAL && origin.enabled())
        .map(origin -> Path.of(origin.settings().getOrDefault("path", "")).toAbsolutePath())
        .toList();
  }

  /// Records the store once it is in service. In a cluster, also repeats the check of the disks,
  /// which may be mounted late; the journal does that for a single node, and fences it.
  ///
  /// @param onConflict runs if the node must leave the cluster
  public void watch(Vertx vertx, Runnable onConflict) {
    var bus = new VertxMessageBus(vertx);
    Runnable check =
        () ->
            check(vertx, bus, onConflict)
                .onFailure(cause -> LOG.debug("Failed to check the node's store", cause));
    bus.subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> check.run());
    bus.subscribe(
        OriginContract.ORIGIN_CHANGED,
        origin -> {
          if (!recorded || origin.marker() == MarkerState.FOREIGN) {
            check.run();
          }
        });
    check.run();
  }

  private Future<?> check(Vertx vertx, MessageBus bus, Runnable onConflict) {
    var catalog = bus.request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
    var origins = bus.request(OriginContract.LIST_ORIGINS, new ListOrigins());
    return Future.all(catalog, origins)
        .compose(_ -> {
          if (!catalog.result().fence().isUnfenced()) {
            return Future.succeededFuture();
          }
          boolean hasForeignDisk =
              origins.result().origins().stream()
                  .anyMatch(origin ->
                      origin.marker() == MarkerState.FOREIGN
                          && config.node().equals(origin.attachedNode()));
          boolean inUse = origins.result().origins().stream().anyMatch(origin -> origin.owned());
          var store = catalog.result().clusterId();
          return vertx.executeBlocking(() -> {
            var conflict = hasForeignDisk && config.cluster() != null ? findConflict(store) : null;
            if (conflict != null) {
              LOG.error("Node is leaving the cluster reason=\"{}\"", conflict);
              onConflict.run();
            } else if (inUse && !recorded) {
              if (!store.equals(rememberedStore)) {
                SecretFile.write(storeFile, store + "\n");
                Files.deleteIfExists(config.dataDir().resolve(NEW_KEY_FILE));
              }
              recorded = true;
            }
            return true;
          });
        });
  }
}
