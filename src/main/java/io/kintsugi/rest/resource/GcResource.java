package io.kintsugi.rest.resource;

import io.kintsugi.contract.GcContract;
import io.kintsugi.contract.GcContract.Collection;
import io.kintsugi.contract.GcContract.GetCollection;
import io.kintsugi.contract.GcContract.OriginCollection;
import io.kintsugi.contract.GcContract.RunCollection;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// REST endpoints to inspect and trigger garbage collection.
public final class GcResource {
  private final RuntimeEnvironment env;

  public GcResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/collection", this::get),
        RestRoute.post("/api/v1/collection/run", this::run));
  }

  private Future<RestResponse> get(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(GcContract.GET_COLLECTION, new GetCollection())
        .map(collection -> RestResponse.data(body(collection)));
  }

  private Future<RestResponse> run(RestRequest asked) {
    var request = asked.body(fields -> new RunCollection(fields.text("believe")));
    return env.bus()
        .request(GcContract.RUN_COLLECTION, request)
        .map(collection -> RestResponse.data(body(collection)));
  }

  private static JsonObject body(Collection collection) {
    var origins = new JsonArray();
    collection.origins().forEach(origin -> origins.add(body(origin)));
    var last = collection.lastPass();
    return new JsonObject()
        .put("running", collection.running())
        .put("last_pass", last == null ? null : ResponseEnvelope.time(last))
        .put("grace_ms", collection.graceMillis())
        .put("dead_segments", collection.deadSegments())
        .put("origins", origins);
  }

  private static JsonObject body(OriginCollection origin) {
    var compaction = origin.compaction();
    return new JsonObject()
        .put("id", origin.originId())
        .put("state", origin.state())
        .put("waiting_names", origin.waitingNames())
        .put("waiting_bytes", origin.waitingBytes())
        .put("unreferenced", origin.unreferenced())
        .put("orphans", origin.orphans())
        .put("quarantined", origin.quarantined())
        .put("quarantined_bytes", origin.quarantinedBytes())
        .put("collected_names", origin.collectedNames())
        .put("collected_bytes", origin.collectedBytes())
        .put("sparse_packs", compaction.sparsePacks())
        .put("reclaimable_bytes", compaction.reclaimableBytes())
        .put("compacting", compaction.pack())
        .put("compacted_records", compaction.movedRecords())
        .put("compacted_bytes", compaction.movedBytes())
        .put("braked", origin.braked());
  }
}
