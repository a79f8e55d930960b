package io.kintsugi.storage.origin.placement;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Reorders ranked origins so that every prefix is spread evenly over failure domains, zones and
/// nodes and respects the [GroupLimit]. Health and priority take precedence over an even spread
/// across zones and nodes, but neither over the limit nor over the use of another failure domain.
@Pure
final class GroupSpreader {
  /// More origins than any segment has shards, so the rest need no particular order.
  private static final int MAX_SPREAD_ORIGINS = 32;

  private final PoolTopology topology;
  private final int maxPerGroup;
  private final boolean strict;
  private final Set<String> lastResorts;
  private final Map<String, Integer> shardsByGroup = new HashMap<>();
  private final Map<String, Integer> shardsByDomain = new HashMap<>();
  private final Map<String, Integer> shardsByZone = new HashMap<>();
  private final Map<String, Integer> shardsByNode = new HashMap<>();

  /// @param origins the origins that may be chosen, best first
  /// @param overLimit the origins that the limit excludes
  record Spread(List<OriginState> origins, List<OriginState> overLimit) {}

  /// @param lastResorts origins that are not chosen merely for an even spread
  GroupSpreader(
      PoolTopology topology,
      List<OriginState> pool,
      @Nullable GroupLimit limit,
      Set<String> lastResorts) {
    this.lastResorts = lastResorts;
    this.topology = topology;
    maxPerGroup = limit == null || limit.parity() == 0 ? Integer.MAX_VALUE : limit.parity();
    strict = limit != null && limit.strict();
    if (limit != null) {
      pool.stream().filter(origin -> limit.holders().contains(origin.id())).forEach(this::count);
    }
  }

  /// @param occupiedDomains the `domain` labels that already have a shard
  Spread spread(List<OriginState> ranked, Set<String> occupiedDomains) {
    var remaining = new ArrayList<>(ranked);
    var domains = new HashSet<>(occupiedDomains);
    var ordered = new ArrayList<OriginState>();
    takeWithinLimit(remaining, domains, ordered, maxPerGroup);
    if (!strict) {
      takeWithinLimit(remaining, domains, ordered, Integer.MAX_VALUE);
    }
    var overLimit = new ArrayList<OriginState>();
    for (var origin : remaining) {
      boolean excluded = !domains.contains(origin.domain()) && shardsInGroup(origin) >= maxPerGroup;
      (excluded ? overLimit : ordered).add(origin);
    }
    return new Spread(ordered, overLimit);
  }

  private void takeWithinLimit(
      List<OriginState> remaining, Set<String> domains, List<OriginState> ordered, int limit) {
    while (ordered.size() < MAX_SPREAD_ORIGINS) {
      OriginState best = null;
      for (var origin : remaining) {
        if (!domains.contains(origin.domain())
            && shardsInGroup(origin) < limit
            && (best == null || spreadsBetter(origin, best))) {
          best = origin;
        }
      }
      if (best == null) {
        return;
      }
      remaining.remove(best);
      domains.add(best.domain());
      ordered.add(best);
      count(best);
    }
  }

  private boolean spreadsBetter(OriginState origin, OriginState higherRanked) {
    int order = compareLoad(shardsByDomain, domainOf(origin), domainOf(higherRanked));
    if (order == 0 && topology.spansNodes() && isSameTier(origin, higherRanked)) {
      order = compareLoad(shardsByZone, zoneOf(origin), zoneOf(higherRanked));
      order = order != 0 ? order : compareLoad(shardsByNode, nodeOf(origin), nodeOf(higherRanked));
    }
    return order < 0;
  }

  private static int compareLoad(Map<String, Integer> shards, String first, String second) {
    return Integer.compare(shards.getOrDefault(first, 0), shards.getOrDefault(second, 0));
  }

  private boolean isSameTier(OriginState a, OriginState b) {
    return a.health() == b.health()
        && a.priority() == b.priority()
        && lastResorts.contains(a.id()) == lastResorts.contains(b.id());
  }

  private int shardsInGroup(OriginState origin) {
    return shardsByGroup.getOrDefault(String.valueOf(topology.groupOf(origin.id())), 0);
  }

  private void count(OriginState origin) {
    shardsByGroup.merge(String.valueOf(topology.groupOf(origin.id())), 1, Integer::sum);
    shardsByDomain.merge(domainOf(origin), 1, Integer::sum);
    shardsByZone.merge(zoneOf(origin), 1, Integer::sum);
    shardsByNode.merge(nodeOf(origin), 1, Integer::sum);
  }

  private String domainOf(OriginState origin) {
    return topology.failureDomains().nameOf(origin);
  }

  private String nodeOf(OriginState origin) {
    return origin.attachedNode() == null ? "domain " + domainOf(origin) : "node " + origin.node();
  }

  private String zoneOf(OriginState origin) {
    return origin.attachedNode() == null || origin.zone() == null
        ? nodeOf(origin)
        : "zone " + origin.zone();
  }
}
