package io.kintsugi.metadata.journal.write;

import io.kintsugi.common.placement.FailureDomains;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Decides how many copies of the journal to keep and which origins receive them.
@Pure
public final class JournalPlacementPolicy {
  /// Pools of this size default to a parity of two.
  private static final int MIN_ORIGINS_FOR_DOUBLE_PARITY = 4;

  /// S3 cannot append, so every journal record would need its own object.
  private static final OriginKind NON_APPENDABLE_KIND = OriginKind.S3;

  /// A cluster of two nodes keeps working with one.
  private static final int MIN_NODES_FOR_SPREAD = 3;

  private JournalPlacementPolicy() {}

  /// Returns whether a change may be acknowledged only once it has a copy outside any one node.
  /// Nodes that are down or draining count, because they cannot learn that the rule has ended.
  public static boolean requiresTwoNodes(List<OriginState> origins) {
    var active =
        origins.stream().filter(origin -> !origin.flags().contains(OriginState.DRAINING)).toList();
    return PoolTopology.countNodes(origins) >= MIN_NODES_FOR_SPREAD
        && PoolTopology.countNodes(active) > 1;
  }

  /// Returns whether copies on these origins satisfy [#requiresTwoNodes].
  static boolean isSpread(Collection<String> holders, List<OriginState> origins) {
    var holding = origins.stream().filter(origin -> holders.contains(origin.id())).toList();
    return !requiresTwoNodes(origins)
        || PoolTopology.countNodes(holding) > 1
        || holding.stream().anyMatch(origin -> origin.attachedNode() == null);
  }

  /// Returns one more than the highest bucket parity and at least two, limited by the number of
  /// failure domains. Draining origins do not count.
  public static int targetCopies(int maxParity, List<OriginState> origins) {
    return targetCopiesForDomains(
        maxParity,
        origins.stream()
            .filter(origin -> !origin.flags().contains(OriginState.DRAINING))
            .map(OriginState::domain)
            .toList());
  }

  /// Like [#targetCopies], given the failure domain of each origin.
  public static int targetCopiesForDomains(int maxParity, List<String> originDomains) {
    int defaultCopies = originDomains.size() >= MIN_ORIGINS_FOR_DOUBLE_PARITY ? 3 : 2;
    int domains = Set.copyOf(originDomains).size();
    return Math.max(1, Math.min(domains, Math.max(defaultCopies, maxParity + 1)));
  }

  /// Full origins are usable: records are small, and deletions must be journaled to free space.
  static boolean isUsable(OriginState origin) {
    return origin.owned()
        && !origin.flags().contains(OriginState.DRAINING)
        && origin.incarnation() != null
        && origin.health().isUp();
  }

  /// Chooses additional origins with unused `domain` labels. Prefers those without a recent
  /// failure, then those on a disk or server with the fewest copies, those that can flush, local
  /// ones, appendable ones, those on a node or in a zone without a copy, writable and healthy ones,
  /// and then by priority and free space.
  ///
  /// @param failed origins to exclude
  static List<OriginState> choose(
      List<OriginState> origins,
      Collection<String> current,
      Set<String> failed,
      Set<String> recentlyFailed,
      int count) {
    return choose(origins, current, failed, recentlyFailed, count, null);
  }

  /// Also prefers the origins of a storage class, but only among those that are equally safe.
  static List<OriginState> choose(
      List<OriginState> origins,
      Collection<String> current,
      Set<String> failed,
      Set<String> recentlyFailed,
      int count,
      @Nullable String preferredClass) {
    if (count <= 0) {
      return List.of();
    }
    var domains = new HashSet<String>();
    origins.stream()
        .filter(origin -> current.contains(origin.id()))
        .forEach(origin -> domains.add(origin.domain()));
    var topology =
        PoolTopology.of(origins.stream().filter(JournalPlacementPolicy::isUsable).toList());
    var failureDomains = FailureDomains.of(origins);
    var holders = new ArrayList<>(current);
    var order =
        Comparator.<OriginState, Boolean>comparing(origin -> recentlyFailed.contains(origin.id()))
            .thenComparingInt(origin -> failureDomains.countInDomainOf(origin.id(), holders))
            .thenComparing(origin -> !origin.canFlush())
            .thenComparing(OriginState::remote)
            .thenComparing(origin -> origin.kind() == NON_APPENDABLE_KIND)
            .thenComparing(origin ->
                topology.spansNodes()
                    && (origin.attachedNode() == null
                        || topology.countInGroupOf(origin.id(), holders) > 0))
            .thenComparing(origin -> !origin.writable())
            .thenComparing(origin -> origin.health() != HealthStatus.HEALTHY)
            .thenComparing(origin -> !origin.storageClass().equals(preferredClass))
            .thenComparingInt(OriginState::priority)
            .thenComparing(Comparator.comparingLong(OriginState::freeBytes).reversed())
            .thenComparing(OriginState::id);
    var chosen = new ArrayList<OriginState>();
    while (chosen.size() < count) {
      var next =
          origins.stream()
              .filter(origin ->
                  isUsable(origin)
                      && !failed.contains(origin.id())
                      && !domains.contains(origin.domain()))
              .min(order);
      if (next.isEmpty()) {
        break;
      }
      chosen.add(next.get());
      holders.add(next.get().id());
      domains.add(next.get().domain());
    }
    return chosen;
  }

  /// Returns a remote holder whose place a local origin can take, or null if there is none.
  ///
  /// @param available the origins without a recent failure
  static @Nullable String findReplaceableRemote(List<String> holders, List<OriginState> available) {
    for (var origin : available) {
      if (origin.remote() && holders.contains(origin.id())) {
        var others = new ArrayList<>(holders);
        others.remove(origin.id());
        for (var successor : choose(available, others, Set.of(), Set.of(), 1)) {
          others.add(successor.id());
          if (!successor.remote()
              && !isConcentrated(others, available)
              && isSpread(others, available)) {
            return origin.id();
          }
        }
      }
    }
    return null;
  }

  /// Returns a holder in another storage class whose place an origin of the preferred one can take
  /// without loss of safety, or null if there is none.
  ///
  /// @param available the origins without a recent failure
  static @Nullable String findOutsideClass(
      List<String> holders, List<OriginState> available, String preferredClass) {
    for (var origin : available) {
      if (holders.contains(origin.id()) && !origin.storageClass().equals(preferredClass)) {
        var others = new ArrayList<>(holders);
        others.remove(origin.id());
        // The holder is a candidate itself, so one that is chosen instead is at least as safe.
        if (choose(available, others, Set.of(), Set.of(), 1, preferredClass).stream()
            .anyMatch(successor -> successor.storageClass().equals(preferredClass))) {
          return origin.id();
        }
      }
    }
    return null;
  }

  /// Returns the remote origins that receive the journal in batches: all that are writable, if the
  /// regular copies are all local.
  static List<OriginState> chooseBatched(List<OriginState> origins, int copies) {
    return choose(origins, List.of(), Set.of(), Set.of(), copies).stream()
            .anyMatch(OriginState::remote)
        ? List.of()
        : origins.stream()
            .filter(origin -> origin.remote() && isUsable(origin) && origin.writable())
            .toList();
  }

  /// Returns whether several copies are all in one placement group although another is usable.
  public static boolean isConcentrated(Collection<String> holders, List<OriginState> origins) {
    var usable = origins.stream().filter(JournalPlacementPolicy::isUsable).toList();
    return PoolTopology.of(usable).isConcentrated(holders.size() - 1, holders);
  }

  static int usableDomains(List<OriginState> origins) {
    return (int)
        origins.stream()
            .filter(JournalPlacementPolicy::isUsable)
            .map(OriginState::domain)
            .distinct()
            .count();
  }
}
