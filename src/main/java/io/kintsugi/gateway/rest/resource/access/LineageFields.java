package io.kintsugi.gateway.rest.resource.access;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.ListObtained;
import io.kintsugi.contract.access.AccessContract.ObtainedCredential;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;

/// Reports what was obtained with a revoked credential.
final class LineageFields {
  private LineageFields() {}

  /// Returns the response to a revocation, with the field `obtained` unless that would be empty.
  static Future<RestResponse> withObtained(MessageBus bus, JsonObject data, ListObtained source) {
    return bus.request(AccessContract.LIST_OBTAINED, source)
        .map(list ->
            RestResponse.data(
                list.credentials().isEmpty()
                    ? data
                    : data.put(
                        "obtained",
                        AccessResource.array(list.credentials(), LineageFields::toJson))));
  }

  private static JsonObject toJson(ObtainedCredential credential) {
    return new JsonObject()
        .put("kind", credential.kind() == null ? "password" : credential.kind().label())
        .put("id", credential.id())
        .put("user", credential.user())
        .put("disabled", credential.disabled());
  }
}
