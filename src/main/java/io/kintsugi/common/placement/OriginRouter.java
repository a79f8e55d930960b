package io.kintsugi.common.placement;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/// Orders origins for reading: by health, then by priority, then by latency.
@Pure
public final class OriginRouter {
  /// One in this many reads uses the second-best origin, to keep its latency estimate current.
  public static final int EXPLORE_ONE_IN = 100;

  private OriginRouter() {}

  /// Returns the origin ids, best first.
  public static List<String> order(Collection<OriginState> origins) {
    return origins.stream()
        .sorted(
            Comparator.<OriginState, OriginRank>comparing(OriginRank::of)
                .thenComparing(OriginState::id))
        .map(OriginState::id)
        .toList();
  }

  public static boolean areAllUnhealthy(Collection<OriginState> origins) {
    return !origins.isEmpty()
        && origins.stream()
            .allMatch(origin -> OriginRank.of(origin).tier() == OriginRank.Tier.UNHEALTHY);
  }

  /// Returns whether the two best origins are healthy and differ only in latency.
  ///
  /// @param ranks sorted best first
  public static boolean mayExplore(List<OriginRank> ranks) {
    return ranks.size() > 1
        && ranks.get(0).tier() == OriginRank.Tier.HEALTHY
        && ranks.get(0).compareIgnoringLatency(ranks.get(1)) == 0;
  }
}
