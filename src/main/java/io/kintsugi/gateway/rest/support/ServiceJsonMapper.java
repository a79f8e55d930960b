package io.kintsugi.gateway.rest.support;

import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// Maps services that do not work to the `FailedService` schema of the API.
public final class ServiceJsonMapper {
  private ServiceJsonMapper() {}

  public static JsonArray toJson(List<ServiceState> services) {
    return new JsonArray(services.stream().map(ServiceJsonMapper::toJson).toList());
  }

  private static JsonObject toJson(ServiceState service) {
    return new JsonObject()
        .put("service", service.name())
        .put("node", service.node())
        .put("problem", service.problem());
  }
}
