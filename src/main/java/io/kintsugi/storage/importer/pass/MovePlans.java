package io.kintsugi.storage.importer.pass;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.importer.ImportContract.MovePlan;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.move.MovePlanner;
import io.kintsugi.storage.importer.pass.SpaceReserve.PoolSurvey;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Plans a move with one [MovePlanner] for each destination, since a bucket that exists here may
/// have its own storage class or layout.
final class MovePlans {
  /// @param bucket the first one that goes there; null if the move has yet to create it
  private record Destination(@Nullable Bucket bucket, MovePlanner planner) {}

  private record DestinationId(ErasureLayout layout, Set<String> origins) {}

  /// What a plan lacks with the space that is free now.
  ///
  /// @param sharesDisks whether the source frees space there
  record Shortage(long missingBytes, boolean sharesDisks) {}

  private final SpaceReserve reserve;
  private final long bytesPerSecond;
  private final Map<DestinationId, Destination> destinations = new LinkedHashMap<>();

  MovePlans(PassContext pass, SpaceReserve reserve) {
    this.reserve = reserve;
    bytesPerSecond = pass.row().pace().bytesPerSecond();
  }

  /// Whether the source is MinIO is known only after the settings of a bucket have been read.
  Future<MovePlanner> plannerOf(@Nullable Bucket bucket) {
    return reserve.survey(bucket).map(pool -> destinationOf(bucket, pool).planner());
  }

  private Destination destinationOf(@Nullable Bucket bucket, PoolSurvey pool) {
    if (pool.origins().isEmpty()) {
      // As it is right after a start.
      throw KintsugiException.unavailable("Cannot plan the move: no origin is in service.");
    }
    return destinations.computeIfAbsent(
        new DestinationId(pool.layout(), pool.origins()),
        _ ->
            new Destination(
                bucket,
                new MovePlanner(pool.layout(), pool.shared(), pool.freeBytes(), bytesPerSecond)));
  }

  /// Returns the times of all destinations, and the space of the one that has least to spare.
  Future<MovePlan> combine() {
    return (destinations.isEmpty() ? plannerOf(null) : Future.succeededFuture())
        .map(_ -> {
          var plans = destinations.values().stream().map(each -> each.planner().plan()).toList();
          var tightest = Collections.min(plans, Comparator.comparingLong(MovePlans::spareBytes));
          return new MovePlan(
              tightest.peakBytes(),
              tightest.roomBytes(),
              tightest.reserveBytes(),
              tightest.bytesPerSecond(),
              plans.stream().mapToLong(MovePlan::seconds).sum(),
              plans.stream().flatMap(plan -> plan.buckets().stream()).toList());
        });
  }

  private static long spareBytes(MovePlan plan) {
    return plan.roomBytes() == null ? Long.MAX_VALUE : plan.roomBytes() - plan.peakBytes();
  }

  /// Measures the free space again, and returns the largest shortage.
  Future<Shortage> measureShortage() {
    var shortages = new ArrayList<>(List.of(new Shortage(0, false)));
    return SequentialFutures.forEach(
            List.copyOf(destinations.values()),
            each ->
                reserve
                    .survey(each.bucket())
                    .onSuccess(pool ->
                        shortages.add(
                            new Shortage(
                                each.planner().plan().peakBytes() - pool.roomBytes(),
                                !pool.shared().disks().isEmpty()))))
        .map(_ -> Collections.max(shortages, Comparator.comparingLong(Shortage::missingBytes)));
  }
}
