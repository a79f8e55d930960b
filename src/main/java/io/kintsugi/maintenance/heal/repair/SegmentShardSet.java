package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.maintenance.heal.backfill.OutageMonitor;
import io.kintsugi.maintenance.heal.backfill.RebalanceCoordinator;
import io.kintsugi.maintenance.heal.throttle.HealThrottle;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Tracks the observed state of a segment's shards during a repair, verifies them on their origins
/// and chooses destinations for new copies.
final class SegmentShardSet {
  private final RuntimeEnvironment env;
  private final HealThrottle throttle;
  private final Segment segment;
  private final OutageMonitor outages;
  private final RebalanceCoordinator rebalancer;
  private final Map<Integer, List<ShardLocation>> locations = new TreeMap<>();
  private final Map<Integer, ShardObservation> observations = new TreeMap<>();
  private final Map<Integer, List<ShardObservation>> copies = new TreeMap<>();
  private Map<String, OriginState> origins = Map.of();

  /// Attempt ids of the copies that the task reported as ABSENT.
  private final Set<String> outAttemptIds = new HashSet<>();

  /// The shards that count as healthy only because they are about to be read.
  private final Set<Integer> uncheckedSources = new HashSet<>();

  private @Nullable Integer minCopies;

  /// The verifications in progress, with their origins.
  private final Map<Promise<ShardFinding>, String> verifications = new HashMap<>();

  SegmentShardSet(
      RuntimeEnvironment env,
      HealThrottle throttle,
      OutageMonitor outages,
      RebalanceCoordinator rebalancer,
      Segment segment) {
    this.env = env;
    this.throttle = throttle;
    this.segment = segment;
    this.outages = outages;
    this.rebalancer = rebalancer;
    segment
        .locations()
        .forEach(location ->
            locations.computeIfAbsent(location.index(), _ -> new ArrayList<>()).add(location));
  }

  Collection<ShardObservation> observations() {
    return observations.values();
  }

  ShardObservation get(int index) {
    var shard = observations.get(index);
    if (shard == null) {
      throw new IllegalStateException("No observation for shard " + index);
    }
    return shard;
  }

  /// Returns the attempt id that a new copy replaces, or null for an ABSENT shard, which is kept in
  /// addition to the new copy.
  @Nullable String replacedAttemptId(int index) {
    var shard = get(index);
    return shard.isAbsent() ? null : shard.location().attemptId();
  }

  /// Records a committed new copy.
  void recordRepair(ShardObservation shard) {
    var before = get(shard.index());
    var rows = new ArrayList<>(locations.getOrDefault(shard.index(), List.of()));
    var observed = new ArrayList<>(copies.getOrDefault(shard.index(), List.of()));
    if (!before.isAbsent()) {
      rows.remove(before.location());
      observed.remove(before);
    }
    rows.add(shard.location());
    observed.add(shard);
    locations.put(shard.index(), rows);
    copies.put(shard.index(), observed);
    observations.put(shard.index(), shard);
  }

  OriginRank rank(ShardObservation shard) {
    return OriginRank.of(origins.get(shard.location().originId()));
  }

  /// Returns why the repair must wait before it downloads these shards, or null if it need not.
  @Nullable String findBudgetObstacle(Collection<Integer> indexes) {
    return throttle.isExempt()
        ? null
        : originsOf(indexes)
            .filter(OriginState::budgetExhausted)
            .map(origin -> "origin " + origin.id() + " has used up its monthly budget")
            .findFirst()
            .orElse(null);
  }

  Stream<OriginState> originsOf(Collection<Integer> indexes) {
    return indexes.stream()
        .flatMap(index -> Stream.ofNullable(origins.get(get(index).location().originId())));
  }

  boolean isRemote(ShardObservation shard) {
    return rank(shard).remote();
  }

  /// Returns whether the origin is in another storage class than the segment.
  boolean isOutsideClass(String originId) {
    var origin = origins.get(originId);
    return origin != null && !origin.storageClass().equals(segment.storageClass());
  }

  /// Returns whether the segment's class has room for a shard in a failure domain without one.
  boolean hasVacancyInClass() {
    var occupied =
        origins.values().stream()
            .filter(origin -> hasCopyOn(origin.id()))
            .map(OriginState::domain)
            .toList();
    return origins.values().stream()
        .anyMatch(origin ->
            !isOutsideClass(origin.id())
                && OriginRank.acceptsShards(origin)
                && !occupied.contains(origin.domain())
                && origin.freeBytes() - OriginDefinition.DEFAULT_RESERVE_BYTES
                    >= segment.shardBytes());
  }

  /// Returns the indexes of the healthy shards that are not on remote origins.
  List<Integer> healthyLocalIndexes() {
    return observations.values().stream()
        .filter(shard -> shard.isHealthy() && !isRemote(shard))
        .map(ShardObservation::index)
        .toList();
  }

  List<ShardObservation> copies(int index) {
    return List.copyOf(copies.getOrDefault(index, List.of()));
  }

  void removeCopy(int index, String attemptId) {
    var rows = new ArrayList<>(locations.getOrDefault(index, List.of()));
    rows.removeIf(location -> location.attemptId().equals(attemptId));
    locations.put(index, rows);
    var remaining =
        copies(index).stream()
            .filter(copy -> !copy.location().attemptId().equals(attemptId))
            .sorted(ShardObservation.BEST_COPY_FIRST)
            .toList();
    copies.put(index, remaining);
    if (remaining.isEmpty()) {
      locations.remove(index);
      observations.remove(index);
    } else {
      observations.put(index, remaining.getFirst());
    }
  }

  List<ShardObservation> allCopies() {
    return copies.values().stream().flatMap(List::stream).toList();
  }

  Collection<OriginState> origins() {
    return origins.values();
  }

  /// Returns the copy count that the last placement required, or null if unknown.
  @Nullable Integer minCopies() {
    return minCopies;
  }

  String shardName(ShardLocation location) {
    return StoragePaths.shardPath(segment.writeId(), location.index(), location.attemptId());
  }

  boolean isFullyVerified() {
    return isHealthy() && observations.values().stream().allMatch(ShardObservation::deep);
  }

  /// Returns the layout without replicas that were deliberately dropped and are therefore not
  /// missing.
  ErasureLayout effectiveLayout() {
    return segment.layout().k() == 1 && !locations.isEmpty()
        ? new ErasureLayout(1, locations.size() - 1)
        : segment.layout();
  }

  boolean isHealthy() {
    return observations.size() == effectiveLayout().shards()
        && observations.values().stream().allMatch(ShardObservation::isHealthy);
  }

  /// Returns whether shards were lost and one more loss would make the segment unreadable. Relies
  /// on the task's damage reports for the shards that have not been checked yet.
  boolean hasLostAllRedundancy(HealTask task) {
    long usable =
        locations.keySet().stream()
            .filter(index ->
                observations.containsKey(index)
                    ? get(index).hasUsableBlocks()
                    : task.knownDamage().stream().noneMatch(damage -> damage.shardIndex() == index))
            .count();
    return usable < locations.size() && usable <= segment.layout().k();
  }

  long healthyCount() {
    return observations.values().stream().filter(ShardObservation::isHealthy).count();
  }

  IoClass ioClass() {
    return throttle.ioClass();
  }

  /// Returns whether an origin may be part of a run, whose requests must be cheap to repeat.
  static boolean isNearbyDisk(@Nullable OriginState origin) {
    return origin != null && origin.kind() == OriginKind.LOCAL && !origin.remote();
  }

  /// Spares the likely sources their initial check, since a run reads them to the end. Returns
  /// false if the segment does not suit a run. Does no I/O.
  boolean prepareForRun(HealTask task) {
    var reported = task.knownDamage().stream().map(Damage::shardIndex).toList();
    var candidates = new ArrayList<ShardObservation>();
    for (var location : segment.locations()) {
      var origin = origins.get(location.originId());
      if (origin != null && !isNearbyDisk(origin)) {
        if (reported.isEmpty() || reported.contains(location.index())) {
          return false;
        }
      } else if (!reported.contains(location.index())
          && origin != null
          && origin.online()
          && ShardObservation.inferFromMetadata(location, origin) == null) {
        candidates.add(ShardObservation.of(location, ShardStatus.HEALTHY, false, ""));
      }
    }
    if (!reported.isEmpty() && task.cause() != HealCause.RESTRIPE) {
      candidates.stream()
          .sorted(RepairPlan.bestSourceFirst(this::rank))
          .limit(segment.layout().k())
          .filter(shard -> locations.getOrDefault(shard.index(), List.of()).size() == 1)
          .forEach(shard -> uncheckedSources.add(shard.index()));
    }
    return candidates.size() >= segment.layout().k();
  }

  /// Returns whether the plan relies on a shard that is neither checked nor going to be read.
  boolean restsOnUncheckedShard(RepairPlan plan) {
    return plan instanceof RepairPlan.Rebuild rebuild
        ? !rebuild.sources().containsAll(uncheckedSources)
        : !uncheckedSources.isEmpty();
  }

  void onSourcesRead() {
    uncheckedSources.clear();
  }

  /// Returns whether the moves leave nothing to repair, trim or move.
  boolean isSettledAfter(List<ShardMove> moves) {
    var moved = moves.stream().map(move -> move.location().index()).toList();
    return segment.locations().size() == observations.size()
        && observations.values().stream()
            .allMatch(shard ->
                moved.contains(shard.index())
                    ? !shard.isAbsent() || isOnOutOrigin(shard.index())
                    : shard.isHealthy()
                        && !isStranded(shard)
                        && !rebalancer.isDraining(shard.location().originId()));
  }

  /// Fully verifies the reported shards (all shards if none was reported) and checks that the
  /// others exist.
  Future<Void> verifyInitially(HealTask task) {
    var reported = new HashSet<Integer>();
    for (var damage : task.knownDamage()) {
      reported.add(damage.shardIndex());
      if (damage.evidence() == ShardStatus.ABSENT) {
        outAttemptIds.add(damage.attemptId());
      }
    }
    var checks = new ArrayList<Future<Void>>();
    boolean replicated = segment.layout().k() == 1;
    for (int index = 0; index < segment.layout().shards(); index++) {
      if (!replicated || locations.containsKey(index)) {
        boolean deep = needsDeepCheck(task, reported, index);
        checks.add(verifyIndex(index, deep ? VerifyDepth.DEEP : VerifyDepth.QUICK));
      }
    }
    return Future.all(checks).mapEmpty();
  }

  /// A trim verifies all copies of each duplicated shard.
  private boolean needsDeepCheck(HealTask task, Set<Integer> reported, int index) {
    if (task.mode() == HealMode.ON_DEMAND) {
      return true;
    }
    return switch (task.cause()) {
      case TRIM -> locations.getOrDefault(index, List.of()).size() > 1 || reported.contains(index);
      case RESTRIPE, DRAIN, REBALANCE -> reported.contains(index);
      default -> reported.isEmpty() || reported.contains(index);
    };
  }

  /// Compares these shards with their manifest hashes.
  Future<Void> verifyFully(Collection<Integer> indexes) {
    return Future.all(indexes.stream().map(index -> verifyIndex(index, VerifyDepth.DEEP)).toList())
        .mapEmpty();
  }

  static Future<Map<String, OriginState>> listOrigins(RuntimeEnvironment env) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(OriginContract.Origins::byId);
  }

  Future<Void> refreshOrigins() {
    return useOrigins(listOrigins(env));
  }

  Future<Void> useOrigins(Future<Map<String, OriginState>> listed) {
    return listed.map(byId -> {
      origins = byId;
      return null;
    });
  }

  private Future<Void> verifyIndex(int index, VerifyDepth depth) {
    var rows = locations.getOrDefault(index, List.of());
    if (rows.isEmpty()) {
      // Without a location row there is nothing to compare-and-set against.
      var placeholder = new ShardLocation(index, "", "", "", false);
      observations.put(
          index,
          ShardObservation.of(
              placeholder, ShardStatus.UNKNOWN, false, "no location in the catalog"));
      return Future.succeededFuture();
    }
    var checks = rows.stream().map(location -> observe(location, depth)).toList();
    return Future.all(checks)
        .map(_ -> {
          var observed =
              checks.stream().map(Future::result).sorted(ShardObservation.BEST_COPY_FIRST).toList();
          copies.put(index, observed);
          observations.put(index, observed.getFirst());
          return null;
        });
  }

  private Future<ShardObservation> observe(ShardLocation location, VerifyDepth depth) {
    var inferred =
        rebalancer.isRemoved(location.originId())
            ? ShardObservation.of(location, ShardStatus.MISSING, true, "origin was removed")
            : ShardObservation.inferFromMetadata(location, origins.get(location.originId()));
    if (inferred == null && uncheckedSources.contains(location.index())) {
      inferred = ShardObservation.of(location, ShardStatus.HEALTHY, false, "");
    }
    var observation = inferred == null ? verify(location, depth) : Future.succeededFuture(inferred);
    return observation.map(shard -> {
      boolean unverified = !shard.isHealthy() && !shard.isDamaged();
      boolean originOut = outages.isOut(location.originId(), segment.layout());
      return unverified && (originOut || isUnreadable(shard)) ? shard.asAbsent() : shard;
    });
  }

  /// Returns whether a shard is persistently unreadable on a stable origin, as with a bad sector.
  private boolean isUnreadable(ShardObservation shard) {
    return shard.status() == ShardStatus.UNREACHABLE
        && outAttemptIds.contains(shard.location().attemptId())
        && outages.isStable(shard.location().originId());
  }

  /// Distinguishes a shard that is rebuilt because of an outage from one on a bad sector.
  boolean isOnOutOrigin(int index) {
    var shard = get(index);
    return isStranded(shard)
        || (shard.isAbsent() && !outages.isStable(shard.location().originId()));
  }

  /// Returns the shards that are due for a backfill, but which their origin can still read.
  List<Integer> strandedIndexes() {
    return observations.values().stream()
        .filter(this::isStranded)
        .map(ShardObservation::index)
        .toList();
  }

  private boolean isStranded(ShardObservation shard) {
    var origin = origins.get(shard.location().originId());
    return shard.isHealthy()
        && outAttemptIds.contains(shard.location().attemptId())
        && origin != null
        && !origin.online()
        && outages.isOut(origin.id(), segment.layout());
  }

  /// Verifies one copy. A failed request yields UNREACHABLE.
  Future<ShardObservation> verify(ShardLocation location, VerifyDepth depth) {
    Promise<ShardFinding> verified = Promise.promise();
    verifications.put(verified, location.originId());
    env.bus()
        .request(
            OriginContract.VERIFY_SHARD.at(location.originId()),
            new VerifyShard(
                shardName(location),
                location.incarnation(),
                depth,
                location.packed(),
                !throttle.isExempt(),
                null,
                ioClass()))
        .onComplete(verified::tryComplete, verified::tryFail);
    return verified
        .future()
        .andThen(_ -> verifications.remove(verified))
        .map(finding -> ShardObservation.of(segment, location, finding, depth))
        .otherwise(cause ->
            ShardObservation.of(
                location, ShardStatus.UNREACHABLE, false, KintsugiException.from(cause).text()));
  }

  boolean hasCopyOn(String originId) {
    return locations.values().stream()
        .flatMap(List::stream)
        .anyMatch(location -> location.originId().equals(originId));
  }

  /// Stops waiting for the verifications on a stalled origin.
  void abandonVerifications(String originId) {
    var stalled = KintsugiException.unavailable("Origin " + originId + " has stalled");
    Map.copyOf(verifications)
        .forEach((verified, origin) -> {
          if (origin.equals(originId)) {
            verified.tryFail(stalled);
          }
        });
  }

  /// Keeps each target on its current origin if that is writable, and otherwise places it on an
  /// origin without a shard of this segment, in its storage class if possible. Omits targets that
  /// have no destination.
  ///
  /// @param failedOrigins origins that failed a write in this attempt
  Future<Map<Integer, OriginState>> chooseDestinations(
      List<Integer> targets, Set<String> failedOrigins, PlacementConstraints constraints) {
    var destinations = new LinkedHashMap<Integer, OriginState>();
    var unplaced = new ArrayList<Integer>();
    for (int index : targets) {
      var currentOrigin = origins.get(get(index).location().originId());
      boolean canStay =
          currentOrigin != null
              && OriginRank.acceptsShards(currentOrigin)
              && !failedOrigins.contains(currentOrigin.id())
              && !rebalancer.isDraining(currentOrigin.id())
              && !(get(index).isHealthy() && isOutsideClass(currentOrigin.id()));
      if (currentOrigin != null && canStay && !get(index).isAbsent()) {
        destinations.put(index, currentOrigin);
      } else {
        unplaced.add(index);
      }
    }
    if (unplaced.isEmpty()) {
      return Future.succeededFuture(destinations);
    }
    return refreshOrigins()
        .compose(_ ->
            placeElsewhere(
                unplaced, failedOrigins, constraints, segment.storageClass(), destinations))
        .compose(_ -> {
          keepOnDrainingOrigins(unplaced, failedOrigins, destinations);
          var leaving =
              unplaced.stream()
                  .filter(index ->
                      !destinations.containsKey(index)
                          && mayLeaveClass(index, constraints, destinations.size()))
                  .toList();
          return leaving.isEmpty() || origins.keySet().stream().noneMatch(this::isOutsideClass)
              ? Future.succeededFuture()
              : placeElsewhere(leaving, failedOrigins, constraints, null, destinations);
        })
        .map(destinations);
  }

  /// A shard leaves its class only to restore redundancy. One that is outside may stay outside.
  ///
  /// @param placed how many targets have a destination
  private boolean mayLeaveClass(int index, PlacementConstraints constraints, int placed) {
    var shard = get(index);
    if (shard.isHealthy()) {
      var originId = shard.location().originId();
      return isStranded(shard) || (isOutsideClass(originId) && rebalancer.isDraining(originId));
    }
    // Such a bucket asks for a replica on each origin of its class, and for no more.
    boolean replicated =
        constraints.strategy() == PlacementStrategy.REPLICATED && segment.layout().k() == 1;
    return !replicated
        || healthyCount() + placed < Math.max(2, Objects.requireNonNullElse(minCopies, 0));
  }

  /// ABSENT copies do not occupy a failure domain.
  private Set<String> occupiedOrigins(List<Integer> unplaced) {
    var occupied = new HashSet<String>();
    copies.forEach((index, observed) -> {
      for (var copy : observed) {
        boolean isReplaced = unplaced.contains(index) && copy.equals(observations.get(index));
        if (!isReplaced && !copy.isAbsent()) {
          occupied.add(copy.location().originId());
        }
      }
    });
    return occupied;
  }

  /// Adds to `destinations`.
  ///
  /// @param storageClass null for any
  private Future<?> placeElsewhere(
      List<Integer> unplaced,
      Set<String> failedOrigins,
      PlacementConstraints constraints,
      @Nullable String storageClass,
      Map<Integer, OriginState> destinations) {
    var avoid = new HashSet<>(failedOrigins);
    var holders = occupiedOrigins(unplaced);
    destinations.values().forEach(origin -> holders.add(origin.id()));
    avoid.addAll(holders);
    // A move must not cost node tolerance, but a rebuilt shard is better anywhere than nowhere.
    boolean onlyMoves = unplaced.stream().allMatch(index -> get(index).isHealthy());
    var request =
        new PlacementRequest(
            unplaced.size(),
            avoid.stream().sorted().toList(),
            constraints.strategy(),
            segment.shardBytes(),
            constraints.spread(),
            constraints.sizeBytes(),
            true,
            new GroupLimit(segment.layout().m(), List.copyOf(holders), onlyMoves),
            storageClass);
    return env.bus()
        .request(OriginContract.PLACE_SHARDS, request)
        .map(placement -> {
          minCopies = placement.requiredAcks();
          int next = 0;
          for (var ref : placement.origins()) {
            var origin = origins.get(ref.originId());
            if (next < unplaced.size()
                && origin != null
                && ref.incarnation().equals(origin.incarnation())) {
              destinations.put(unplaced.get(next++), origin);
            }
          }
          return destinations;
        });
  }

  /// Repairs shards in place that no other origin of the class can take.
  private void keepOnDrainingOrigins(
      List<Integer> targets, Set<String> failedOrigins, Map<Integer, OriginState> destinations) {
    for (int index : targets) {
      var origin = origins.get(get(index).location().originId());
      if (origin != null
          && !isOnOutOrigin(index)
          && get(index).isDamagedOnDrainingOrigin(origin)
          && !failedOrigins.contains(origin.id())) {
        destinations.putIfAbsent(index, origin);
      }
    }
  }
}
