package io.kintsugi.gateway.rest.resource.system;

import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.GetLogLevels;
import io.kintsugi.contract.node.MemberContract.GetNode;
import io.kintsugi.contract.node.MemberContract.LogLevels;
import io.kintsugi.contract.node.MemberContract.SetLogLevel;
import io.kintsugi.contract.object.CacheContract;
import io.kintsugi.contract.object.CacheContract.GetCache;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;

/// REST endpoints for this node's verticles, cache statistics and log levels.
public record NodeResource(MessageBus bus) {
  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/admin/verticles", _ -> verticles()),
        RestRoute.get("/api/v1/cache", _ -> cache()),
        RestRoute.get("/admin/logging", _ -> levels()),
        RestRoute.put("/admin/logging", this::setLevels));
  }

  private Future<RestResponse> verticles() {
    return bus.request(MemberContract.GET_NODE, new GetNode())
        .map(node -> {
          var verticles = new JsonArray();
          for (var verticle : node.verticles()) {
            verticles.add(
                new JsonObject()
                    .put("name", verticle.name())
                    .put("class", verticle.type())
                    .put("instances", verticle.instances())
                    .put("threading", verticle.threading())
                    .put("required", verticle.required())
                    .put("state", verticle.state())
                    .put("problem", verticle.problem()));
          }
          var ports = new JsonObject(new TreeMap<>(node.ports()));
          return RestResponse.data(
              new JsonObject()
                  .put("node", node.node())
                  .put("version", node.version())
                  .put("started_at", ResponseEnvelope.time(node.startedAt()))
                  .put("ready", node.ready())
                  .put("verticles", verticles)
                  .put("ports", ports));
        });
  }

  private Future<RestResponse> cache() {
    return bus.request(CacheContract.GET_CACHE, new GetCache())
        .map(view ->
            RestResponse.data(
                new JsonObject()
                    .put("mode", view.mode())
                    .put("limit_bytes", view.limitBytes())
                    .put("bytes", view.bytes())
                    .put("copies", view.copies())
                    .put("hits", view.hits())
                    .put("misses", view.misses())
                    .put("stored", view.stored())
                    .put("evicted", view.evicted())
                    .put("damaged", view.damaged())));
  }

  private Future<RestResponse> levels() {
    return bus.request(MemberContract.GET_LOG_LEVELS, new GetLogLevels())
        .map(NodeResource::toResponse);
  }

  private Future<RestResponse> setLevels(RestRequest httpRequest) {
    var requested = httpRequest.body(body -> Objects.requireNonNull(body.textMap("levels")));
    Future<Void> applied = Future.succeededFuture();
    for (var request : requested.entrySet()) {
      applied =
          applied.compose(_ ->
              bus.request(
                      MemberContract.SET_LOG_LEVEL,
                      new SetLogLevel(request.getKey(), request.getValue()))
                  .mapEmpty());
    }
    return applied.compose(_ -> levels());
  }

  private static RestResponse toResponse(LogLevels levels) {
    var body = new JsonObject(new TreeMap<>(levels.levels()));
    return RestResponse.data(new JsonObject().put("levels", body));
  }
}
