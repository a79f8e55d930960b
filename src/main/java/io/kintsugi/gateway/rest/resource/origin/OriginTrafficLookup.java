package io.kintsugi.gateway.rest.resource.origin;

import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.GetTraffic;
import io.kintsugi.contract.origin.OriginRegistryContract.TrafficReport;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import org.jspecify.annotations.Nullable;

/// Adds this month's traffic to the description of an origin.
final class OriginTrafficLookup {
  private OriginTrafficLookup() {}

  /// Never fails. The field is null if the origin does not respond or counts nothing.
  static Future<JsonObject> addTo(JsonObject origin, RuntimeEnvironment env, String originId) {
    return env.bus()
        .request(OriginRegistryContract.GET_TRAFFIC.at(originId), new GetTraffic())
        .map(report -> origin.put("traffic", toJson(report)))
        .otherwise(_ -> origin.putNull("traffic"));
  }

  private static @Nullable JsonObject toJson(TrafficReport report) {
    var traffic = report.traffic();
    return traffic == null
        ? null
        : new JsonObject()
            .put("month", traffic.month())
            .put("requests", traffic.requests())
            .put("downloaded_bytes", traffic.downloadedBytes())
            .put("uploaded_bytes", traffic.uploadedBytes())
            .put("background_requests", traffic.backgroundRequests())
            .put("background_downloaded_bytes", traffic.backgroundDownloadedBytes())
            .put("budget_requests", report.budget().monthlyRequests())
            .put("budget_download_bytes", report.budget().monthlyDownloadBytes());
  }
}
