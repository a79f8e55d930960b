package io.kintsugi.gateway.rest.resource.system;

import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StartSystem;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StopSystem;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// REST endpoints to start and stop scanning and healing.
public record SystemResource(MessageBus bus) {
  /// Maps policy field names in validation errors to the names used in the start request.
  private static final Map<String, String> REQUEST_FIELD_NAMES =
      Map.of(
          "default_scan_mode", "scanner.default_scan_mode",
          "default_scan_interval", "scanner.scan_interval");

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/admin/system/start", this::start),
        RestRoute.post("/admin/system/stop", _ -> stop()));
  }

  private Future<RestResponse> start(RestRequest httpRequest) {
    var request = httpRequest.body(SystemResource::readStart);
    return bus.request(RuntimeSettingsContract.START_SYSTEM, request)
        .recover(cause -> Future.failedFuture(withRequestFieldNames(KintsugiException.from(cause))))
        .map(SystemResource::toResponse);
  }

  private static StartSystem readStart(JsonFieldReader body) {
    var coordinator = body.object("coordinator");
    var scanner = body.object("scanner");
    var heal = body.object("heal");
    return new StartSystem(
        intValue(coordinator, "event_buffer_size"),
        intValue(coordinator, "max_concurrent_operations"),
        scanner == null ? null : scanner.choice("default_scan_mode", ScanMode.class),
        scanner == null ? null : scanner.durationMillis("scan_interval"),
        intValue(heal, "max_workers"),
        intValue(heal, "queue_capacity"));
  }

  private static @Nullable Integer intValue(@Nullable JsonFieldReader fields, String name) {
    return fields == null ? null : fields.intValue(name);
  }

  private static KintsugiException withRequestFieldNames(KintsugiException failure) {
    if (failure.details().keySet().stream().noneMatch(REQUEST_FIELD_NAMES::containsKey)) {
      return failure;
    }
    var details = new TreeMap<String, String>();
    failure
        .details()
        .forEach((name, text) -> details.put(REQUEST_FIELD_NAMES.getOrDefault(name, name), text));
    var text = failure.text();
    for (var entry : REQUEST_FIELD_NAMES.entrySet()) {
      if (text.startsWith(entry.getKey() + " ")) {
        text = entry.getValue() + text.substring(entry.getKey().length());
      }
    }
    return new KintsugiException(failure.code(), text, details);
  }

  private Future<RestResponse> stop() {
    return bus.request(RuntimeSettingsContract.STOP_SYSTEM, new StopSystem())
        .map(SystemResource::toResponse);
  }

  private static RestResponse toResponse(Policies policies) {
    var system = policies.system();
    return RestResponse.data(
        new JsonObject()
            .put("system_id", system.systemId())
            .put("status", system.status().toString())
            .put("started_at", ResponseEnvelope.time(system.startedAt())));
  }
}
