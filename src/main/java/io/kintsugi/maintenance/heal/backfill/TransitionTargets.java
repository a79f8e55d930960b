package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogHealContract.TransitionTarget;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides which origins may take data that moves to their storage class.
///
/// A transition can wait, so it uses no origin whose budget is used up, and leaves the last part of
/// each origin to repairs and clients.
@Pure
public final class TransitionTargets {
  private static final int HEADROOM_PERCENT = 5;

  private TransitionTargets() {}

  /// @param stable matches the origins that have had no recent outage
  static List<CandidateOrigin> toCandidates(
      List<OriginState> origins, Predicate<OriginState> stable) {
    return PoolTopology.toCandidates(
        origins, stable.and(TransitionTargets::isAvailable), TransitionTargets::availableBytes);
  }

  /// Returns the origins of the class that must get no shard of a segment, or null if too few
  /// remain.
  public static @Nullable List<String> findExcluded(
      Collection<OriginState> origins, TransitionTarget target, long sizeBytes) {
    var layout = target.layout();
    var candidates =
        toCandidates(
            StorageClasses.originsOf(target.storageClass(), List.copyOf(origins)),
            origin -> availableBytes(origin) >= sizeBytes / layout.k());
    return PoolTopology.countSlots(candidates, layout.m()) < layout.shards()
        ? null
        : candidates.stream()
            .filter(origin -> !origin.writable())
            .map(CandidateOrigin::originId)
            .sorted()
            .toList();
  }

  private static boolean isAvailable(OriginState origin) {
    return OriginRank.acceptsShards(origin)
        && !origin.flags().contains(OriginState.DRAINING)
        && !origin.budgetExhausted();
  }

  private static long availableBytes(OriginState origin) {
    long headroomBytes =
        origin.reportsCapacity() ? origin.totalBytes() / 100 * HEADROOM_PERCENT : 0;
    return origin.freeBytes() - OriginDefinition.DEFAULT_RESERVE_BYTES - headroomBytes;
  }

  /// Says why a class cannot take the next segment.
  static String explain(
      String storageClass, List<OriginState> origins, Predicate<OriginState> stable) {
    var obstacles =
        StorageClasses.originsOf(storageClass, origins).stream()
            .flatMap(origin -> Stream.ofNullable(findObstacle(origin, stable.test(origin))))
            .collect(Collectors.joining(", "));
    return "too few origins of storage class %s can take the data in its layout%s"
        .formatted(
            storageClass,
            obstacles.isEmpty()
                ? " and keep " + HEADROOM_PERCENT + "% free for repairs"
                : ": " + obstacles);
  }

  private static @Nullable String findObstacle(OriginState origin, boolean stable) {
    if (!origin.online()) {
      return origin.id() + " is down";
    }
    if (origin.flags().contains(OriginState.DRAINING)) {
      return origin.id() + " is draining";
    }
    if (origin.budgetExhausted()) {
      return origin.id() + " has used up its monthly budget";
    }
    if (availableBytes(origin) < ErasureGeometry.SMALL_SEGMENT_BYTES) {
      return origin.id() + " is full, apart from the " + HEADROOM_PERCENT + "% for repairs";
    }
    if (!isAvailable(origin)) {
      return origin.id() + " takes no writes";
    }
    return stable ? null : origin.id() + " has only just returned";
  }
}
