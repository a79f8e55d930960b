package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginDefinitionMerger;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.file.OpenOptions;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Recognizes the local disks of a single node by their markers, so that they can be mounted at any
/// path and listed in any order.
///
/// Markers decide only if the configuration names an origin that the catalog does not know, as it
/// does after the database was lost or a disk has moved, and during a recovery. Known origins that
/// have merely swapped their paths are left to [OriginRelocator].
final class DiskIdentifier {
  private static final long MARKER_TIMEOUT_SECONDS = 5;

  /// The origins of a configuration under their real ids.
  ///
  /// @param configuredIds the ids in the configuration, by origin id
  /// @param foundPaths where disks were found, by origin id; these replace stored paths
  record Identified(
      List<OriginDefinition> definitions,
      Map<String, String> configuredIds,
      Map<String, String> foundPaths) {}

  private final RuntimeEnvironment env;
  private final Vertx vertx;
  private final KeyRing keys;
  private final @Nullable String dataDirectory;
  private final boolean recovering;

  DiskIdentifier(
      RuntimeEnvironment env,
      Vertx vertx,
      KeyRing keys,
      @Nullable Path dataDirectory,
      boolean recovering) {
    this.env = env;
    this.vertx = vertx;
    this.keys = keys;
    this.dataDirectory = Objects.toString(dataDirectory, null);
    this.recovering = recovering;
  }

  /// Applies an assignment of origin ids to configured ids. A disk that is at the path of another
  /// configured origin keeps its own settings.
  static Identified apply(
      List<OriginDefinition> configured, Map<String, String> ids, Map<String, String> foundPaths) {
    var definitions = new ArrayList<OriginDefinition>();
    var configuredIds = new HashMap<String, String>();
    for (var entry : configured) {
      var id = ids.get(entry.id());
      if (id != null) {
        configuredIds.put(id, entry.id());
        var definition =
            configured.stream()
                .filter(own -> own.id().equals(id) && isDisk(own) && isDisk(entry))
                .findFirst()
                .map(own -> OriginDefinitionMerger.withPath(own, pathOf(entry)))
                .orElseGet(() -> entry.withId(id));
        definitions.add(DriverFactory.validateAndNormalize(definition));
      }
    }
    return new Identified(definitions, configuredIds, foundPaths);
  }

  /// @param presumedIds the origin id that each configured id had at the last start, or else itself
  Future<Identified> identify(List<OriginDefinition> configured, Map<String, String> presumedIds) {
    var bus = env.bus();
    var cluster = bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster());
    var rows = bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var stored = bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions());
    return Future.all(cluster, rows, stored)
        .compose(_ ->
            new Lookup(
                    configured,
                    presumedIds,
                    cluster.result().clusterId(),
                    rows.result().rows(),
                    stored.result().rows())
                .run());
  }

  static boolean isDisk(OriginDefinition definition) {
    return definition.kind() == OriginKind.LOCAL && !definition.holdsFiles();
  }

  private static String pathOf(OriginDefinition disk) {
    return disk.settings().getOrDefault("path", "");
  }

  /// One identification against one state of the catalog.
  private final class Lookup {
    private final List<OriginDefinition> configured;
    private final List<OriginDefinition> disks;
    private final Map<String, String> presumedIds;
    private final String clusterId;
    private final Map<String, OriginRow> rows;
    private final Map<String, String> storedPaths = new HashMap<>();

    /// The origin that each disk's marker names, by configured id.
    private final Map<String, String> markerIds = new LinkedHashMap<>();

    Lookup(
        List<OriginDefinition> configured,
        Map<String, String> presumedIds,
        String clusterId,
        List<OriginRow> originRows,
        List<DefinitionRow> stored) {
      this.configured = configured;
      this.presumedIds = presumedIds;
      this.clusterId = clusterId;
      disks = configured.stream().filter(DiskIdentifier::isDisk).toList();
      rows = originRows.stream().collect(Collectors.toMap(OriginRow::originId, row -> row));
      stored.stream()
          .map(row -> OriginDefinitionMerger.resolve(row.definition(), dataDirectory))
          .filter(DiskIdentifier::isDisk)
          .forEach(disk -> storedPaths.put(disk.id(), pathOf(disk)));
    }

    Future<Identified> run() {
      if (disks.stream().noneMatch(disk -> isInDoubt(disk) || hasOtherStoredPath(disk))) {
        return Future.succeededFuture(apply(configured, presumedIds, Map.of()));
      }
      return Future.all(disks.stream().map(this::readMarker).toList())
          .compose(_ -> {
            boolean markersDecide =
                disks.stream()
                    .anyMatch(disk -> isInDoubt(disk) && markerIds.containsKey(disk.id()));
            var ids =
                DiskIdAssignment.decide(
                    presumedIds, markersDecide ? markerIds : Map.of(), rows.keySet());
            return findMovedDisks(ids).map(paths -> apply(configured, ids, paths));
          });
    }

    private boolean isInDoubt(OriginDefinition disk) {
      return recovering
          || !rows.containsKey(presumedIds.get(disk.id()))
          || Set.copyOf(presumedIds.values()).size() < presumedIds.size();
    }

    private boolean hasOtherStoredPath(OriginDefinition disk) {
      return !storedPaths
          .getOrDefault(presumedIds.get(disk.id()), pathOf(disk))
          .equals(pathOf(disk));
    }

    private Future<?> readMarker(OriginDefinition disk) {
      return readOriginId(pathOf(disk))
          .onSuccess(id -> id.ifPresent(found -> markerIds.put(disk.id(), found)));
    }

    /// A stored path is replaced only if every disk is where `ids` says, and never while it still
    /// leads to its disk: the operator may have copied the disk there.
    private Future<Map<String, String>> findMovedDisks(Map<String, String> ids) {
      var paths = new HashMap<String, String>();
      var lookups = new ArrayList<Future<?>>();
      if (ids.entrySet().containsAll(markerIds.entrySet())) {
        for (var disk : disks) {
          var id = markerIds.get(disk.id());
          var storedPath = storedPaths.get(id);
          if (id != null && !pathOf(disk).equals(storedPath)) {
            Future<Optional<String>> atStoredPath =
                storedPath == null
                    ? Future.succeededFuture(Optional.empty())
                    : readOriginId(storedPath);
            lookups.add(
                atStoredPath.onSuccess(other -> {
                  if (!other.equals(Optional.of(id))) {
                    paths.put(id, pathOf(disk));
                  }
                }));
          }
        }
      }
      return Future.all(lookups).map(_ -> paths);
    }

    /// Returns empty unless the marker is authentic and the catalog does not contradict it.
    private Future<Optional<String>> readOriginId(String root) {
      int limit = OriginMarker.MAX_BYTES + 1;
      return vertx
          .fileSystem()
          .open(
              Path.of(root, OriginMarker.FILE_NAME).toString(),
              new OpenOptions().setWrite(false).setCreate(false))
          .compose(file -> file.read(Buffer.buffer(), 0, 0, limit).eventually(file::close))
          .timeout(MARKER_TIMEOUT_SECONDS, TimeUnit.SECONDS)
          .map(content ->
              OriginMarker.decodeAnyCluster(content.getBytes(), keys)
                          instanceof OriginMarker.Decoded.Authentic(var marker)
                      && isCurrent(marker)
                  ? Optional.of(marker.originId())
                  : Optional.<String>empty())
          .otherwise(Optional.empty());
    }

    /// A catalog that is being recovered may be older than the disk.
    private boolean isCurrent(OriginMarker marker) {
      var row = rows.get(marker.originId());
      return rows.isEmpty()
          || (marker.clusterId().equals(clusterId)
              && (recovering || row == null || row.incarnation().equals(marker.incarnation())));
    }
  }
}
