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
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Divides the shard origins into placement groups, any one of which may be lost.
///
/// A segment with `m` parity shards survives the loss of a group if the group holds at most `m` of
/// its shards. In a cluster, the groups are the zones if every node has one and there are at least
/// three, and otherwise the nodes. Nodes that share a disk are one group, unless that would leave
/// only one. A shared origin does not fail with any node, so its failure domain is its group.
///
/// On a single node the groups are the [FailureDomains]. None are needed if no origins share
/// hardware, and none are possible if all do: the directories of a single disk each take a shard,
/// so that parity still repairs damaged files.
///
/// Origins that are down count, so the rules stay the same during an outage. Draining ones do not.
@Pure
public final class PoolTopology {
  /// The topology of a single node with independent origins.
  public static final PoolTopology FLAT = new PoolTopology(List.of());

  /// With two zones, surviving one would at least double the space of every object.
  private static final int MIN_ZONES = 3;

  private static final int MAX_DEFAULT_K = 6;
  private static final int MAX_DEFAULT_M = 3;

  private final Map<String, String> groups = new HashMap<>();
  private final List<OriginState> members;
  private final FailureDomains domains;
  private final boolean spansNodes;

  /// Names the nodes that share a disk alike.
  private final Function<OriginState, String> nodeOf;

  private PoolTopology(Collection<OriginState> origins) {
    members =
        origins.stream().filter(origin -> !origin.flags().contains(OriginState.DRAINING)).toList();
    domains = FailureDomains.of(origins);
    spansNodes = countNodes(members) >= 2;
    nodeOf = spansNodes ? joinNodes(origins, members) : PoolTopology::nodeName;
    if (spansNodes) {
      groupByNode(origins);
    } else if (domains.isShared() && countFailureDomains() >= 2) {
      origins.forEach(origin -> groups.put(origin.id(), "domain " + domains.nameOf(origin)));
    }
  }

  public static PoolTopology of(Collection<OriginState> origins) {
    return new PoolTopology(origins);
  }

  private static Function<OriginState, String> joinNodes(
      Collection<OriginState> origins, List<OriginState> members) {
    var joined = FailureDomains.of(attached(origins), PoolTopology::nodeName);
    return count(attached(members), joined::nameOf) >= 2 ? joined::nameOf : PoolTopology::nodeName;
  }

  private static String nodeName(OriginState origin) {
    return String.valueOf(origin.attachedNode());
  }

  private static List<OriginState> attached(Collection<OriginState> origins) {
    return origins.stream().filter(origin -> origin.attachedNode() != null).toList();
  }

  private void groupByNode(Collection<OriginState> origins) {
    var zones =
        members.stream()
            .filter(origin -> origin.attachedNode() != null)
            .map(origin -> Optional.ofNullable(origin.zone()))
            .collect(Collectors.toSet());
    boolean byZone = zones.size() >= MIN_ZONES && !zones.contains(Optional.<String>empty());
    for (var origin : origins) {
      var node = origin.attachedNode();
      groups.put(
          origin.id(),
          node == null
              ? "domain " + domains.nameOf(origin)
              : byZone ? "zone " + origin.zone() : "node " + nodeOf.apply(origin));
    }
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

  /// Returns the topology that new data must follow. A pool of two nodes, or of two failure
  /// domains, keeps accepting writes while one is away; they are spread when it returns. A larger
  /// pool does not. A full disk is not away, because waiting would not bring it back.
  public PoolTopology forNewWrites() {
    boolean lastOfTwo =
        spansNodes
            ? count(attached(members), nodeOf) == 2
                && count(attached(members.stream().filter(OriginRank::isWritable).toList()), nodeOf)
                    < 2
            : hasGroups()
                && countFailureDomains() == 2
                && count(
                        members.stream().filter(PoolTopology::isWritableOrFull).toList(),
                        domains::nameOf)
                    < 2;
    return lastOfTwo ? FLAT : this;
  }

  private static boolean isWritableOrFull(OriginState origin) {
    return OriginRank.isWritable(origin)
        || (origin.online() && origin.flags().contains(OriginState.FULL));
  }

  public boolean hasGroups() {
    return !groups.isEmpty();
  }

  /// Returns whether the groups are nodes or zones.
  public boolean spansNodes() {
    return spansNodes;
  }

  public FailureDomains failureDomains() {
    return domains;
  }

  public int countFailureDomains() {
    return count(members, domains::nameOf);
  }

  /// Returns whether several origins make up the pool's only failure domain.
  public boolean isSinglePointOfFailure() {
    return countFailureDomains() == 1 && count(members, OriginState::domain) > 1;
  }

  /// Returns whether the width of a layout, and not only its parity, decides how many losses the
  /// origins of a single node survive.
  public boolean limitsTolerance() {
    return !spansNodes && (hasGroups() || !members.stream().allMatch(OriginState::canFlush));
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
        origin.id(),
        origin.domain(),
        writable,
        availableBytes,
        groupOf(origin.id()),
        domains.nameOf(origin),
        origin.storageClass());
  }

  /// Describes a pool in which each storage class has its own placement groups.
  public static List<CandidateOrigin> toCandidates(
      List<OriginState> origins,
      Predicate<OriginState> writable,
      Function<OriginState, @Nullable Long> availableBytes) {
    var topologies = new HashMap<String, PoolTopology>();
    return origins.stream()
        .map(origin ->
            topologies
                .computeIfAbsent(
                    origin.storageClass(), name -> of(StorageClasses.originsOf(name, origins)))
                .toCandidate(origin, writable.test(origin), availableBytes.apply(origin)))
        .toList();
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
    var flushing = of(origins.stream().filter(OriginState::canFlush).toList());
    return (flushing.countFailureDomains() >= 2 ? flushing : of(origins)).defaultLayout();
  }

  private ErasureLayout defaultLayout() {
    var preferred = defaultLayout(countDomains());
    var layout = spansNodes ? fit(preferred) : preferred;
    int local = count(members.stream().filter(origin -> !origin.remote()).toList(), this::unitOf);
    return local > 0 && local < layout.k() ? new ErasureLayout(local, layout.m()) : layout;
  }

  /// Names what takes one shard of a default layout: a failure domain, or a directory if the pool
  /// or a node of a cluster has only one disk.
  private String unitOf(OriginState origin) {
    var node = spansNodes ? origin.attachedNode() : null;
    var name = domains.nameOf(origin);
    boolean onlyDisk =
        members.stream()
            .filter(other -> node == null || node.equals(other.attachedNode()))
            .allMatch(other -> name.equals(domains.nameOf(other)));
    return onlyDisk ? origin.domain() : name;
  }

  /// Returns whether data would survive fewer losses of disks, or of nodes or zones. Less parity is
  /// a gain if it lets the data survive more losses of failure domains.
  public boolean lowersProtection(ErasureLayout from, ErasureLayout to) {
    if (limitsTolerance()) {
      int gain = countSurvivedLosses(to) - countSurvivedLosses(from);
      return gain < 0 || (gain == 0 && to.m() < from.m());
    }
    return to.m() < from.m() || countSurvivedGroupLosses(to) < countSurvivedGroupLosses(from);
  }

  /// Returns how many failure domains a segment can lose if it is spread over them as evenly as
  /// their origins allow. Shards that cannot be flushed count as lost already.
  public int countSurvivedLosses(ErasureLayout layout) {
    var flushing = members.stream().filter(OriginState::canFlush).toList();
    if (!domains.isShared() && flushing.size() == members.size()) {
      return layout.m();
    }
    var sizes =
        flushing.stream().collect(Collectors.groupingBy(domains::nameOf)).values().stream()
            .map(origins -> count(origins, OriginState::domain))
            .sorted(Comparator.reverseOrder())
            .toList();
    int width = Math.min(layout.shards(), count(members, OriginState::domain));
    // Placement uses every failure domain before it uses one twice.
    int unflushed = Math.clamp(width - sizes.size(), 0, countFailureDomains() - sizes.size());
    var shards = spread(width - unflushed, sizes, width);
    return countLosses(shards, layout.m() - (width - IntStream.of(shards).sum()));
  }

  /// Returns how many nodes or zones a segment can lose if it is spread evenly; 0 on a single node.
  public int countSurvivedGroupLosses(ErasureLayout layout) {
    if (!spansNodes) {
      return 0;
    }
    var domainsByGroup = new HashMap<String, Set<String>>();
    for (var origin : members) {
      domainsByGroup
          .computeIfAbsent(String.valueOf(groupOf(origin.id())), _ -> new HashSet<>())
          .add(origin.domain());
    }
    var sizes =
        domainsByGroup.values().stream().map(Set::size).sorted(Comparator.reverseOrder()).toList();
    return countLosses(spread(layout.shards(), sizes, layout.m()), layout.m());
  }

  /// Deals out shards to groups of descending size, and returns how many each gets.
  private static int[] spread(int count, List<Integer> sizes, int maxPerGroup) {
    var shards = new int[sizes.size()];
    int unplaced = count;
    for (int round = 0; round < maxPerGroup; round++) {
      for (int i = 0; i < shards.length && unplaced > 0 && sizes.get(i) > round; i++) {
        shards[i]++;
        unplaced--;
      }
    }
    return shards;
  }

  private static int countLosses(int[] shards, int spareShards) {
    int losses = 0;
    int spare = spareShards;
    while (losses < shards.length - 1 && shards[losses] > 0 && shards[losses] <= spare) {
      spare -= shards[losses++];
    }
    return losses;
  }

  /// Returns the most shards that a default layout may have.
  public int countDomains() {
    return count(members, this::unitOf);
  }

  private static int count(List<OriginState> origins, Function<OriginState, String> nameOf) {
    return (int) origins.stream().map(nameOf).distinct().count();
  }

  /// Returns `preferred` if it survives the loss of a group, and otherwise the most space-efficient
  /// layout that does. Of two equally efficient layouts, the one with more parity wins if it leaves
  /// a spare failure domain. Requires [#spansNodes].
  public ErasureLayout fit(ErasureLayout preferred) {
    var candidates =
        members.stream()
            .map(origin ->
                new CandidateOrigin(origin.id(), unitOf(origin), true, null, groupOf(origin.id())))
            .toList();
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
