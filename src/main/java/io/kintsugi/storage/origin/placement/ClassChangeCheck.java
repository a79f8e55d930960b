package io.kintsugi.storage.origin.placement;

import static io.kintsugi.contract.model.shard.StorageClass.STANDARD;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.placement.ClassProtection;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Judges what a change of the storage classes does to writes and to the stored data.
///
/// It compares the store before and after, so a class that is already short of origins can still be
/// improved. Origins that are only down count, so the verdict does not depend on an outage.
@Pure
final class ClassChangeCheck {
  private final String action;
  private final Division before;
  private final Division after;
  private final List<Bucket> buckets;

  /// The pool as a set of classes divides it.
  private record Division(StorageClasses classes, PoolSpace space, List<OriginState> pool) {
    static Division of(StorageClasses classes, PoolSpace space) {
      var pool =
          space.states().stream()
              .map(origin -> origin.withStorageClass(classes.classOfOrigin(origin.id())))
              .toList();
      return new Division(classes, space, pool);
    }

    int countSlots(String name, int m) {
      return ClassProtection.countSlots(pool, name, m);
    }

    /// In STANDARD, the layout of a new bucket stands for those of all.
    ErasureLayout layoutOf(String name) {
      var found = classes.find(name);
      return found == null
          ? PoolTopology.defaultLayout(StorageClasses.originsOf(name, pool))
          : found.layout();
    }

    ClassProtection protectionOf(String name) {
      return ClassProtection.of(pool, name, layoutOf(name));
    }

    @Nullable String findShortage(Bucket bucket) {
      var applied = classes.apply(null, bucket);
      var layout = BucketLayout.of(applied);
      return layout.findShortage(
          countSlots(applied.storageClass(), layout.layout().m()), space.minReplicas());
    }

    List<OriginSpace> spacesOf(String name) {
      return space.origins().stream()
          .filter(origin -> classes.classOfOrigin(origin.state().id()).equals(name))
          .toList();
    }

    /// Estimates the size of the objects from the shards on the origins of the class.
    double dataBytes(String name) {
      var layout = layoutOf(name);
      double usedBytes = spacesOf(name).stream().mapToLong(OriginSpace::usedBytes).sum();
      return usedBytes * layout.k() / layout.shards();
    }

    double capacityBytes(String name) {
      var capacity = new PoolCapacity(new PoolSpace(spacesOf(name), space.minReplicas()));
      return capacity
          .withoutData(new BucketLayout(layoutOf(name), BucketLayout.Kind.DEGRADE))
          .usableBytes();
    }
  }

  /// @param action completes "Cannot"
  ClassChangeCheck(
      String action,
      StorageClasses before,
      StorageClasses after,
      PoolSpace space,
      List<Bucket> buckets) {
    this.action = action;
    this.before = Division.of(before, space);
    this.after = Division.of(after, space);
    this.buckets = buckets;
  }

  void requireLayoutFits(StorageClass next) {
    var name = next.name();
    var layout = next.layout();
    int slots = after.countSlots(name, layout.m());
    var current = before.classes().find(name);
    boolean noWorse =
        current != null
            && current.layout().equals(layout)
            && slots >= before.countSlots(name, layout.m());
    if (slots < layout.shards() && !noWorse) {
      throw refusal(
          "layout %s needs %d failure domains, and its origins offer %d%s. Add origins, or choose a narrower layout"
              .formatted(
                  layout,
                  layout.shards(),
                  slots,
                  slots < after.countSlots(name, 0)
                      ? " (at most %d count per node, zone, disk or server)".formatted(layout.m())
                      : ""));
    }
  }

  void requireWritable() {
    var defaultClass = after.classes().defaultClass();
    if (after.countSlots(defaultClass, 0) == 0
        && before.countSlots(before.classes().defaultClass(), 0) > 0) {
      throw refusal(
          "no origin would be left for the data that names no class. Leave some origins outside all classes, or give one class the S3 name STANDARD");
    }
    for (var bucket : buckets) {
      var shortage = after.findShortage(bucket);
      if (shortage != null && before.findShortage(bucket) == null) {
        throw refusal(
            "writes to %s would stop, because in storage class %s, %s"
                .formatted(describe(bucket), after.classes().target(null, bucket), shortage));
      }
    }
  }

  void requireNothingStranded() {
    buckets.forEach(this::requireFixedLayoutFits);
    var names = after.classes().defined().stream().map(StorageClass::name);
    Stream.concat(names, Stream.of(STANDARD)).forEach(this::requireRoom);
  }

  private void requireFixedLayoutFits(Bucket bucket) {
    if (!holdsData(bucket)
        || bucket.layoutMode() != LayoutMode.FIXED
        || bucket.strategy() == PlacementStrategy.REPLICATED
        || !after.classes().target(null, bucket).equals(STANDARD)) {
      return;
    }
    var layout = bucket.layout();
    int slots = after.countSlots(STANDARD, layout.m());
    if (slots < layout.shards()
        && slots < before.countSlots(before.classes().target(null, bucket), layout.m())) {
      throw refusal(
          "the data of %s could not move, because its fixed layout %s needs %d failure domains and STANDARD would have %d. Change that layout first"
              .formatted(describe(bucket), layout, layout.shards(), slots));
    }
  }

  /// What does not fit into a class with an overflow moves on.
  private void requireRoom(String name) {
    if (after.classes().overflowChain(name).size() > 1) {
      return;
    }
    var oldDefault = before.classes().defaultClass();
    var newDefault = after.classes().defaultClass();
    var sources = new ArrayList<String>();
    if (before.classes().find(name) != null) {
      sources.add(name);
    }
    if (name.equals(newDefault) && !sources.contains(oldDefault)) {
      sources.add(oldDefault);
    }
    double dataBytes = sources.stream().mapToDouble(before::dataBytes).sum();
    if (dataBytes == 0) {
      return;
    }
    double capacityBytes = after.capacityBytes(name);
    if (dataBytes > capacityBytes
        && capacityBytes < sources.stream().mapToDouble(before::capacityBytes).sum()) {
      throw refusal(
          "about %s of data would belong in storage class %s, which would have room for %s"
              .formatted(
                  SizeFormat.format((long) dataBytes),
                  name,
                  SizeFormat.format((long) capacityBytes)));
    }
  }

  void requireProtectionKept(AcceptedRisks accepted) {
    var consequence = findWeakening();
    if (consequence != null) {
      accepted.require(Risk.WEAKER_CLASS, "Cannot %s: %s.".formatted(action, consequence));
    }
  }

  private @Nullable String findWeakening() {
    for (var each : after.classes().defined()) {
      var name = each.name();
      var protection = after.protectionOf(name);
      var loss =
          protection.describeLoss(
              before.classes().find(name) == null ? leastProtection() : before.protectionOf(name));
      if (loss != null) {
        return "data in storage class %s would survive %s".formatted(name, loss);
      }
      for (var target : after.classes().overflowChain(name)) {
        loss = after.protectionOf(target).describeLoss(protection);
        if (loss != null && !isAcceptedOverflow(name, target)) {
          return "data that overflows from %s into %s would survive %s"
              .formatted(name, target, loss);
        }
      }
    }
    for (var bucket : buckets) {
      var loss =
          ClassProtection.of(after.pool(), after.classes().apply(null, bucket))
              .describeLoss(
                  ClassProtection.of(before.pool(), before.classes().apply(null, bucket)));
      if (loss != null && holdsData(bucket)) {
        return "the data of %s would survive %s".formatted(describe(bucket), loss);
      }
    }
    return null;
  }

  /// A new class should survive one lost disk and one lost node, if the pool does.
  private ClassProtection leastProtection() {
    var whole = Division.of(StorageClasses.NONE, after.space()).protectionOf(STANDARD);
    return new ClassProtection(
        Math.min(1, whole.diskLosses()),
        Math.min(1, whole.nodeLosses()),
        Math.min(1, whole.parity()));
  }

  private boolean isAcceptedOverflow(String source, String target) {
    return before.classes().overflowChain(source).contains(target)
        && before.protectionOf(target).describeLoss(before.protectionOf(source)) != null
        && after.protectionOf(target).describeLoss(before.protectionOf(target)) == null;
  }

  static boolean holdsData(Bucket bucket) {
    return bucket.usage().storedVersions() > 0 || bucket.usage().partBytes() > 0;
  }

  private static String describe(Bucket bucket) {
    return "bucket %s and others like it".formatted(bucket.name());
  }

  private KintsugiException refusal(String reason) {
    return KintsugiException.conflict(
        "Cannot %s: %s.".formatted(action, reason), FailureReason.STORAGE_CLASS);
  }
}
