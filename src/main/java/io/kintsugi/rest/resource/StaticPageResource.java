package io.kintsugi.rest.resource;

import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// Serves the index page and the OpenAPI document.
public final class StaticPageResource {
  private static final String OPENAPI = "openapi/openapi.json";

  private final JsonObject openapi;
  private final String version;

  private StaticPageResource(JsonObject openapi, String version) {
    this.openapi = openapi;
    this.version = version;
  }

  public static Future<StaticPageResource> load(Vertx vertx, String version) {
    return vertx
        .fileSystem()
        .readFile(OPENAPI)
        .map(text -> new StaticPageResource(new JsonObject(text), version));
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/", this::indexPage),
        RestRoute.get(
            "/openapi.json",
            httpRequest -> {
              httpRequest.requireNoInput();
              return Future.succeededFuture(new RestResponse.RawJson(RestResponse.OK, openapi));
            }));
  }

  private Future<RestResponse> indexPage(RestRequest httpRequest) {
    httpRequest.requireNoInput();
    var page =
        """
        <!doctype html>
        <html lang="en">
        <meta charset="utf-8">
        <title>Kintsugi</title>
        <h1>Kintsugi %s</h1>
        <p>Self-healing object storage. This port serves its REST interface.</p>
        <ul>
        <li><a href="/status/health">Health</a></li>
        <li><a href="/api/v1/durability">Durability</a></li>
        <li><a href="/api/v1/origins">Origins</a></li>
        <li><a href="/admin/scan">Scans</a> and <a href="/admin/heal">heals</a></li>
        <li><a href="/metrics/prometheus">Metrics</a></li>
        <li><a href="/openapi.json">OpenAPI document</a></li>
        </ul>
        </html>
        """
            .formatted(version);
    return Future.succeededFuture(RestResponse.text("text/html; charset=utf-8", page));
  }
}
