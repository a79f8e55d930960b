package io.kintsugi.common.capacity;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ClassShare;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides which layout the pool can give a bucket in place of its present one.
///
/// A layout qualifies if it has more parity, if the present one no longer fits the failure domains,
/// or if it saves a fifth of the space. It never survives fewer losses of disks or nodes. While an
/// origin is out of service only more parity counts, so an outage narrows no layout.
///
/// Where origins share hardware, a layout also qualifies if it survives more losses of disks or
/// servers. There, only the operator starts a change that takes more space.
///
/// A bucket's own layout applies in the storage class STANDARD, so only those origins count. The
/// data of a bucket with another class neither takes their space nor is endangered by that layout.
/// Nor does data that has moved to another class count.
///
/// Not thread-safe, because it caches results.
@Pure
public final class LayoutAdvisor {
  /// Smaller savings do not justify rewriting a bucket.
  private static final int MIN_SAVING_PERCENT = 20;

  /// Re-encoding must leave room for clients and repairs.
  private static final double MAX_LOAD = 0.9;

  private static final double MAX_SEGMENT_BYTES = 1 << 30;

  private final PoolCapacity pool;
  private final ErasureLayout poolDefault;
  private final boolean complete;
  private final double storedBytes;
  private final Map<ErasureLayout, List<ErasureLayout>> candidatesByLayout = new HashMap<>();
  private final Map<String, List<ClassShare>> sharesOfMoved = new HashMap<>();
  private double load;

  /// Takes all data of the buckets to be in their own class.
  public LayoutAdvisor(PoolCapacity wholePool, List<Bucket> allBuckets, boolean outage) {
    this(wholePool, allBuckets, null, outage);
  }

  /// @param report tells which class holds the data. With it, the buckets must not be totals.
  /// @param outage whether an origin is known to be missing, even if the pool does not list it
  public LayoutAdvisor(
      PoolCapacity wholePool,
      List<Bucket> allBuckets,
      @Nullable DurabilityReport report,
      boolean outage) {
    if (report != null) {
      report.buckets().stream()
          .filter(bucket -> !bucket.classes().stream().allMatch(LayoutAdvisor::isStandard))
          .forEach(bucket -> sharesOfMoved.put(bucket.bucket(), bucket.classes()));
    }
    var space = wholePool.space();
    var origins =
        space.origins().stream()
            .filter(origin -> origin.state().storageClass().equals(StorageClass.STANDARD))
            .toList();
    pool =
        origins.size() == space.origins().size()
            ? wholePool
            : new PoolCapacity(new PoolSpace(origins, space.minReplicas()));
    var buckets =
        allBuckets.stream().filter(LayoutAdvisor::isStandard).map(this::standardPart).toList();
    poolDefault = pool.defaultLayout();
    complete = !outage && pool.members().stream().allMatch(OriginSpace::inService);
    storedBytes = buckets.stream().mapToDouble(LayoutAdvisor::storedBytes).sum();
    load = buckets.stream().mapToDouble(this::presentLoad).sum();
  }

  /// Returns the bucket with only the data that is in STANDARD or on its way there.
  public Bucket standardPart(Bucket bucket) {
    var shares = sharesOfMoved.get(bucket.name());
    if (shares == null) {
      return bucket;
    }
    long objects = 0;
    long bytes = bucket.usage().partBytes();
    for (var share : shares) {
      if (isStandard(share)) {
        objects += share.objects() + share.waitingObjects();
        bytes += share.bytes() + share.waitingBytes();
      }
    }
    return bucket.withUsage(new BucketUsage(objects, bytes, bucket.usage().partBytes(), 0, 0, 0));
  }

  /// Returns the best layout that survives more losses than the bucket's, whether or not there is
  /// room for it, or null.
  public @Nullable ErasureLayout findSafer(Bucket bucket) {
    return candidates(bucket).stream()
        .filter(layout -> isStandard(bucket) && isSafer(bucket.layout(), layout))
        .findFirst()
        .orElse(null);
  }

  /// Returns the best layout that qualifies and has room for the bucket's data, or null.
  public @Nullable ErasureLayout findNext(Bucket bucket) {
    return listNext(bucket).findFirst().orElse(null);
  }

  /// Like [#findNext], but only among the layouts that need no consent.
  public @Nullable ErasureLayout findAutomatic(Bucket bucket) {
    return listNext(bucket)
        .filter(layout -> !needsConsent(bucket, layout))
        .findFirst()
        .orElse(null);
  }

  private Stream<ErasureLayout> listNext(Bucket whole) {
    var bucket = standardPart(whole);
    return candidates(bucket).stream()
        .filter(layout -> isSafer(bucket.layout(), layout) || isWorthRewriting(bucket, layout))
        .filter(layout -> hasRoom(bucket, layout));
  }

  /// Returns whether the layout spreads data that has parity already, and takes more space for it.
  public boolean needsConsent(Bucket bucket, ErasureLayout layout) {
    var current = bucket.layout();
    return pool.topology().limitsTolerance()
        && current.m() > 0
        && pool.countSlots(0) >= current.shards()
        && PoolCapacity.dataBytes(standardPart(bucket)) > 0
        && overhead(layout) > overhead(current);
  }

  /// Says what a change that [needs consent][#needsConsent] gains and costs.
  public String describePlan(Bucket whole, ErasureLayout layout) {
    var bucket = standardPart(whole);
    return "%s Its data would take about %s instead of %s."
        .formatted(
            describeGain(bucket, layout),
            SizeFormat.format((long) storedBytes(bucket, layout)),
            SizeFormat.format((long) storedBytes(bucket)));
  }

  /// Returns whether the layout protects a bucket that one failure could destroy.
  public boolean isUrgent(Bucket bucket, ErasureLayout layout) {
    var current = bucket.layout();
    return (current.m() == 0 && layout.m() > 0)
        || (countSurvivedLosses(current) == 0 && countSurvivedLosses(layout) > 0);
  }

  /// Counts the space that the bucket will need against the room for other buckets.
  public void assume(Bucket bucket, ErasureLayout layout) {
    if (isStandard(bucket)) {
      load = loadWith(standardPart(bucket), layout);
    }
  }

  private static boolean isStandard(Bucket bucket) {
    return bucket.storageClass().equals(StorageClass.STANDARD);
  }

  private static boolean isStandard(ClassShare share) {
    return share.storageClass().equals(StorageClass.STANDARD);
  }

  /// Tells the operator why the bucket is less protected than it could be, and what to do. Returns
  /// null if it is not.
  public @Nullable String warn(Bucket bucket) {
    var best = findSafer(bucket);
    if (best == null) {
      return null;
    }
    var current = bucket.layout();
    var next = findNext(bucket);
    var reachable = next != null && isSafer(current, next) ? next : null;
    var offered = reachable == null ? best : reachable;
    var problem = describeGain(bucket, offered);
    var command = "kintsugi buckets set " + bucket.name() + " --layout ";
    if (reachable == null) {
      return problem
          + " There is no room to re-encode it; see the capacity plan ('kintsugi pool plan').";
    }
    if (needsConsent(bucket, reachable)) {
      return "%s To accept that, set its layout to automatic ('%sauto --accept-risk %s')."
          .formatted(describePlan(bucket, reachable), command, Risk.EXTRA_SPACE.label());
    }
    return problem
        + switch (bucket.layoutMode()) {
          case AUTO ->
              " It is re-encoded once the pool has settled; to start now, save its layout again ('%sauto')."
                  .formatted(command);
          case FIXED ->
              " Its layout is fixed; to let it follow the pool, set it to automatic ('%sauto')."
                  .formatted(command);
        };
  }

  private String describeGain(Bucket bucket, ErasureLayout layout) {
    var current = bucket.layout();
    int before = countSurvivedLosses(current);
    int after = countSurvivedLosses(layout);
    return after > before
        ? "Bucket %s (%s) survives %s, but could survive %d as %s."
            .formatted(bucket.name(), current, losses(before), after, layout)
        : "Bucket %s (%s) needs more disks or nodes than the pool has, and would fit as %s."
            .formatted(bucket.name(), current, layout);
  }

  /// Returns the parity, unless shared hardware makes a layout survive less and another could help.
  private int countSurvivedLosses(ErasureLayout layout) {
    var topology = pool.topology();
    return topology.limitsTolerance() ? topology.countSurvivedLosses(layout) : layout.m();
  }

  /// Surviving more losses than a new bucket does is not worth any space.
  private int rateProtection(ErasureLayout layout) {
    return Math.min(poolDefault.m(), countSurvivedLosses(layout));
  }

  private static double overhead(ErasureLayout layout) {
    return (double) layout.shards() / layout.k();
  }

  /// Returns whether the bucket could be safer and nobody has chosen its layout.
  public boolean needsAttention(Bucket bucket) {
    return bucket.layoutMode() != LayoutMode.FIXED && findSafer(bucket) != null;
  }

  private static String losses(int count) {
    return count == 0 ? "no loss" : count == 1 ? "1 loss" : count + " losses";
  }

  private List<ErasureLayout> candidates(Bucket bucket) {
    return bucket.strategy() == PlacementStrategy.REPLICATED
        ? List.of()
        : candidatesByLayout.computeIfAbsent(bucket.layout(), this::candidates);
  }

  /// Returns the layouts that fit and protect at least as well, best first. The narrower ones serve
  /// a pool whose old disks are full.
  private List<ErasureLayout> candidates(ErasureLayout current) {
    int maxParity = poolDefault.m();
    if (!complete) {
      maxParity = Math.min(maxParity, PoolTopology.defaultLayout(pool.countSlots(0)).m());
    }
    var candidates = new ArrayList<ErasureLayout>();
    // Parity that survives no loss is given up for less parity that does.
    int minParity =
        complete && countSurvivedLosses(current) == 0 ? Math.min(1, current.m()) : current.m();
    for (int m = Math.max(maxParity, current.m()); m >= minParity; m--) {
      for (int k = Math.min(poolDefault.k(), pool.countSlots(m) - m); k >= 1; k--) {
        var layout = new ErasureLayout(k, m);
        if (!pool.topology().lowersProtection(current, layout)) {
          candidates.add(layout);
        }
      }
    }
    if (pool.topology().limitsTolerance()) {
      candidates.sort(
          Comparator.comparingInt(this::rateProtection)
              .reversed()
              .thenComparingDouble(LayoutAdvisor::overhead));
    }
    return candidates;
  }

  private boolean isSafer(ErasureLayout current, ErasureLayout layout) {
    return layout.m() > current.m()
        || (complete && rateProtection(layout) > countSurvivedLosses(current))
        || (complete && pool.countSlots(current.m()) < current.shards());
  }

  private boolean isWorthRewriting(Bucket bucket, ErasureLayout layout) {
    var current = bucket.layout();
    int percent = PoolCapacity.dataBytes(bucket) == 0 ? 1 : MIN_SAVING_PERCENT;
    return complete
        && 100 * layout.shards() * current.k() <= (100 - percent) * current.shards() * layout.k();
  }

  /// The first segments need free space. Later ones can use what the rewritten ones have freed.
  private boolean hasRoom(Bucket bucket, ErasureLayout layout) {
    var target = PoolCapacity.storedLayout(bucket, layout);
    double bytes = PoolCapacity.dataBytes(bucket);
    double freeBytes = pool.free(target).fullWidthBytes();
    if (bytes == 0 || !isStandard(bucket)) {
      return freeBytes > 0;
    }
    double segmentBytes =
        Math.min(MAX_SEGMENT_BYTES, bytes / Math.max(1, bucket.usage().storedVersions()));
    if (freeBytes < segmentBytes || loadWith(bucket, layout) > Math.max(MAX_LOAD, load)) {
      return false;
    }
    return freeBytes >= bytes
        || pool.freeAfterDeleting(storedBytes(bucket) / storedBytes, target).fullWidthBytes()
            >= bytes;
  }

  private double loadWith(Bucket bucket, ErasureLayout layout) {
    return load - presentLoad(bucket) + pool.load(bucket, layout, true);
  }

  /// A bucket that the origins cannot hold must not keep all others from being protected.
  private double presentLoad(Bucket bucket) {
    double share = pool.load(bucket, bucket.layout(), false);
    return Double.isFinite(share) ? share : 0;
  }

  private static double storedBytes(Bucket bucket) {
    return storedBytes(bucket, bucket.layout());
  }

  private static double storedBytes(Bucket bucket, ErasureLayout target) {
    var layout = PoolCapacity.storedLayout(bucket, target).layout();
    return PoolCapacity.dataBytes(bucket) * layout.shards() / layout.k();
  }
}
