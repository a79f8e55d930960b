package io.kintsugi.common.placement;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// How many losses data survives in a storage class, when all its origins work.
///
/// @param diskLosses of disks or servers
/// @param nodeLosses of nodes or zones; 0 if the pool has a single node
@Pure
public record ClassProtection(int diskLosses, int nodeLosses, int parity) {
  /// Refuses to move a bucket's data to a class in which it survives fewer losses, unless
  /// [Risk#WEAKER_CLASS] is accepted.
  ///
  /// @param pool the origins of all classes
  /// @param from the bucket as [StorageClasses#apply] returns it for the present class
  /// @param to the same for the new class
  /// @param action completes "Cannot"
  public static void requireKept(
      List<OriginState> pool, Bucket from, Bucket to, AcceptedRisks accepted, String action) {
    var loss = of(pool, to).describeLoss(of(pool, from));
    if (loss != null) {
      accepted.require(
          Risk.WEAKER_CLASS,
          "Cannot %s: in storage class %s, the data would survive %s."
              .formatted(action, to.storageClass(), loss));
    }
  }

  /// Takes the bucket as [StorageClasses#apply] returns it.
  public static ClassProtection of(List<OriginState> pool, Bucket bucket) {
    if (bucket.strategy() != PlacementStrategy.REPLICATED) {
      return of(pool, bucket.storageClass(), bucket.layout());
    }
    long copies = members(pool, bucket.storageClass()).size();
    var layout = new ErasureLayout(1, Math.clamp(copies - 1, 0, ErasureGeometry.MAX_M));
    return of(pool, bucket.storageClass(), layout);
  }

  /// A layout that is too wide counts with fewer data shards, as a write would store it.
  public static ClassProtection of(List<OriginState> pool, String name, ErasureLayout wanted) {
    var members = members(pool, name);
    var topology = PoolTopology.of(members);
    int m = wanted.m();
    var layout = new ErasureLayout(Math.clamp(countSlots(pool, name, m) - m, 1, wanted.k()), m);
    int disks = Math.min(topology.countSurvivedLosses(layout), topology.countFailureDomains() - 1);
    var whole = PoolTopology.of(pool);
    long nodes = 0;
    if (whole.spansNodes()) {
      long attached = members.stream().filter(origin -> origin.attachedNode() != null).count();
      long groups = members.stream().map(origin -> whole.groupOf(origin.id())).distinct().count();
      int spread =
          topology.spansNodes()
              ? topology.countSurvivedGroupLosses(layout)
              : attached <= m ? disks : 0;
      nodes = Math.min(spread, groups - 1);
    }
    return new ClassProtection(Math.max(0, disks), (int) Math.max(0, nodes), m);
  }

  /// Returns how many shards of a segment with parity `m` a class can take. Origins that are only
  /// down or full count.
  public static int countSlots(List<OriginState> pool, String name, int m) {
    var members = members(pool, name);
    var topology = PoolTopology.of(members);
    return PoolTopology.countSlots(
        members.stream()
            .filter(origin -> !origin.flags().contains(OriginState.DISABLED))
            .map(origin -> topology.toCandidate(origin, true, null))
            .toList(),
        m);
  }

  private static List<OriginState> members(List<OriginState> pool, String name) {
    return StorageClasses.originsOf(name, pool).stream()
        .filter(origin -> !origin.flags().contains(OriginState.DRAINING))
        .toList();
  }

  /// Says what this lacks, as in "1 lost disk instead of 2". Returns null if it is as good.
  public @Nullable String describeLoss(ClassProtection before) {
    if (diskLosses < before.diskLosses) {
      return describe(diskLosses, "disk", before.diskLosses);
    }
    if (nodeLosses < before.nodeLosses) {
      return describe(nodeLosses, "node", before.nodeLosses);
    }
    return diskLosses == before.diskLosses && parity < before.parity
        ? describe(parity, "shard", before.parity)
        : null;
  }

  private static String describe(int losses, String unit, int before) {
    return "%s lost %s%s instead of %d"
        .formatted(losses == 0 ? "no" : losses, unit, losses > 1 ? "s" : "", before);
  }
}
