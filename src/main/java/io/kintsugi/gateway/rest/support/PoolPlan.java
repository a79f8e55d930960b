package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.LayoutAdvisor;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// What the pool would offer after disks are added, removed or replaced.
///
/// @param dataFits whether all present data can be stored in its layout
/// @param load the fraction of the pool that the present data would take; infinite if the origins
///   cannot hold one of its layouts
@Pure
public record PoolPlan(PoolCapacity pool, List<LayoutPlan> layouts, boolean dataFits, double load) {

  /// A disk to add.
  ///
  /// @param node required in a cluster, and may name a new node
  public record NewDisk(long sizeBytes, @Nullable String node, @Nullable String domain) {}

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
      BucketLayout before,
      BucketLayout after,
      List<Bucket> buckets,
      boolean fits,
      int survivesLosses,
      @Nullable Integer survivesGroupLosses,
      double usableBytes,
      @Nullable Double immediateBytes) {}

  private record Transition(BucketLayout before, BucketLayout after) {}

  /// Throws NOT_FOUND for an unknown origin, and INVALID_REQUEST for a contradictory change.
  public static PoolPlan of(PoolSpace present, List<Bucket> buckets, Change change) {
    var before = new PoolCapacity(present);
    var after = new PoolCapacity(apply(present, change));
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
      transitions.put(new Transition(defaultOf(before), defaultOf(after)), List.of());
    }
    // Drains and rebuilds never make data narrower, but what is narrower now can stay so.
    boolean moves = !change.remove().isEmpty() || !change.replace().isEmpty();
    boolean dataFits = load <= 1 && (!moves || fullWidthLoad <= Math.max(1, fullWidthLoadBefore));
    double freeFraction = dataFits ? 1 - load : 0;
    var layouts = new ArrayList<LayoutPlan>();
    transitions.forEach((transition, members) ->
        layouts.add(plan(after, transition, members, freeFraction, change.remove().isEmpty())));
    return new PoolPlan(after, layouts, dataFits, dataFits ? load : Math.max(load, fullWidthLoad));
  }

  private static BucketLayout defaultOf(PoolCapacity pool) {
    return new BucketLayout(pool.defaultLayout(), BucketLayout.Kind.DEGRADE);
  }

  private static LayoutPlan plan(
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

  private static PoolSpace apply(PoolSpace present, Change change) {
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
                  .withHardware(state.hardware());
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
              .withHost(node, zone);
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
