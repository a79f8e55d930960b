package io.kintsugi.common.placement;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Divides the shard origins of a cluster into placement groups, any one of which may be lost.
///
/// A segment with `m` parity shards survives the loss of a group if the group holds at most `m` of
/// its shards. The groups are the zones if every node has one and there are at least three, and
/// otherwise the nodes. A shared origin does not fail with any node and forms its own group. A pool
/// whose disks are all on one node has no groups.
///
/// Nodes that are down count, so the rules stay the same during an outage. Draining origins do not.
@Pure
public final class PoolTopology {
  /// The topology of a single node.
  public static final PoolTopology FLAT = new PoolTopology(Map.of(), List.of());

  /// With two zones, surviving one would at least double the space of every object.
  private static final int MIN_ZONES = 3;

  private static final int MAX_DEFAULT_K = 6;
  private static final int MAX_DEFAULT_M = 3;

  private final Map<String, String> groups;
  private final List<OriginState> members;

  private PoolTopology(Map<String, String> groups, List<OriginState> members) {
    this.groups = groups;
    this.members = members;
  }

  public static PoolTopology of(Collection<OriginState> origins) {
    if (countNodes(origins) < 2) {
      return FLAT;
    }
    var members =
        origins.stream().filter(origin -> !origin.flags().contains(OriginState.DRAINING)).toList();
    if (countNodes(members) < 2) {
      return FLAT;
    }
    var zones =
        members.stream()
            .filter(origin -> origin.attachedNode() != null)
            .map(origin -> Optional.ofNullable(origin.zone()))
            .collect(Collectors.toSet());
    boolean byZone = zones.size() >= MIN_ZONES && !zones.contains(Optional.<String>empty());
    var groups = new HashMap<String, String>();
    for (var origin : origins) {
      var node = origin.attachedNode();
      groups.put(
          origin.id(),
          node == null
              ? "domain " + origin.domain()
              : byZone ? "zone " + origin.zone() : "node " + node);
    }
    return new PoolTopology(groups, members);
  }

  /// Returns the number of nodes with a local disk among these origins.
  public static int countNodes(Collection<OriginState> origins) {
    var nodes = new HashSet<String>();
    for (var origin : origins) {
      var node = origin.attachedNode();
      if (node != null) {
        nodes.add(node);
      }
    }
    return nodes.size();
  }

  /// Returns the topology that new data must follow. A cluster of two nodes keeps accepting writes
  /// while only one is writable; they are spread when the other returns. A larger cluster does not.
  public PoolTopology forNewWrites() {
    boolean lastOfTwo =
        countNodes(members) == 2
            && countNodes(members.stream().filter(OriginRank::isWritable).toList()) < 2;
    return lastOfTwo ? FLAT : this;
  }

  public boolean hasGroups() {
    return !groups.isEmpty();
  }

  /// Returns null if the pool has no groups or does not contain the origin.
  public @Nullable String groupOf(String originId) {
    return groups.get(originId);
  }

  /// Returns how many of the `holders` are in the same group as the origin; 0 without groups.
  public int countInGroupOf(String originId, Collection<String> holders) {
    var group = groups.get(originId);
    return group == null
        ? 0
        : (int) holders.stream().filter(id -> group.equals(groups.get(id))).count();
  }

  /// Returns whether one group holds more shards than the parity can replace.
  ///
  /// @param holders the origin of each shard
  public boolean isConcentrated(int m, Collection<String> holders) {
    return m > 0 && holders.stream().anyMatch(id -> countInGroupOf(id, holders) > m);
  }

  public CandidateOrigin toCandidate(
      OriginState origin, boolean writable, @Nullable Long availableBytes) {
    return new CandidateOrigin(
        origin.id(), origin.domain(), writable, availableBytes, groupOf(origin.id()));
  }

  /// Returns the layout of a new bucket on a single node with this many failure domains.
  public static ErasureLayout defaultLayout(int domainCount) {
    return switch (domainCount) {
      case 0, 1 -> new ErasureLayout(1, 0);
      case 2 -> new ErasureLayout(1, 1);
      case 3 -> new ErasureLayout(2, 1);
      case 4 -> new ErasureLayout(2, 2);
      case 5 -> new ErasureLayout(3, 2);
      case 6, 7 -> new ErasureLayout(4, 2);
      default -> new ErasureLayout(6, 2);
    };
  }

  /// Returns the layout of a new bucket on these origins. Its data shards fit on the local ones, if
  /// there are any, so that reads need no remote origin.
  public static ErasureLayout defaultLayout(Collection<OriginState> origins) {
    var topology = of(origins);
    var members =
        origins.stream().filter(origin -> !origin.flags().contains(OriginState.DRAINING)).toList();
    var preferred = defaultLayout(countDomains(members));
    var layout = topology.hasGroups() ? topology.fit(preferred) : preferred;
    int local = countDomains(members.stream().filter(origin -> !origin.remote()).toList());
    return local > 0 && local < layout.k() ? new ErasureLayout(local, layout.m()) : layout;
  }

  /// Returns whether data would survive fewer losses of disks, or of nodes or zones.
  public boolean lowersProtection(ErasureLayout from, ErasureLayout to) {
    return to.m() < from.m() || countSurvivedGroupLosses(to) < countSurvivedGroupLosses(from);
  }

  /// Returns how many groups a segment can lose if it is spread evenly; 0 without groups.
  public int countSurvivedGroupLosses(ErasureLayout layout) {
    var domainsByGroup = new HashMap<String, Set<String>>();
    for (var origin : members) {
      domainsByGroup
          .computeIfAbsent(String.valueOf(groupOf(origin.id())), _ -> new HashSet<>())
          .add(origin.domain());
    }
    var sizes =
        domainsByGroup.values().stream().map(Set::size).sorted(Comparator.reverseOrder()).toList();
    var shards = new int[sizes.size()];
    int unplaced = layout.shards();
    for (int round = 0; round < layout.m(); round++) {
      for (int i = 0; i < shards.length && unplaced > 0 && sizes.get(i) > round; i++) {
        shards[i]++;
        unplaced--;
      }
    }
    int losses = 0;
    int parity = layout.m();
    while (losses < shards.length - 1 && shards[losses] > 0 && shards[losses] <= parity) {
      parity -= shards[losses++];
    }
    return losses;
  }

  /// Returns the number of failure domains. Requires [#hasGroups].
  public int countDomains() {
    return countDomains(members);
  }

  private static int countDomains(List<OriginState> origins) {
    return (int) origins.stream().map(OriginState::domain).distinct().count();
  }

  /// Returns `preferred` if it survives the loss of a group, and otherwise the most space-efficient
  /// layout that does. Of two equally efficient layouts, the one with more parity wins if it leaves
  /// a spare failure domain. Requires [#hasGroups].
  public ErasureLayout fit(ErasureLayout preferred) {
    var candidates = members.stream().map(origin -> toCandidate(origin, true, null)).toList();
    int parity = Math.max(1, preferred.m());
    var best = widest(candidates, preferred.k(), parity);
    if (best.k() == preferred.k() || parity >= MAX_DEFAULT_M) {
      return best;
    }
    var wider = widest(candidates, MAX_DEFAULT_K, parity + 1);
    int gain = wider.k() * best.m() - best.k() * wider.m();
    return gain > 0 || (gain == 0 && wider.shards() < countDomains()) ? wider : best;
  }

  private static ErasureLayout widest(List<CandidateOrigin> candidates, int maxK, int m) {
    return new ErasureLayout(Math.clamp(countSlots(candidates, m) - m, 1, maxK), m);
  }

  /// Returns how many shards of a segment with parity `m` the writable candidates can take.
  public static int countSlots(List<CandidateOrigin> candidates, int m) {
    var seenDomains = new HashSet<String>();
    var slotsByGroup = new HashMap<String, Integer>();
    int slots = 0;
    for (var candidate : candidates) {
      var group = candidate.group();
      if (candidate.writable()
          && seenDomains.add(candidate.domain())
          && (group == null || m == 0 || slotsByGroup.merge(group, 1, Integer::sum) <= m)) {
        slots++;
      }
    }
    return slots;
  }
}
