package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.capacity.DurationEstimator;
import io.kintsugi.common.capacity.DurationEstimatorLoader;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.ShardVolume;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ListViews;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.retention.ClassMove;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Converts moves between storage classes to the JSON of the REST API, with their duration and
/// cost.
public final class ClassMoveJsonMapper {
  private static final double BYTES_PER_GB = 1e9;

  private ClassMoveJsonMapper() {}

  public static JsonObject toJson(List<ClassMove> moves) {
    return JsonObject.of(
        "count",
        moves.stream().mapToLong(ClassMove::count).sum(),
        "bytes",
        moves.stream().mapToLong(ClassMove::sizeBytes).sum(),
        "classes",
        moves.stream()
            .map(move ->
                JsonObject.of(
                    "from",
                    move.from(),
                    "to",
                    move.to(),
                    "count",
                    move.count(),
                    "bytes",
                    move.sizeBytes()))
            .toList());
  }

  /// Like [#toJson], with the estimates of a dry run.
  public static Future<JsonObject> estimate(
      MessageBus bus, List<ClassMove> moves, boolean showsCost) {
    var json = toJson(moves);
    if (moves.isEmpty()) {
      return Future.succeededFuture(json);
    }
    var loaded = DurationEstimatorLoader.load(bus);
    return bus.request(OriginRegistryContract.LIST_VIEWS, new ListViews())
        .compose(views ->
            loaded.map(estimator -> {
              estimator.ifPresent(found -> addDuration(json, moves, views.origins(), found));
              if (showsCost) {
                addCost(json, moves, views.origins());
              }
              return json;
            }));
  }

  /// A class that is still empty has no measured rate, and may be the slower side.
  private static void addDuration(
      JsonObject json,
      List<ClassMove> moves,
      List<OriginView> origins,
      DurationEstimator estimator) {
    double seconds = 0;
    boolean unmeasured = false;
    for (var move : moves) {
      var read = estimator.read(toVolume(move, move.sizeBytes()), idsOf(move.from(), origins));
      var write = estimator.write(toVolume(move, move.movedBytes()), idsOf(move.to(), origins));
      seconds += Math.max(read == null ? 0 : read.seconds(), write == null ? 0 : write.seconds());
      unmeasured |= read == null || write == null;
    }
    if (seconds > 0) {
      json.put("seconds", (long) Math.ceil(seconds)).put("seconds_is_minimum", unmeasured);
    }
  }

  private static void addCost(JsonObject json, List<ClassMove> moves, List<OriginView> origins) {
    double before =
        moves.stream()
            .mapToDouble(move -> move.storedBytes() * priceOf(move.from(), origins))
            .sum();
    double after =
        moves.stream().mapToDouble(move -> move.movedBytes() * priceOf(move.to(), origins)).sum();
    if (before > 0 || after > 0) {
      json.put("monthly_cost_change", (after - before) / BYTES_PER_GB);
    }
  }

  private static ShardVolume toVolume(ClassMove move, long bytes) {
    return new ShardVolume(move.count() - move.smallCount(), move.smallCount(), bytes);
  }

  private static double priceOf(String storageClass, List<OriginView> origins) {
    return membersOf(storageClass, origins)
        .mapToDouble(origin -> origin.definition().costPerGb())
        .average()
        .orElse(0);
  }

  private static Set<String> idsOf(String storageClass, List<OriginView> origins) {
    return membersOf(storageClass, origins)
        .map(origin -> origin.state().id())
        .collect(Collectors.toSet());
  }

  private static Stream<OriginView> membersOf(String storageClass, List<OriginView> origins) {
    return origins.stream()
        .filter(origin ->
            origin.definition().role() != OriginRole.FILES
                && origin.state().storageClass().equals(storageClass));
  }
}
