package io.kintsugi.node;

import io.kintsugi.common.config.ClusterKeyFiles;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.verticle.ProcessKeyRings;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.metadata.KeyRingContract.ClusterKeyText;
import io.kintsugi.contract.metadata.KeyRingContract.GetClusterKey;
import io.kintsugi.contract.metadata.KeyRingContract.RingAdopted;
import io.kintsugi.contract.metadata.KeyRingContract.SwapKeyRing;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SealedKeyRing;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the [KeyRing] of a node equal to the catalog's, and stores it in the data directory
/// together with the cluster key that opens it. See docs/design/key-rotation.md. All methods block.
///
/// The newer of two versions wins, so a lost or restored database gets its ring back from the
/// nodes. A node that finds no ring creates one, which the origins' ring replaces if they turn out
/// to hold a store. A new cluster key is written before the ring that needs it, and replaces the
/// old one after.
final class KeyRingKeeper {
  private static final Logger LOG = LoggerFactory.getLogger(KeyRingKeeper.class);
  private static final long POLL_SECONDS = 5;

  private final NodeConfig config;
  private final MessageBus bus;
  private final Path ringFile;
  private final ClusterKeyFiles keyFiles;
  private final KeyRing keys;
  private final KeyCopyKeeper copies;
  private final ScheduledExecutorService executor =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().daemon().name("key-ring").factory());

  /// The ring that was last known to agree with the catalog.
  private @Nullable SealedKeyRing synced;

  private volatile boolean saved;

  /// Loads the cluster keys, of which there must be one.
  KeyRingKeeper(NodeConfig config, List<ClusterKeyCopy> keyCopies, MessageBus bus) {
    this.config = config;
    this.bus = bus;
    keyFiles = config.secrets().keyFiles();
    ringFile = config.dataDir().resolve("key-ring");
    keys = KeyRing.of(keyFiles.read(config.clusterKeyFile()));
    otherKeys().forEach(keys::addClusterKey);
    Stream.of(config.newClusterKeyFile(), config.rotatedClusterKeyFile())
        .forEach(file -> keyFiles.find(file).ifPresent(keys::addClusterKey));
    copies = new KeyCopyKeeper(keyCopies, keys);
    ProcessKeyRings.register(config.clusterKeyFile(), keys);
  }

  KeyRing keys() {
    return keys;
  }

  /// Returns the key from the environment and that of the data directory.
  private List<ClusterKey> otherKeys() {
    var stored = config.dataDir().resolve("cluster.key");
    return Stream.concat(
            Stream.ofNullable(config.secrets().clusterKey()), keyFiles.find(stored).stream())
        .distinct()
        .toList();
  }

  /// Chooses the ring to start with. Throws if the node's key is not one of the store's.
  ///
  /// @param onDisks the rings of the local disks, which count while the catalog is empty
  void open(Supplier<Collection<SealedKeyRing>> onDisks) {
    boolean empty = isCatalogEmpty();
    var stored = swap(null, null);
    var local = readRingFile();
    // A start with a wrong key may have left its ring in an empty database.
    boolean abandoned =
        stored != null
            && empty
            && keys.open(stored) == null
            && (local == null
                ? config.cluster() == null
                : local.lineage() != stored.lineage() && keys.open(local) != null);
    var newest =
        abandoned || stored == null || (local != null && local.isNewerThan(stored))
            ? local
            : stored;
    requireKeyOf(newest);
    var candidates = new ArrayList<@Nullable SealedKeyRing>();
    Collections.addAll(candidates, empty ? stored : local, empty ? local : stored);
    if (empty) {
      candidates.addAll(onDisks.get());
    }
    candidates.stream().filter(Objects::nonNull).forEach(ring -> keys.offer(ring, true));
    synced = empty ? stored : keys.sealed();
    if (keys.sealed() == null && newest == null) {
      synced = SealedKeyRing.create(keys.current(), new SecureRandom());
      keys.offer(synced, true);
    }
    if (abandoned) {
      swap(stored, keys.sealed());
    }
    copies.catchUp(onDisks);
  }

  private void requireKeyOf(@Nullable SealedKeyRing ring) {
    var given = otherKeys();
    if (given.size() > 1
        && (ring == null || !given.stream().allMatch(key -> ring.knows(key.keyId())))) {
      throw new StartupException(
          "KINTSUGI_CLUSTER_KEY differs from %s. Keep only the key that the origins were written with."
              .formatted(config.dataDir().resolve("cluster.key")));
    }
    // Another node can supply the successor of a former key.
    if (ring != null
        && keys.open(ring) == null
        && (config.cluster() == null || !ring.knows(given.getFirst().keyId()))) {
      throw wrongKey(ring);
    }
    if (ring != null
        && ring.formerKeyIds().contains(given.getFirst().keyId())
        && config.secrets().clusterKey() != null) {
      LOG.warn("The supplied cluster key was replaced by a rotation; supply the new one instead");
    }
  }

  private ClusterKeyException wrongKey(SealedKeyRing ring) {
    return new ClusterKeyException(
        "Cannot start: the cluster key does not verify this store. It "
            + ring.describeMismatch(keyFiles.read(config.clusterKeyFile()).keyId()));
  }

  private @Nullable SealedKeyRing readRingFile() {
    try {
      return Files.exists(ringFile) ? SealedKeyRing.parse(SecretFile.read(ringFile).strip()) : null;
    } catch (IllegalArgumentException _) {
      LOG.warn("Ignoring the damaged copy of the key ring file={}", ringFile);
      return null;
    }
  }

  /// Agrees with the catalog now, and whenever something may have changed. Other nodes must be
  /// reachable from here on.
  void start(Context context) {
    context.runOnContext(_ -> {
      bus.handle(
          KeyRingContract.SYNC_KEYS,
          _ ->
              Future.fromCompletionStage(CompletableFuture.runAsync(this::sync, executor), context)
                  .map(new EmptyResponse()));
      bus.handle(
          KeyRingContract.GET_CLUSTER_KEY,
          request -> {
            var key = keys.findClusterKey(request.keyId());
            return Future.succeededFuture(new ClusterKeyText(key == null ? null : key.revealHex()));
          });
      bus.subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> syncSoon());
      // The volume of an origin may have been replaced.
      bus.subscribe(OriginContract.ORIGIN_CHANGED, _ -> copies.doubt());
    });
    sync();
    keys.setListener(() -> {
      bus.publish(KeyRingContract.RING_ADOPTED, new RingAdopted());
      syncSoon();
    });
    var _ =
        executor.scheduleWithFixedDelay(
            this::syncIfDue, POLL_SECONDS, POLL_SECONDS, TimeUnit.SECONDS);
  }

  void stop() {
    executor.shutdown();
  }

  void syncSoon() {
    saved = false;
    try {
      executor.execute(this::syncIfDue);
    } catch (RejectedExecutionException _) {
      // The node is stopping.
    }
  }

  private void syncIfDue() {
    try {
      copies.renewIfInDoubt();
      if (!saved || config.cluster() != null) {
        sync();
      }
    } catch (ClusterKeyException | StartupException e) {
      LOG.warn("Cannot follow the key ring cause=\"{}\"", e.getMessage());
    } catch (RuntimeException e) {
      LOG.debug("Key ring not compared with the catalog", e);
    }
  }

  private synchronized void sync() {
    var ring = swap(null, null);
    var held = keys.sealed();
    while (held != null
        && !held.equals(ring)
        && (ring == null
            || held.isNewerThan(ring)
            || (held.lineage() != ring.lineage() && !held.equals(synced)))) {
      ring = swap(ring, held);
    }
    Objects.requireNonNull(ring).keyIds().forEach(this::fetchClusterKey);
    keys.offer(ring, true);
    if (keys.open(ring) == null) {
      throw wrongKey(ring);
    }
    synced = ring;
    copies.renew();
    // Until the store exists, the ring is provisional and must not replace a stored one.
    if (ring.version() > 1 || !isCatalogEmpty()) {
      save(ring);
    }
  }

  private boolean isCatalogEmpty() {
    return bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster()).await().empty();
  }

  private @Nullable SealedKeyRing swap(
      @Nullable SealedKeyRing expected, @Nullable SealedKeyRing next) {
    var request = new SwapKeyRing(Objects.toString(expected, null), Objects.toString(next, null));
    var text = bus.request(KeyRingContract.SWAP_KEY_RING, request).await().text();
    return text == null ? null : SealedKeyRing.parse(text);
  }

  private void fetchClusterKey(int keyId) {
    if (config.cluster() == null || keys.findClusterKey(keyId) != null) {
      return;
    }
    for (var node :
        bus.request(CatalogNodeContract.LIST_NODE_ROWS, new ListNodeRows()).await().rows()) {
      if (node.live() && !node.name().equals(config.node()) && keys.findClusterKey(keyId) == null) {
        var hex =
            bus.request(
                    KeyRingContract.GET_CLUSTER_KEY.onNode(node.name()), new GetClusterKey(keyId))
                .otherwise(new ClusterKeyText(null))
                .await()
                .hex();
        if (hex != null) {
          keys.addClusterKey(ClusterKey.parse(hex));
        }
      }
    }
  }

  /// A key file that the operator supplies is never written. Its successor stays in the data
  /// directory until the operator has supplied that too.
  private void save(SealedKeyRing ring) {
    var ownFile =
        config.secrets().clusterKeyFile() == null
            ? config.clusterKeyFile()
            : config.rotatedClusterKeyFile();
    var newest = keys.findClusterKey(ring.keyIds().getLast());
    boolean isConfigured = Objects.equals(newest, keyFiles.read(config.clusterKeyFile()));
    var unsaved =
        isConfigured || Objects.equals(newest, keyFiles.find(ownFile).orElse(null)) ? null : newest;
    if (unsaved != null && !keyFiles.holds(config.newClusterKeyFile(), unsaved)) {
      keyFiles.write(config.newClusterKeyFile(), unsaved);
    }
    writeIfChanged(ringFile, ring.toString());
    if (ring.pendingKeyId() == null) {
      if (unsaved != null) {
        CrashPoint.KEYS_STORED.hit();
        keyFiles.write(ownFile, unsaved);
        LOG.info("Cluster key replaced keyId={}", ClusterKey.formatId(unsaved.keyId()));
      }
      delete(config.newClusterKeyFile());
      if (isConfigured) {
        delete(config.rotatedClusterKeyFile());
      }
    }
    saved = true;
  }

  private static void delete(Path file) {
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      throw new StartupException("Cannot remove " + file + ": " + e, e);
    }
  }

  private static void writeIfChanged(Path file, String text) {
    if (Files.notExists(file) || !SecretFile.read(file).strip().equals(text)) {
      SecretFile.write(file, text + "\n");
    }
  }
}
