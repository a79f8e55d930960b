package io.kintsugi.storage.origin.registry;

import static java.util.stream.Collectors.toMap;

import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.DiskMove;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListDiskMoves;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListOriginOwners;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.MoveDisk;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.MoveStamp;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ReinstateDisk;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDefinitions;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.GetIoCounters;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginDefinitionMerger;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Accepted;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Refused;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Slot;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Transfer;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Verdict;
import io.kintsugi.storage.origin.registry.NodeIdentityFiles.DiskContent;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Recognizes the local disks of a cluster node by their markers, and takes over those that come
/// from other nodes. [DiskAssignmentPolicy] decides.
///
/// A move stamps the disk, then records the stamp in the catalog, and leaves the claim to the next
/// heartbeat. A stamp that is newer than the catalog's is valid, so after a crash between any two
/// steps, any node can repeat the move.
final class ClusterDiskLocator {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterDiskLocator.class);
  private static final long OWNER_TIMEOUT_MILLIS = 2_000;

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final NodeIdentityFiles files;
  private final OriginRegistry registry;

  ClusterDiskLocator(
      RuntimeEnvironment env, KeyRing keys, NodeIdentityFiles files, OriginRegistry registry) {
    this.env = env;
    this.keys = keys;
    this.files = files;
    this.registry = registry;
  }

  /// Compares the disks with the catalog, and changes nothing.
  ///
  /// @param reinstalled whether the node is starting on a new data directory
  Future<Survey> survey(
      List<OriginDefinition> disks, @Nullable String formerName, boolean reinstalled) {
    var bus = env.bus();
    var cluster = bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster());
    var rows = bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var stored = bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions());
    return Future.all(cluster, rows, stored)
        .compose(_ ->
            new Survey(cluster.result(), rows.result().rows(), stored.result().rows(), formerName)
                .load(disks, reinstalled));
  }

  /// The node's disks, as compared with one state of the catalog.
  final class Survey {
    private final Cluster cluster;
    private final @Nullable String formerName;
    private final Map<String, OriginRow> rows;
    private final Map<String, DefinitionRow> storedDisks;
    private final Map<String, OriginOwner> owners = new HashMap<>();
    private final Map<String, DiskMove> moves = new HashMap<>();
    private final Set<String> runningIds = new HashSet<>();
    private final List<Slot> slots = new ArrayList<>();
    private final Map<String, String> foundPaths = new HashMap<>();
    private List<Verdict> verdicts = List.of();

    private Survey(
        Cluster cluster,
        List<OriginRow> originRows,
        List<DefinitionRow> stored,
        @Nullable String formerName) {
      this.cluster = cluster;
      this.formerName = formerName;
      rows = originRows.stream().collect(toMap(OriginRow::originId, row -> row));
      storedDisks =
          stored.stream()
              .filter(row -> DiskIdentifier.isDisk(row.definition()))
              .collect(toMap(row -> row.definition().id(), registry::resolveStoredPath));
    }

    private Future<Survey> load(List<OriginDefinition> disks, boolean reinstalled) {
      var reads = disks.stream().map(disk -> readSlot(disk, reinstalled)).toList();
      return Future.all(reads)
          .onSuccess(_ -> reads.forEach(read -> slots.add(read.result())))
          .compose(_ -> loadDirectory())
          .compose(_ -> findRunningOwners())
          .compose(_ -> {
            verdicts = policy().assign(slots);
            return Future.all(accepted().stream().map(this::checkStoredPath).toList());
          })
          .map(this);
    }

    private Future<Slot> readSlot(OriginDefinition disk, boolean reinstalled) {
      var path = DriverFactory.location(disk);
      return (disk.enabled() ? files.readDisk(path) : Future.succeededFuture(DiskContent.absent()))
          .map(content ->
              new Slot(
                  disk.id(),
                  path,
                  currentId(content),
                  content.stamp(),
                  disk.enabled() && (reinstalled || content.mountPoint())));
    }

    private @Nullable String currentId(DiskContent content) {
      if (!(OriginMarker.decodeAnyCluster(content.marker().getBytes(), keys)
          instanceof OriginMarker.Decoded.Authentic(var marker))) {
        return null;
      }
      var row = rows.get(marker.originId());
      boolean current =
          marker.clusterId().equals(cluster.clusterId())
              && (row == null || row.incarnation().equals(marker.incarnation()));
      return rows.isEmpty() || current ? marker.originId() : null;
    }

    private Future<?> loadDirectory() {
      var bus = env.bus();
      var listed = bus.request(CatalogDirectoryContract.LIST_ORIGIN_OWNERS, new ListOriginOwners());
      var moved = bus.request(CatalogDirectoryContract.LIST_DISK_MOVES, new ListDiskMoves());
      return Future.all(listed, moved)
          .onSuccess(_ -> {
            owners.clear();
            listed.result().owners().forEach(owner -> owners.put(owner.originId(), owner));
            moves.clear();
            moved.result().moves().forEach(move -> moves.put(move.originId(), move));
          });
    }

    /// Returns the other nodes' claims on the disks that were found here.
    private List<OriginOwner> rivals() {
      return slots.stream()
          .map(slot -> owners.get(slot.markerId()))
          .filter(Objects::nonNull)
          .filter(owner -> !policy().isOwnDisk(owner.originId()))
          .filter(owner -> owner.report().definition().enabled())
          .toList();
    }

    /// An owner is running if it answers for the disk on the bus, or renews its report. One that
    /// has just died is given the time to expire.
    private Future<?> findRunningOwners() {
      var probes =
          rivals().stream()
              .map(OriginOwner::originId)
              .map(id ->
                  env.bus()
                      .request(
                          OriginRegistryContract.GET_IO_COUNTERS.at(id),
                          new GetIoCounters(),
                          OWNER_TIMEOUT_MILLIS)
                      .onSuccess(_ -> runningIds.add(id))
                      .otherwiseEmpty())
              .toList();
      return Future.all(probes)
          .compose(_ -> runningIds.isEmpty() ? awaitExpiry() : Future.<Void>succeededFuture())
          .onSuccess(_ ->
              rivals().stream()
                  .filter(owner -> owner.validMillis() > 0)
                  .forEach(owner -> runningIds.add(owner.originId())));
    }

    private Future<Void> awaitExpiry() {
      long validMillis = rivals().stream().mapToLong(OriginOwner::validMillis).max().orElse(0);
      if (validMillis == 0) {
        return Future.succeededFuture();
      }
      long waitMillis = Math.min(validMillis, OriginDirectory.REPORT_TTL.toMillis()) + 1;
      return env.timer(Duration.ofMillis(waitMillis)).compose(_ -> loadDirectory()).mapEmpty();
    }

    /// A stored path stays while it leads to the disk, because the operator may have copied the
    /// disk there. If the disk was not found at all, it stays unless another disk is there.
    private Future<?> checkStoredPath(Accepted disk) {
      var id = disk.originId();
      var stored = storedDisks.get(id);
      var storedPath = stored == null ? null : DriverFactory.location(stored.definition());
      if (storedPath == null || storedPath.equals(disk.slot().path())) {
        return Future.succeededFuture();
      }
      boolean taken =
          accepted().stream()
              .anyMatch(other ->
                  other.slot().path().equals(storedPath)
                      && other.originId().equals(other.slot().markerId()));
      return files
          .readDisk(storedPath)
          .onSuccess(content -> {
            boolean found = id.equals(disk.slot().markerId());
            boolean stillThere = policy().isOwnDisk(id) && id.equals(currentId(content));
            if (!stillThere && (found || taken)) {
              foundPaths.put(id, disk.slot().path());
            }
          });
    }

    private DiskAssignmentPolicy policy() {
      return new DiskAssignmentPolicy(env.node(), formerName, rows, owners, moves, runningIds);
    }

    boolean isFenced() {
      return cluster.fenceCode() != null;
    }

    List<Accepted> accepted() {
      return verdicts.stream()
          .filter(Accepted.class::isInstance)
          .map(Accepted.class::cast)
          .toList();
    }

    List<Refused> refused() {
      return verdicts.stream().filter(Refused.class::isInstance).map(Refused.class::cast).toList();
    }

    /// Judges the only disk of the survey as one that an operator adds. Returns empty unless the
    /// catalog knows it.
    Optional<Verdict> judgeAdded() {
      var slot = slots.getFirst();
      return Optional.ofNullable(slot.markerId())
          .filter(rows::containsKey)
          .map(id -> policy().judge(slot, id, true));
    }

    long storedVersion(String id) {
      var stored = storedDisks.get(id);
      return stored == null ? 0 : stored.version();
    }

    Set<String> releasedIds() {
      return policy().findReleased(verdicts);
    }

    /// Returns the paths that replace stored ones, by origin id.
    Map<String, String> foundPaths() {
      return Map.copyOf(foundPaths);
    }

    /// Returns the origins whose known path does not apply to this node.
    Set<String> idsElsewhere() {
      var ids = new HashSet<>(storedDisks.keySet());
      ids.removeIf(policy()::isOwnDisk);
      accepted().forEach(disk -> ids.remove(disk.originId()));
      ids.addAll(releasedIds());
      ids.addAll(foundPaths.keySet());
      return ids;
    }

    /// Moves the accepted disks to this node and stores their paths, and returns whether there was
    /// anything to do. While the catalog is fenced, removals and stored paths must stay.
    Future<Boolean> takeOver() {
      var arrivals =
          accepted().stream()
              .filter(disk ->
                  disk.transfer() == Transfer.MOVE
                      || (disk.transfer() == Transfer.REINSTATE && !isFenced()))
              .toList();
      boolean savesPaths = !foundPaths.isEmpty() && !isFenced();
      return SequentialFutures.forEach(arrivals, this::transfer)
          .compose(_ -> savesPaths ? savePaths() : Future.<Void>succeededFuture())
          .map(savesPaths || !arrivals.isEmpty());
    }

    private Future<Void> savePaths() {
      var saves =
          foundPaths.entrySet().stream()
              .map(found -> {
                var stored = Objects.requireNonNull(storedDisks.get(found.getKey()));
                return registry.toSaveRequest(
                    OriginDefinitionMerger.withPath(stored.definition(), found.getValue()),
                    OriginCredentials.NONE,
                    stored.version());
              })
              .toList();
      return env.bus()
          .request(CatalogRegistryContract.SAVE_DEFINITIONS, new SaveDefinitions(saves))
          .mapEmpty();
    }

    Future<Void> transfer(Accepted disk) {
      var id = disk.originId();
      var bus = env.bus();
      var previous = owners.get(id);
      return writeStamp(disk)
          .compose(stamp ->
              disk.transfer() == Transfer.REINSTATE
                  ? bus.request(CatalogDirectoryContract.REINSTATE_DISK, new ReinstateDisk(id))
                      .map(stamp)
                  : Future.succeededFuture(stamp))
          .compose(stamp ->
              bus.request(CatalogDirectoryContract.MOVE_DISK, new MoveDisk(id, env.node(), stamp)))
          .onSuccess(_ ->
              LOG.info(
                  "Disk moved to this node origin={} path={} from={} reinstated={}",
                  id,
                  disk.slot().path(),
                  previous == null ? null : previous.node(),
                  disk.transfer() == Transfer.REINSTATE))
          .mapEmpty();
    }

    /// A disk that is read-only or full keeps its stamp, so that its shards can still be read.
    private Future<MoveStamp> writeStamp(Accepted disk) {
      var slot = disk.slot();
      var move = moves.get(disk.originId());
      var last =
          move == null || slot.stamp().epoch() > move.stamp().epoch() ? slot.stamp() : move.stamp();
      var next = new MoveStamp(last.epoch() + 1, env.random().nextLong());
      return files
          .writeStamp(slot.path(), next)
          .map(next)
          .onFailure(cause ->
              LOG.warn(
                  "Cannot stamp a moved disk, so older copies of it are not recognized origin={} error={}",
                  disk.originId(),
                  cause.toString()))
          .otherwise(last);
    }
  }
}
