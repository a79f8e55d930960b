package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.capacity.LayoutAdvisor;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ClassShare;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What the pool would offer after disks are added, removed or replaced.
///
/// @param dataFits whether all present data can be stored in its layout
/// @param load the fraction of the pool, or of its fullest storage class, that the present data
///   would take; infinite if the origins cannot hold one of its layouts
@Pure
public record PoolPlan(
    ClassCapacities pool, List<LayoutPlan> layouts, boolean dataFits, double load) {

  /// A disk to add.
  ///
  /// @param node required in a cluster, and may name a new node
  /// @param storageClass null for the built-in class
  public record NewDisk(
      long sizeBytes,
      @Nullable String node,
      @Nullable String domain,
      @Nullable String storageClass) {}

  /// The changes to plan.
  ///
  /// @param replace the size of the new disk, by origin id
  public record Change(List<NewDisk> add, List<String> remove, Map<String, Long> replace) {}

  /// The outcome for the buckets that have the same layout before and after.
  ///
  /// @param fits whether there are enough failure domains for the layout
  /// @param survivesLosses negative if objects would be unreadable
  /// @param survivesGroupLosses the same for nodes or zones; null on a single node
  /// @param usableBytes the room once the data has been spread over all origins
  /// @param immediateBytes the room before that; null if the data of a removed origin has to move
  public record LayoutPlan(
      String storageClass,
      BucketLayout before,
      BucketLayout after,
      List<Bucket> buckets,
      boolean fits,
      int survivesLosses,
      @Nullable Integer survivesGroupLosses,
      double usableBytes,
      @Nullable Double immediateBytes) {}

  private record Transition(BucketLayout before, BucketLayout after) {}

  /// Plans each storage class on its own origins. Throws NOT_FOUND for an unknown origin, and
  /// INVALID_REQUEST for an unknown class or a contradictory change.
  ///
  /// @param report tells which class holds the data; null in a store without classes
  public static PoolPlan of(
      ClassCapacities present,
      List<Bucket> buckets,
      @Nullable DurabilityReport report,
      Change change) {
    var planned =
        new ClassCapacities(apply(present.space(), present.classes(), change), present.classes());
    var plans =
        Stream.concat(present.names(buckets).stream(), planned.names(buckets).stream())
            .distinct()
            .map(name ->
                planClass(
                    name,
                    present,
                    planned,
                    report == null ? buckets : partsIn(name, present.classes(), buckets, report),
                    change))
            .toList();
    return new PoolPlan(
        planned,
        plans.stream().flatMap(plan -> plan.layouts().stream()).toList(),
        plans.stream().allMatch(PoolPlan::dataFits),
        plans.stream().mapToDouble(PoolPlan::load).max().orElse(0));
  }

  /// Returns the buckets that write to a class or have data there, with only that data.
  private static List<Bucket> partsIn(
      String name, StorageClasses classes, List<Bucket> buckets, DurabilityReport report) {
    var shares = new HashMap<String, ClassShare>();
    for (var bucket : report.buckets()) {
      bucket.classes().stream()
          .filter(share -> share.storageClass().equals(name))
          .forEach(share -> shares.put(bucket.bucket(), share));
    }
    var defined = classes.find(name);
    var parts = new ArrayList<Bucket>();
    for (var bucket : buckets) {
      var share = shares.get(bucket.name());
      boolean writes = classes.target(null, bucket).equals(name);
      if (writes || share != null) {
        long bytes =
            (share == null ? 0 : share.bytes()) + (writes ? bucket.usage().partBytes() : 0);
        var usage = new BucketUsage(share == null ? 0 : share.objects(), bytes, 0, 0, 0, 0);
        parts.add(
            new Bucket(
                bucket.name(),
                defined == null ? bucket.layout() : defined.layout(),
                bucket.bucketClass(),
                bucket.strategy(),
                bucket.onShortage(),
                null,
                bucket.created(),
                bucket.version(),
                bucket.versioning(),
                bucket.quota(),
                usage,
                bucket.remoteWrites(),
                defined == null ? bucket.layoutMode() : LayoutMode.FIXED,
                null,
                null,
                bucket.deletion(),
                name));
      }
    }
    return parts;
  }

  private static PoolPlan planClass(
      String name,
      ClassCapacities present,
      ClassCapacities planned,
      List<Bucket> buckets,
      Change change) {
    var before = present.of(name);
    var after = planned.of(name);
    var ids = before.space().states().stream().map(OriginState::id).toList();
    boolean removes = ids.stream().anyMatch(change.remove()::contains);
    var advisor = new LayoutAdvisor(after, buckets, false);
    var transitions = new LinkedHashMap<Transition, List<Bucket>>();
    double load = 0;
    double fullWidthLoad = 0;
    double fullWidthLoadBefore = 0;
    for (var bucket : buckets) {
      var next = bucket.layoutMode() == LayoutMode.AUTO ? advisor.findNext(bucket) : null;
      if (next != null) {
        advisor.assume(bucket, next);
      }
      var layout = Objects.requireNonNullElse(next, bucket.layout());
      load += after.load(bucket, layout, false);
      fullWidthLoad += after.load(bucket, layout, true);
      double loadBefore = before.load(bucket, bucket.layout(), true);
      fullWidthLoadBefore += Double.isFinite(loadBefore) ? loadBefore : 0;
      transitions
          .computeIfAbsent(
              new Transition(BucketLayout.of(bucket), BucketLayout.of(bucket, layout)),
              _ -> new ArrayList<>())
          .add(bucket);
    }
    if (buckets.isEmpty()) {
      transitions.put(
          new Transition(defaultOf(present, name), defaultOf(planned, name)), List.of());
    }
    // Drains and rebuilds never make data narrower, but what is narrower now can stay so.
    boolean moves = removes || ids.stream().anyMatch(change.replace()::containsKey);
    boolean dataFits = load <= 1 && (!moves || fullWidthLoad <= Math.max(1, fullWidthLoadBefore));
    double freeFraction = dataFits ? 1 - load : 0;
    var layouts = new ArrayList<LayoutPlan>();
    transitions.forEach((transition, members) ->
        layouts.add(plan(name, after, transition, members, freeFraction, !removes)));
    return new PoolPlan(
        planned, layouts, dataFits, dataFits ? load : Math.max(load, fullWidthLoad));
  }

  private static BucketLayout defaultOf(ClassCapacities pool, String name) {
    return new BucketLayout(pool.defaultLayout(name), BucketLayout.Kind.DEGRADE);
  }

  private static LayoutPlan plan(
      String storageClass,
      PoolCapacity pool,
      Transition transition,
      List<Bucket> buckets,
      double freeFraction,
      boolean dataStays) {
    var target = transition.after();
    boolean replicated = target.kind() == BucketLayout.Kind.REPLICATED;
    var layout =
        replicated
            ? new ErasureLayout(1, Math.clamp(pool.countSlots(0) - 1, 0, ErasureGeometry.MAX_M))
            : target.layout();
    boolean fits =
        pool.countSlots(replicated ? 0 : layout.m())
            >= (replicated ? pool.space().minReplicas() : layout.shards());
    Integer groupLosses = null;
    if (pool.topology().spansNodes()) {
      groupLosses = fits ? pool.topology().countSurvivedGroupLosses(layout) : 0;
    }
    return new LayoutPlan(
        storageClass,
        transition.before(),
        target,
        buckets,
        fits,
        Math.clamp(
            pool.countSlots(0) - layout.k(), -1, pool.topology().countSurvivedLosses(layout)),
        groupLosses,
        freeFraction == 0 ? 0 : freeFraction * pool.withoutData(target).usableBytes(),
        dataStays ? Double.valueOf(pool.free(target).usableBytes()) : null);
  }

  private static PoolSpace apply(PoolSpace present, StorageClasses classes, Change change) {
    var origins = new LinkedHashMap<String, OriginSpace>();
    present.origins().forEach(origin -> origins.put(origin.state().id(), origin));
    change
        .replace()
        .forEach((id, sizeBytes) -> {
          if (change.remove().contains(id)) {
            throw KintsugiException.invalid("Cannot both remove and replace origin " + id);
          }
          var old = require(origins.get(id), id);
          var state = old.state();
          long usedBytes = Math.min(sizeBytes, old.usedBytes());
          var disk =
              OriginState.planned(id, state.kind(), "", state.domain(), sizeBytes, usedBytes)
                  .withHost(state.node(), state.zone())
                  .withHardware(state.hardware())
                  .withStorageClass(state.storageClass());
          origins.put(id, new OriginSpace(disk, true, old.reserveBytes(), usedBytes, null));
        });
    change.remove().stream().distinct().forEach(id -> require(origins.remove(id), id));
    for (var disk : change.add()) {
      // The space keeps it apart from all real ids.
      var id = "new " + origins.size();
      var node = disk.node() == null ? findOnlyNode(present) : disk.node();
      var zone =
          present.states().stream()
              .filter(origin -> Objects.equals(origin.attachedNode(), node))
              .map(OriginState::zone)
              .filter(Objects::nonNull)
              .findFirst()
              .orElse(null);
      var domain = Objects.requireNonNullElse(disk.domain(), id);
      var state =
          OriginState.planned(id, OriginKind.LOCAL, "", domain, disk.sizeBytes(), 0)
              .withHost(node, zone)
              .withStorageClass(
                  disk.storageClass() == null
                      ? StorageClass.STANDARD
                      : classes.require(disk.storageClass()));
      origins.put(
          id, new OriginSpace(state, true, OriginDefinition.DEFAULT_RESERVE_BYTES, 0, null));
    }
    return new PoolSpace(List.copyOf(origins.values()), present.minReplicas());
  }

  private static @Nullable String findOnlyNode(PoolSpace pool) {
    var nodes =
        pool.states().stream()
            .map(OriginState::attachedNode)
            .filter(Objects::nonNull)
            .distinct()
            .toList();
    if (nodes.size() > 1) {
      throw KintsugiException.invalid(
          "Name the node of each new disk: a new one, or " + String.join(", ", nodes));
    }
    return nodes.isEmpty() ? null : nodes.getFirst();
  }

  private static OriginSpace require(@Nullable OriginSpace origin, String id) {
    if (origin == null) {
      throw KintsugiException.notFound("The pool has no origin " + id, FailureReason.ORIGIN);
    }
    return origin;
  }
}
