package io.kintsugi.gateway.rest.resource.maintenance;

import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.GcReport;
import io.kintsugi.contract.maintenance.GcContract.GetGcReport;
import io.kintsugi.contract.maintenance.GcContract.OriginGcReport;
import io.kintsugi.contract.maintenance.GcContract.RunGc;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// REST endpoints to inspect and trigger garbage collection.
public record GcResource(MessageBus bus) {
  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/gc", _ -> get()), RestRoute.post("/api/v1/gc/run", this::run));
  }

  private Future<RestResponse> get() {
    return bus.request(GcContract.GET_GC_REPORT, new GetGcReport())
        .map(status -> RestResponse.data(toJson(status)));
  }

  private Future<RestResponse> run(RestRequest httpRequest) {
    var request =
        httpRequest.body(
            fields -> new RunGc(fields.text("confirm_orphans"), fields.isSet("release_orphans")));
    return bus.request(GcContract.RUN_GC, request).map(status -> RestResponse.data(toJson(status)));
  }

  private static JsonObject toJson(GcReport status) {
    var origins = status.origins().stream().map(GcResource::toJson).toList();
    return new JsonObject()
        .put("running", status.running())
        .put("last_pass", ResponseEnvelope.timeOrNull(status.lastPass()))
        .put("grace_ms", status.graceMillis())
        .put("dead_segments", status.deadSegments())
        .put("origins", origins);
  }

  private static JsonObject toJson(OriginGcReport origin) {
    var compaction = origin.compaction();
    return new JsonObject()
        .put("id", origin.originId())
        .put("state", origin.state())
        .put("pending_files", origin.pendingFiles())
        .put("pending_bytes", origin.pendingBytes())
        .put("unreferenced", origin.unreferenced())
        .put("orphans", origin.orphans())
        .put("quarantined", origin.quarantined())
        .put("quarantined_bytes", origin.quarantinedBytes())
        .put("collected_files", origin.collectedFiles())
        .put("collected_bytes", origin.collectedBytes())
        .put("sparse_packs", compaction.sparsePacks())
        .put("reclaimable_bytes", compaction.reclaimableBytes())
        .put("compacting", compaction.pack())
        .put("compacted_records", compaction.movedRecords())
        .put("compacted_bytes", compaction.movedBytes())
        .put("safe_mode_reason", origin.safeModeReason());
  }
}
