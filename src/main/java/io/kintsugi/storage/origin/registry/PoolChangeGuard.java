package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.CountDependentData;
import io.kintsugi.contract.origin.CatalogRegistryContract.DependentData;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract.CheckPoolChange;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.LoadTrees;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Refuses a [PoolChange] that would lose data, make it unreadable or stop writes, unless the
/// caller has accepted that risk.
///
/// It compares the pool before and after the change, so only what the change itself does counts: a
/// pool that is already in trouble can still be worked on. The comparison and the change run under
/// one lock, because two changes that are each harmless may not be so together.
public final class PoolChangeGuard {
  /// What the guard needs to know about placement.
  public interface Placement {
    PoolConfig config();

    /// Loads the settings that another node may have stored.
    Future<Void> reloadConfig();

    /// Explains which writes succeed before a change but not after it, or returns null.
    ///
    /// @param buckets one for each layout
    @Nullable String findStoppedWrites(PoolPreview before, PoolPreview after, List<Bucket> buckets);
  }

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final OriginDirectory directory;
  private final Placement placement;
  private final PoolChangeLock lock;

  public PoolChangeGuard(
      RuntimeEnvironment env,
      OriginRegistry registry,
      OriginDirectory directory,
      Placement placement) {
    this.env = env;
    this.registry = registry;
    this.directory = directory;
    this.placement = placement;
    lock = new PoolChangeLock(env, directory.isClustered());
  }

  /// Runs `action`, which makes the change, unless the change is refused.
  public <T> Future<T> run(PoolChange change, AcceptedRisks accepted, Supplier<Future<T>> action) {
    if (change.isEmpty()) {
      return action.get();
    }
    return runLocked(() -> check(change, accepted).compose(_ -> action.get()));
  }

  /// Runs `action`, which judges and makes a change itself, while no node can change the pool. The
  /// registry knows all earlier changes by then.
  public <T> Future<T> runLocked(Supplier<Future<T>> action) {
    return lock.run(() ->
        catchUpWithPeers()
            .compose(_ -> action.get())
            .compose(result -> exchangeReports().otherwiseEmpty().map(result)));
  }

  /// Judges a change as a whole, before its caller makes it in steps that are each judged again.
  public Future<EmptyResponse> check(CheckPoolChange request) {
    var change =
        new PoolChange(
            request.action(),
            request.definitions().stream()
                .collect(Collectors.toMap(OriginDefinition::id, definition -> definition)),
            Set.copyOf(request.unhealthyIds()),
            Set.of(),
            Set.copyOf(request.drainingIds()),
            request.config());
    return run(change, request.accepted(), () -> Future.succeededFuture(new EmptyResponse()));
  }

  /// The definitions in a fenced catalog may be outdated, so they are not loaded.
  private Future<?> catchUpWithPeers() {
    if (!directory.isClustered()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
        .compose(cluster ->
            cluster.fenceCode() == null
                ? registry.reload().compose(_ -> placement.reloadConfig())
                : Future.<Void>succeededFuture())
        .compose(_ -> exchangeReports());
  }

  private Future<Void> exchangeReports() {
    return directory.isClustered() ? directory.heartbeat() : Future.succeededFuture();
  }

  private Future<?> check(PoolChange change, AcceptedRisks accepted) {
    var before = PoolPreview.of(registry.entries(), placement.config());
    var after = PoolPreview.after(registry.entriesWithAdded(change), placement.config(), change);
    return requireNoLoss(change, after, accepted)
        .compose(_ -> requireReadable(change, before, after, accepted))
        .compose(_ -> requireTreesKept(change, before, after, accepted))
        .compose(_ -> requireWritable(change, before, after, accepted));
  }

  /// An origin that is down may never return, so it cannot stand in for one that is given up. If
  /// the counters are behind, the catalog's own check of the change still applies.
  private Future<?> requireNoLoss(PoolChange change, PoolPreview after, AcceptedRisks accepted) {
    var lostIds = change.lostIds().stream().filter(id -> !after.holdsFiles(id)).toList();
    if (lostIds.isEmpty() || accepted.contains(Risk.DATA_LOSS)) {
      return Future.succeededFuture();
    }
    var remainingIds = after.readableIds();
    remainingIds.removeAll(lostIds);
    return countDependent(lostIds, remainingIds, /* permanent= */ true)
        .otherwise(DependentData.NONE)
        .map(data -> {
          var advice =
              "Check that the right disks are mounted, and drain the origin if it can be read.";
          var text =
              "Cannot %s: %s would be lost for good%s. %s"
                  .formatted(change.action(), describe(data), describeAway(after, lostIds), advice);
          return requireNone(data, Risk.DATA_LOSS, text);
        });
  }

  private static String describeAway(PoolPreview pool, List<String> exceptIds) {
    var readableIds = pool.readableIds();
    var awayIds =
        pool.shardStates().stream()
            .map(state -> state.id())
            .filter(id -> !readableIds.contains(id) && !exceptIds.contains(id))
            .toList();
    return awayIds.isEmpty()
        ? ""
        : ", counting %s as unavailable".formatted(String.join(", ", awayIds));
  }

  private Future<?> requireReadable(
      PoolChange change, PoolPreview before, PoolPreview after, AcceptedRisks accepted) {
    var remainingIds = after.readableIds();
    var leavingIds =
        before.readableIds().stream()
            .filter(id -> !remainingIds.contains(id) && !before.holdsFiles(id))
            .filter(id -> !change.lostIds().contains(id))
            .toList();
    if (leavingIds.isEmpty() || accepted.contains(Risk.UNREADABLE_DATA)) {
      return Future.succeededFuture();
    }
    return countDependent(leavingIds, remainingIds, /* permanent= */ false)
        .recover(cause -> Future.failedFuture(unknown(Risk.UNREADABLE_DATA, change, cause)))
        .map(data -> {
          var text =
              "Cannot %s: %s would be unreadable%s. Drain the origin first, or bring others back."
                  .formatted(change.action(), describe(data), describeAway(after, leavingIds));
          return requireNone(data, Risk.UNREADABLE_DATA, text);
        });
  }

  private Future<DependentData> countDependent(
      List<String> leavingIds, Collection<String> remainingIds, boolean permanent) {
    return env.bus()
        .request(
            CatalogRegistryContract.COUNT_DEPENDENT_DATA,
            new CountDependentData(leavingIds, List.copyOf(remainingIds), permanent));
  }

  private static String describe(DependentData data) {
    return "%s in %s".formatted(count(data.objects(), "object"), count(data.segments(), "segment"));
  }

  private static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }

  private static DependentData requireNone(DependentData data, Risk risk, String consequence) {
    if (data.segments() > 0) {
      throw risk.refusal(consequence)
          .withDetails(
              Map.of(
                  "objects", Long.toString(data.objects()),
                  "segments", Long.toString(data.segments())));
    }
    return data;
  }

  private Future<?> requireTreesKept(
      PoolChange change, PoolPreview before, PoolPreview after, AcceptedRisks accepted) {
    var affectedIds = before.readableIds();
    affectedIds.removeAll(after.readableIds());
    var stillWritableIds = after.writableFileOriginIds();
    before.writableFileOriginIds().stream()
        .filter(id -> !stillWritableIds.contains(id))
        .forEach(affectedIds::add);
    // The catalog refuses to remove any origin that a tree uses.
    affectedIds.removeAll(change.lostIds());
    if (affectedIds.stream().noneMatch(before::holdsFiles)) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogTreeContract.LOAD_TREES, new LoadTrees())
        .map(loaded -> {
          for (var tree : loaded.trees()) {
            TreeDependence.requireKept(tree, before, after, change.action(), accepted);
          }
          return loaded;
        });
  }

  private Future<?> requireWritable(
      PoolChange change, PoolPreview before, PoolPreview after, AcceptedRisks accepted) {
    boolean unchanged =
        change.definitions().isEmpty()
            && before.config().equals(after.config())
            && before.shardStates().equals(after.shardStates());
    if (unchanged || accepted.contains(Risk.WRITES_STOP)) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.ONE_PER_LAYOUT))
        .recover(cause -> Future.failedFuture(unknown(Risk.WRITES_STOP, change, cause)))
        .map(list -> {
          var stopped = placement.findStoppedWrites(before, after, list.buckets());
          if (stopped != null) {
            throw Risk.WRITES_STOP.refusal("Cannot %s: %s.".formatted(change.action(), stopped));
          }
          return list;
        });
  }

  /// A consequence that cannot be determined is not taken for a harmless one.
  private static KintsugiException unknown(Risk risk, PoolChange change, Throwable cause) {
    return risk.refusal(
            "Cannot %s: its effect on reads and writes is unknown (%s). Try again later."
                .formatted(change.action(), KintsugiException.from(cause).text()))
        .withCause(cause);
  }
}
