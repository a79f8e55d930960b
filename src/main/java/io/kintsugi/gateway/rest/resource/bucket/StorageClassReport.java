package io.kintsugi.gateway.rest.resource.bucket;

import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.capacity.StorageClassStatus;
import io.kintsugi.common.capacity.StorageClassStatus.WaitReason;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.CauseBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.GetHealBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.HealBacklog;
import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.GetJob;
import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.GetPoolForecast;
import io.kintsugi.contract.metrics.MetricsContract.PoolForecast;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// The part of the capacity report that describes each storage class. What cannot be fetched in
/// time is null.
record StorageClassReport(MessageBus bus) {
  private static final long TIMEOUT_MILLIS = 5_000;

  Future<List<JsonObject>> describe(ClassCapacities pool, List<Bucket> buckets) {
    var report = bus.request(CatalogContract.GET_DURABILITY, new GetDurability(), TIMEOUT_MILLIS);
    var policies =
        bus.request(RuntimeSettingsContract.GET_POLICIES, new GetPolicies(), TIMEOUT_MILLIS);
    var forecast =
        bus.request(MetricsContract.GET_POOL_FORECAST, new GetPoolForecast(), TIMEOUT_MILLIS)
            .map(PoolForecast::secondsByLayout)
            .otherwise(Map.of());
    var tasks =
        bus.request(JobContract.of(TaskKind.BACKFILL, null), new GetJob())
            .map(JobReport::parts)
            .otherwise(List.of());
    // The planner follows only transitions, and not the restripes that changed origins cause.
    var failure =
        tasks
            .compose(known ->
                known.stream().anyMatch(task -> task.state() == TaskState.FAILING)
                    ? Future.succeededFuture(Optional.<String>empty())
                    : bus.request(
                            CatalogRepairHistoryContract.GET_HEAL_BACKLOG,
                            new GetHealBacklog(),
                            TIMEOUT_MILLIS)
                        .map(StorageClassReport::findRestripeFailure))
            .otherwise(Optional.empty());
    return Future.join(report, policies, forecast, failure)
        .otherwiseEmpty()
        .map(_ ->
            StorageClassStatus.listAll(
                    pool, buckets, report.result(), policies.result(), tasks.result())
                .stream()
                .map(status -> toJson(status, forecast.result(), failure.result()))
                .toList());
  }

  /// Returns why restripes wait for a retry, unless others still succeed.
  private static Optional<String> findRestripeFailure(HealBacklog backlog) {
    return backlog.causes().stream()
        .filter(queue -> queue.cause() == HealCause.RESTRIPE && queue.completedLastMinute() == 0)
        .findFirst()
        .map(CauseBacklog::reason);
  }

  private static JsonObject toJson(
      StorageClassStatus status, Map<String, Long> forecast, Optional<String> failure) {
    var room = status.room();
    var overflow = status.overflow();
    return new JsonObject()
        .put("name", status.name())
        .put("origins", status.origins())
        .put("layout", room.layout().label())
        .put(
            "overflow",
            overflow == null
                ? null
                : JsonObject.of(
                    "storage_class", overflow.storageClass(), "percent", overflow.percent()))
        .put("capacity_bytes", CapacityResource.toBytes(room.capacityBytes()))
        .put("usable_bytes", CapacityResource.toBytes(room.free().usableBytes()))
        .put("full_in_seconds", forecast.get(ClassCapacities.label(status.name(), room.layout())))
        .put("contents", status.contents() == null ? null : toJson(status.contents(), failure));
  }

  private static JsonObject toJson(StorageClassStatus.Contents contents, Optional<String> failure) {
    var reason = contents.waitReason();
    var json =
        new JsonObject()
            .put("objects", contents.objects())
            .put("bytes", contents.bytes())
            .put("survives_losses", contents.survivesLosses())
            .put("waiting_objects", contents.waitingObjects())
            .put("waiting_bytes", contents.waitingBytes())
            .put("wait_code", reason == null ? null : reason.label())
            .put("wait_reason", contents.waitText());
    if (reason == WaitReason.QUEUED && failure.isPresent()) {
      json.put("wait_code", WaitReason.FAILING.label())
          .put("wait_reason", WaitReason.FAILING.text() + ": " + failure.get());
    }
    return json;
  }
}
