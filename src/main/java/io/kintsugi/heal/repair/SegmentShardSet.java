package io.kintsugi.heal.repair;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.kintsugi.heal.backfill.OutageMonitor;
import io.kintsugi.heal.backfill.RebalanceCoordinator;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.throttle.HealRateLimiter;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Tracks the observed state of a segment's shards during a repair, verifies them on their origins
/// and chooses destinations for new copies.
final class SegmentShardSet {
  private final RuntimeEnvironment env;
  private final HealRateLimiter turns;
  private final Segment segment;
  private final OutageMonitor absences;
  private final RebalanceCoordinator relocations;
  private final Map<Integer, List<ShardLocation>> locations = new TreeMap<>();
  private final Map<Integer, ShardObservation> known = new TreeMap<>();
  private final Map<Integer, List<ShardObservation>> copies = new TreeMap<>();
  private final Map<String, OriginState> origins = new HashMap<>();

  /// Attempt ids of the copies that the task reported as ABSENT.
  private final Set<String> absent = new HashSet<>();

  private @Nullable Integer enough;

  SegmentShardSet(RepairContext bench, Segment segment) {
    env = bench.env();
    turns = bench.turns();
    this.segment = segment;
    absences = bench.absences();
    relocations = bench.relocations();
    segment
        .locations()
        .forEach(location ->
            locations.computeIfAbsent(location.index(), _ -> new ArrayList<>()).add(location));
  }

  Collection<ShardObservation> known() {
    return known.values();
  }

  ShardObservation get(int index) {
    var shard = known.get(index);
    if (shard == null) {
      throw new IllegalStateException("No observation for shard " + index);
    }
    return shard;
  }

  /// Returns the attempt id that a new copy replaces, or null for an ABSENT shard, which is kept in
  /// addition to the new copy.
  @Nullable String replaced(int index) {
    var shard = get(index);
    return shard.isAbsent() ? null : shard.location().attemptId();
  }

  /// Records a committed new copy.
  void learn(ShardObservation shard) {
    var before = get(shard.index());
    var rows = new ArrayList<>(locations.getOrDefault(shard.index(), List.of()));
    var seen = new ArrayList<>(copies.getOrDefault(shard.index(), List.of()));
    if (!before.isAbsent()) {
      rows.remove(before.location());
      seen.remove(before);
    }
    rows.add(shard.location());
    seen.add(shard);
    locations.put(shard.index(), rows);
    copies.put(shard.index(), seen);
    known.put(shard.index(), shard);
  }

  OriginRank rank(ShardObservation shard) {
    return OriginRank.of(origins.get(shard.location().originId()));
  }

  List<ShardObservation> copies(int index) {
    return List.copyOf(copies.getOrDefault(index, List.of()));
  }

  void forget(int index, String attemptId) {
    var rows = new ArrayList<>(locations.getOrDefault(index, List.of()));
    rows.removeIf(at -> at.attemptId().equals(attemptId));
    locations.put(index, rows);
    var left =
        copies(index).stream()
            .filter(copy -> !copy.location().attemptId().equals(attemptId))
            .sorted(ShardObservation.TELLING_FIRST)
            .toList();
    copies.put(index, left);
    if (left.isEmpty()) {
      locations.remove(index);
      known.remove(index);
    } else {
      known.put(index, left.getFirst());
    }
  }

  Segment sound() {
    var rows =
        copies.values().stream()
            .flatMap(List::stream)
            .filter(ShardObservation::isHealthy)
            .map(ShardObservation::location)
            .toList();
    return segment.withLocations(rows);
  }

  String name(ShardLocation location) {
    return StoragePaths.shard(
        WriteId.parse(segment.writeId()), location.index(), WriteId.parse(location.attemptId()));
  }

  boolean allDeep() {
    return isComplete() && known.values().stream().allMatch(ShardObservation::deep);
  }

  /// Returns the layout without replicas that were deliberately dropped and are therefore not
  /// missing.
  ErasureLayout kept() {
    return segment.layout().k() == 1 && !locations.isEmpty()
        ? new ErasureLayout(1, locations.size() - 1)
        : segment.layout();
  }

  boolean isComplete() {
    return known.size() == kept().shards()
        && known.values().stream().allMatch(ShardObservation::isHealthy);
  }

  long present() {
    return known.values().stream().filter(ShardObservation::isHealthy).count();
  }

  /// Fully verifies the reported shards (all shards if none was reported) and checks that the
  /// others exist.
  Future<Void> look(HealTask task) {
    var reported = new HashSet<Integer>();
    for (var damage : task.known()) {
      reported.add(damage.shardIndex());
      if (damage.evidence() == ShardStatus.ABSENT) {
        absent.add(damage.attemptId());
      }
    }
    return refreshOrigins()
        .compose(_ -> {
          var looks = new ArrayList<Future<Void>>();
          boolean copied = segment.layout().k() == 1;
          for (int index = 0; index < segment.layout().shards(); index++) {
            if (!copied || locations.containsKey(index)) {
              looks.add(look(index, isSuspect(task, reported, index) ? Depth.DEEP : Depth.QUICK));
            }
          }
          return Future.all(looks).mapEmpty();
        });
  }

  /// A trim verifies all copies of each duplicated shard.
  private boolean isSuspect(HealTask task, Set<Integer> reported, int index) {
    if (HealClaim.isOnDemand(task)) {
      return true;
    }
    return switch (task.cause()) {
      case HealClaim.SURPLUS ->
          locations.getOrDefault(index, List.of()).size() > 1 || reported.contains(index);
      case HealClaim.RELAY, HealClaim.DRAIN, HealClaim.REBALANCE -> reported.contains(index);
      default -> reported.isEmpty() || reported.contains(index);
    };
  }

  Future<Void> lookAll(Collection<Integer> indexes, Depth depth) {
    var looks = new ArrayList<Future<Void>>();
    indexes.forEach(index -> looks.add(look(index, depth)));
    return Future.all(looks).mapEmpty();
  }

  private Future<Void> refreshOrigins() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(found -> {
          origins.clear();
          found.origins().forEach(origin -> origins.put(origin.id(), origin));
          return null;
        });
  }

  private Future<Void> look(int index, Depth depth) {
    var rows = locations.getOrDefault(index, List.of());
    if (rows.isEmpty()) {
      // Without a location row there is nothing to compare-and-set against.
      var nowhere = new ShardLocation(index, "", "", "", false);
      known.put(index, ShardObservation.of(nowhere, ShardStatus.UNKNOWN, false, "no location in the catalog"));
      return Future.succeededFuture();
    }
    var looks = rows.stream().map(location -> lookAt(location, depth)).toList();
    return Future.all(looks)
        .map(_ -> {
          var seen =
              looks.stream().map(Future::result).sorted(ShardObservation.TELLING_FIRST).toList();
          copies.put(index, seen);
          known.put(index, seen.getFirst());
          return null;
        });
  }

  private Future<ShardObservation> lookAt(ShardLocation location, Depth depth) {
    var certain =
        relocations.isRemoved(location.originId())
            ? ShardObservation.of(location, ShardStatus.MISSING, true, "origin was removed")
            : ShardObservation.withoutLook(location, origins.get(location.originId()));
    var look = certain == null ? verify(location, depth) : Future.succeededFuture(certain);
    return look.map(shard -> {
      boolean unseen = !shard.isHealthy() && !shard.isDamaged();
      boolean away = absences.isAbsent(location.originId(), segment.layout());
      return unseen && (away || isUnreadable(shard)) ? shard.absent() : shard;
    });
  }

  /// Returns whether a shard is persistently unreadable on a stable origin, as with a bad sector.
  private boolean isUnreadable(ShardObservation shard) {
    return shard.evidence() == ShardStatus.UNREACHABLE
        && absent.contains(shard.location().attemptId())
        && absences.isSettled(shard.location().originId());
  }

  /// Distinguishes a shard that is ABSENT because of an outage from one on a bad sector.
  boolean isAway(int index) {
    var shard = get(index);
    return shard.isAbsent() && !absences.isSettled(shard.location().originId());
  }

  /// Verifies one copy. A failed request yields UNREACHABLE.
  Future<ShardObservation> verify(ShardLocation location, Depth depth) {
    boolean whole = depth == Depth.DEEP || depth == Depth.FORENSIC;
    var turn =
        whole
            ? turns.take(location.originId(), segment.shardBytes())
            : Future.<Void>succeededFuture();
    return turn.compose(_ ->
            env.bus()
                .request(
                    OriginContract.VERIFY_SHARD.at(location.originId()),
                    new VerifyShard(
                        name(location),
                        location.incarnation(),
                        depth,
                        location.packed(),
                        turns.bytesPerSecond())))
        .map(finding -> ShardObservation.of(segment, location, finding, depth))
        .otherwise(cause ->
            ShardObservation.of(
                location, ShardStatus.UNREACHABLE, false, KintsugiException.from(cause).text()));
  }

  /// Keeps each target on its current origin if that is writable, and otherwise places it on an
  /// origin without a shard of this segment. Omits targets that have no destination.
  ///
  /// @param failedOrigins origins that failed a write in this attempt
  Future<Map<Integer, OriginState>> place(
      List<Integer> targets, Set<String> refused, PlacementConstraints terms) {
    return refreshOrigins()
        .compose(_ -> {
          var places = new LinkedHashMap<Integer, OriginState>();
          var homeless = new ArrayList<Integer>();
          for (int index : targets) {
            var home = origins.get(get(index).location().originId());
            boolean stays =
                home != null
                    && OriginRank.takesShards(home)
                    && !refused.contains(home.id())
                    && !relocations.isLeaving(home.id());
            if (home != null && stays && !get(index).isAbsent()) {
              places.put(index, home);
            } else {
              homeless.add(index);
            }
          }
          if (homeless.isEmpty()) {
            return Future.succeededFuture(places);
          }
          return placeElsewhere(homeless, refused, terms, places);
        });
  }

  List<Integer> leaving() {
    return known.values().stream()
        .filter(shard -> shard.isHealthy() && relocations.isLeaving(shard.location().originId()))
        .map(ShardObservation::index)
        .toList();
  }

  /// Returns the copies on draining or removed origins, whatever their state.
  List<ShardObservation> departing() {
    return copies.values().stream().flatMap(List::stream).filter(this::departs).toList();
  }

  ReplicaReleasePlan release() {
    var staying =
        copies.values().stream().flatMap(List::stream).filter(copy -> !departs(copy)).toList();
    return ReplicaReleasePlan.of(departing(), staying, enough, absences::isSettled);
  }

  private boolean departs(ShardObservation copy) {
    var origin = copy.location().originId();
    return relocations.isLeaving(origin) || relocations.isRemoved(origin);
  }

  boolean isStuck() {
    return known.values().stream()
        .anyMatch(
            shard -> !shard.isHealthy() && relocations.isLeaving(shard.location().originId()));
  }

  /// Returns the best rebalancing move as index and destination, or an empty map.
  Map<Integer, OriginState> evened() {
    var move = relocations.choose(known.values(), origins.values(), segment.shardBytes());
    return move == null ? Map.of() : Map.of(move.index(), move.to());
  }

  /// ABSENT copies do not occupy a failure domain.
  private Set<String> occupied(List<Integer> homeless) {
    var occupied = new HashSet<String>();
    copies.forEach((index, seen) -> {
      for (var copy : seen) {
        boolean leaves = homeless.contains(index) && copy.equals(known.get(index));
        if (!leaves && !copy.isAbsent()) {
          occupied.add(copy.location().originId());
        }
      }
    });
    return occupied;
  }

  private Future<Map<Integer, OriginState>> placeElsewhere(
      List<Integer> homeless,
      Set<String> refused,
      PlacementConstraints terms,
      Map<Integer, OriginState> places) {
    var avoid = new HashSet<>(refused);
    avoid.addAll(occupied(homeless));
    var request =
        new Place(
            homeless.size(),
            avoid.stream().sorted().toList(),
            terms.strategy(),
            segment.shardBytes(),
            terms.spread(),
            terms.sizeBytes(),
            true);
    return env.bus()
        .request(OriginContract.PLACE, request)
        .map(placement -> {
          enough = placement.acks();
          int next = 0;
          for (var ref : placement.origins()) {
            var origin = origins.get(ref.originId());
            if (next < homeless.size()
                && origin != null
                && ref.incarnation().equals(origin.incarnation())) {
              places.put(homeless.get(next++), origin);
            }
          }
          for (int index : homeless.subList(next, homeless.size())) {
            var home = origins.get(get(index).location().originId());
            boolean stays = home != null && !isAway(index) && get(index).isStranded(home);
            if (home != null && stays && !refused.contains(home.id())) {
              places.put(index, home);
            }
          }
          return places;
        });
  }
}
