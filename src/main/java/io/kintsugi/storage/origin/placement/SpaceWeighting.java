package io.kintsugi.storage.origin.placement;

import io.kintsugi.common.capacity.CapacityModel;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.Volume;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Makes a rotation use origins with more free space more often, so that they fill up together.
///
/// [CapacityModel] says of which fraction of the segments each origin must get a shard. With these
/// fractions laid end to end, points at a distance of one select as many origins as there are
/// shards, each with the right probability and no two in a failure domain (systematic sampling).
///
/// @param lastResorts origins that free space does not move ahead of others
@Pure
record SpaceWeighting(
    Map<String, OriginDefinition> definitions,
    PoolTopology topology,
    PlacementRequest request,
    Set<String> lastResorts) {
  /// Origins whose shares differ by less than this ratio simply take turns.
  private static final double SIMILAR = 0.9;

  /// Multiples of the golden ratio spread consecutive seeds evenly over the unit interval.
  private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

  /// Reorders only the origins of equal health and priority of which some are not needed.
  List<OriginState> reorder(List<OriginState> ranked) {
    var ordered = new ArrayList<>(ranked);
    var domains = new HashSet<String>();
    int start = 0;
    while (start < ordered.size() && domains.size() < request.count()) {
      int end = start + 1;
      while (end < ordered.size() && isSameTier(ordered.get(start), ordered.get(end))) {
        end++;
      }
      var tier = ordered.subList(start, end);
      int missing = request.count() - domains.size();
      tier.forEach(origin -> domains.add(origin.domain()));
      if (tier.size() > missing) {
        var selected = select(tier, Math.min(missing, countDomains(tier)));
        tier.sort(Comparator.comparing(origin -> !selected.contains(origin.id())));
      }
      start = end;
    }
    return ordered;
  }

  private boolean isSameTier(OriginState a, OriginState b) {
    return a.health() == b.health()
        && a.priority() == b.priority()
        && lastResorts.contains(a.id()) == lastResorts.contains(b.id());
  }

  private static int countDomains(List<OriginState> origins) {
    return (int) origins.stream().map(OriginState::domain).distinct().count();
  }

  private Set<String> select(List<OriginState> tier, int count) {
    long mostFreeBytes =
        tier.stream()
            .filter(OriginState::reportsCapacity)
            .mapToLong(OriginState::freeBytes)
            .max()
            .orElse(0);
    var spaces =
        tier.stream()
            .sorted(Comparator.comparing(OriginState::id))
            .map(origin -> toSpace(origin, mostFreeBytes))
            .toList();
    var limit = request.groupLimit();
    var shares =
        CapacityModel.ofFreeSpace(spaces, topology, 0)
            .shares(count, limit == null ? 0 : limit.parity());
    var range = shares.values().stream().mapToDouble(Double::doubleValue).summaryStatistics();
    var selected = new HashSet<String>();
    if (range.getMin() >= SIMILAR * range.getMax()) {
      return selected;
    }
    double point = ((request.seed() * GOLDEN_RATIO) >>> 11) * 0x1p-53;
    double end = 0;
    for (var share : shares.entrySet()) {
      end += share.getValue();
      if (point < end) {
        selected.add(share.getKey());
        point++;
      }
    }
    return selected;
  }

  /// An origin of unknown capacity counts like the emptiest other one, or it would always win.
  private OriginSpace toSpace(OriginState origin, long mostFreeBytes) {
    var definition = definitions.get(origin.id());
    long reserveBytes =
        definition == null ? PlacementPolicy.RESERVE_BYTES : definition.reserveBytes();
    if (!origin.reportsCapacity()) {
      var assumed = new Volume(origin.id(), mostFreeBytes, mostFreeBytes);
      return new OriginSpace(origin, true, reserveBytes, 0, assumed);
    }
    boolean limited = definition != null && definition.capacityBytes() > 0;
    return new OriginSpace(origin, true, reserveBytes, 0, limited ? null : Volume.of(origin));
  }
}
