package io.kintsugi.gateway.rest.resource.monitoring;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.requests.RequestFeed;
import io.kintsugi.gateway.requests.RequestFilter;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.List;

/// The REST endpoint for the recent and the live requests of all nodes.
public record RequestResource(RuntimeEnvironment env) {
  public List<RestRoute> routes() {
    return List.of(RestRoute.get("/api/v1/requests", this::list));
  }

  private Future<RestResponse> list(RestRequest request) {
    var filter = new HashMap<String, String>();
    return request
        .query(query -> {
          RequestFilter.NAMES.forEach(name -> filter.computeIfAbsent(name, query::text));
          var checked = RequestFilter.checkOperation(filter, ApiContract.operationIds());
          return new RequestFeed(env, checked).read(query.text("watch"));
        })
        .compose(batch -> env.compute(() -> RestResponse.data(JsonObject.mapFrom(batch))));
  }
}
