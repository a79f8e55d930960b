package io.kintsugi.storage.origin.placement;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.origin.health.FreeSpace;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Chooses the origins for the shards of a segment and gives a reason for each candidate.
///
/// Every strategy uses only writable origins with enough space, at most one per `domain` label.
/// [PlacementRanking] orders the eligible origins. Each placement group of the [PoolTopology] takes
/// at most `m` shards, and [GroupSpreader] spreads the shards over failure domains, zones and
/// nodes. Origins that cannot flush are used last.
///
/// The origins of the requested storage class are treated as if they were the whole pool.
///
/// Remote origins come last in shard order, so they hold parity. They get a shard only if local
/// origins hold `k + 1` or have run out.
@Pure
public final class PlacementPolicy {
  /// The reserve of an origin without a definition.
  public static final long RESERVE_BYTES = OriginDefinition.DEFAULT_RESERVE_BYTES;

  private PlacementPolicy() {}

  /// Why an origin was chosen or skipped.
  enum Reason {
    CHOSEN,
    NOT_OURS,
    UNHEALTHY,
    /// The writes to the origin make no progress.
    STALLED,
    /// The origin has too little free space.
    NO_ROOM,
    NOT_WRITABLE,
    DRAINING,
    AVOIDED,
    /// The origin shares a failure domain with an avoided or chosen origin.
    DOMAIN_TAKEN,
    /// The origin's placement group has as many shards as the parity can replace.
    GROUP_FULL,
    /// The origin is unhealthy and failover is disabled, so its slot stays empty.
    PLACE_KEPT,
    NOT_NEEDED
  }

  record Candidate(String originId, Reason reason) {}

  /// @param chosen in shard order
  /// @param fullDomains the number of failure domains skipped only for lack of space
  record Decision(List<OriginRef> chosen, List<Candidate> candidates, int fullDomains) {
    Decision {
      chosen = List.copyOf(chosen);
      candidates = List.copyOf(candidates);
    }

    List<String> fullOrigins() {
      return candidates.stream()
          .filter(candidate -> candidate.reason() == Reason.NO_ROOM)
          .map(Candidate::originId)
          .sorted()
          .toList();
    }
  }

  /// @param definitions by origin id; defaults apply to missing entries
  static Decision decide(
      List<OriginState> origins,
      Map<String, OriginDefinition> definitions,
      PoolConfig pool,
      PlacementRequest request,
      PlacementStrategy strategy) {
    return decide(origins, definitions, pool, request, strategy, false);
  }

  /// @param useStalled whether stalled origins are eligible too
  static Decision decide(
      List<OriginState> allOrigins,
      Map<String, OriginDefinition> definitions,
      PoolConfig pool,
      PlacementRequest request,
      PlacementStrategy strategy,
      boolean useStalled) {
    var origins = StorageClasses.originsOf(request.storageClass(), allOrigins);
    var candidates = new ArrayList<Candidate>();
    var usedDomains = avoidedDomains(allOrigins, request);
    var eligible = new ArrayList<OriginState>();
    var unhealthy = new HashSet<String>();
    var fullDomains = new HashSet<String>();
    boolean failover = pool.autoFailover() || Boolean.TRUE.equals(request.repair());
    for (var origin : origins) {
      var definition = definitions.get(origin.id());
      long reserveBytes = definition == null ? RESERVE_BYTES : definition.reserveBytes();
      var exclusion = exclusionReason(origin, reserveBytes, request, usedDomains);
      if (exclusion == null && origin.stalled() && !useStalled) {
        exclusion = Reason.STALLED;
      }
      if ((exclusion == Reason.UNHEALTHY || exclusion == Reason.STALLED) && !failover) {
        unhealthy.add(origin.id());
      }
      if (exclusion == null || unhealthy.contains(origin.id())) {
        eligible.add(origin);
      } else {
        candidates.add(new Candidate(origin.id(), exclusion));
      }
      if (exclusion == Reason.NO_ROOM) {
        fullDomains.add(origin.domain());
      }
    }
    var topology = PoolTopology.of(origins);
    if (!Boolean.TRUE.equals(request.repair())) {
      topology = topology.forNewWrites();
    }
    var ordered = new PlacementRanking(definitions, request, strategy, failover).order(eligible);
    var lastResorts = new HashSet<String>();
    ordered.stream()
        .filter(origin -> !origin.canFlush())
        .forEach(origin -> lastResorts.add(origin.id()));
    lastResorts.addAll(
        findLastResorts(
            ordered.stream().filter(OriginState::canFlush).toList(), request, strategy));
    ordered = moveToEnd(ordered, origin -> lastResorts.contains(origin.id()));
    ordered = moveToEnd(ordered, origin -> !origin.canFlush());
    if (strategy == PlacementStrategy.ROUND_ROBIN) {
      ordered = new SpaceWeighting(definitions, topology, request, lastResorts).reorder(ordered);
    }
    if (topology.hasGroups()) {
      var spread =
          new GroupSpreader(topology, origins, request.groupLimit(), lastResorts)
              .spread(ordered, usedDomains);
      ordered = spread.origins();
      spread
          .overLimit()
          .forEach(origin -> candidates.add(new Candidate(origin.id(), Reason.GROUP_FULL)));
    }
    boolean useAll =
        strategy == PlacementStrategy.REPLICATED && !Boolean.TRUE.equals(request.repair());
    int count = useAll ? eligible.size() : request.count();
    var chosen = choose(ordered, topology, usedDomains, unhealthy, count, candidates);
    if (strategy == PlacementStrategy.LEAST_LOADED) {
      // Otherwise the rarely read parity shards would always go to the fullest origins.
      PlacementRanking.rotate(chosen, PlacementRanking.hash("", request.seed()));
    }
    fullDomains.removeAll(usedDomains);
    return new Decision(
        moveToEnd(chosen, origin -> Boolean.TRUE.equals(origin.remote())),
        candidates,
        fullDomains.size());
  }

  /// Returns the remote origins to use only if too few others remain. A new segment may have `m -
  /// 1` remote shards, and a repair prefers local origins altogether.
  ///
  /// An operator overrides this with a better priority or a strategy that compares size or cost.
  private static Set<String> findLastResorts(
      List<OriginState> ranked, PlacementRequest request, PlacementStrategy strategy) {
    var limit = request.groupLimit();
    var worstLocalPriority =
        ranked.stream().filter(origin -> !origin.remote()).mapToInt(OriginState::priority).max();
    if (limit == null
        || worstLocalPriority.isEmpty()
        || strategy == PlacementStrategy.SIZE_BASED
        || strategy == PlacementStrategy.COST_AWARE) {
      return Set.of();
    }
    return ranked.stream()
        .filter(OriginState::remote)
        .skip(Boolean.TRUE.equals(request.repair()) ? 0 : Math.max(0, limit.parity() - 1))
        .filter(origin -> origin.priority() >= worstLocalPriority.getAsInt())
        .map(OriginState::id)
        .collect(Collectors.toSet());
  }

  private static <T> List<T> moveToEnd(List<T> list, Predicate<T> matches) {
    return list.stream().sorted(Comparator.comparing(matches::test)).toList();
  }

  private static List<OriginRef> choose(
      List<OriginState> ordered,
      PoolTopology topology,
      Set<String> usedDomains,
      Set<String> unhealthy,
      int count,
      List<Candidate> candidates) {
    var chosen = new ArrayList<OriginRef>();
    int slots = 0;
    for (var origin : ordered) {
      var reason = Reason.CHOSEN;
      if (slots >= count) {
        reason = unhealthy.contains(origin.id()) ? Reason.UNHEALTHY : Reason.NOT_NEEDED;
      } else if (!usedDomains.add(origin.domain())) {
        reason = Reason.DOMAIN_TAKEN;
      } else {
        slots++;
        if (unhealthy.contains(origin.id())) {
          reason = Reason.PLACE_KEPT;
        } else {
          chosen.add(
              new OriginRef(
                  origin.id(),
                  String.valueOf(origin.incarnation()),
                  topology.groupOf(origin.id()),
                  origin.remote() ? true : null));
        }
      }
      candidates.add(new Candidate(origin.id(), reason));
    }
    return chosen;
  }

  private static Set<String> avoidedDomains(List<OriginState> origins, PlacementRequest request) {
    var domains = new HashSet<String>();
    for (var origin : origins) {
      if (request.avoid().contains(origin.id())) {
        domains.add(origin.domain());
      }
    }
    return domains;
  }

  private static @Nullable Reason exclusionReason(
      OriginState origin, long reserveBytes, PlacementRequest request, Set<String> usedDomains) {
    if (request.avoid().contains(origin.id())) {
      return Reason.AVOIDED;
    }
    if (!origin.owned() || origin.incarnation() == null) {
      return Reason.NOT_OURS;
    }
    if (origin.flags().contains(OriginState.DRAINING)) {
      return Reason.DRAINING;
    }
    if (!origin.health().isUp()) {
      return Reason.UNHEALTHY;
    }
    if (usedDomains.contains(origin.domain())) {
      return Reason.DOMAIN_TAKEN;
    }
    // A full origin is also not writable, so check the more specific reason first.
    if (!FreeSpace.hasCapacity(
        origin.freeBytes(), origin.freeInodes(), reserveBytes + request.shardBytes())) {
      return Reason.NO_ROOM;
    }
    return origin.writable() ? null : Reason.NOT_WRITABLE;
  }
}
