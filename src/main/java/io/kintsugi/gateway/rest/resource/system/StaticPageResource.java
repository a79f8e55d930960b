package io.kintsugi.gateway.rest.resource.system;

import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.rest.support.BrowserIsolationHeaders;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.Map;

/// Serves the OpenAPI document and Swagger UI as its viewer.
public final class StaticPageResource {
  private static final String HTML = "text/html; charset=utf-8";

  /// The version must match the WebJar in the POM.
  private static final String VIEWER_FILES = "META-INF/resources/webjars/swagger-ui/5.36.0/";

  private static final String VIEWER_SCRIPT =
      """
      if (location.pathname.endsWith("/")) location.replace("../docs" + location.hash);
      else SwaggerUIBundle({url: "./openapi.json", dom_id: "#viewer", deepLinking: true,
        showExtensions: true, defaultModelsExpandDepth: 0, validatorUrl: null});
      """;

  private static final String VIEWER_PAGE =
      """
      <!doctype html>
      <html lang="en">
      <meta charset="utf-8">
      <meta name="viewport" content="width=device-width, initial-scale=1">
      <title>Kintsugi API</title>
      <link rel="icon" href="data:,">
      <link rel="stylesheet" href="docs/swagger-ui.css">
      <div id="viewer"></div>
      <script src="docs/swagger-ui-bundle.js"></script>
      <script>%s</script>
      </html>
      """
          .formatted(VIEWER_SCRIPT);

  /// The viewer shares its origin, and therefore the session key, with the dashboard.
  private static final String VIEWER_POLICY =
      BrowserIsolationHeaders.scriptSources(VIEWER_SCRIPT)
          + " default-src 'none'; style-src 'self'; img-src 'self' data:; connect-src 'self';"
          + " base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

  /// Shared, so that anonymous clients that do not read it cannot each hold a copy in memory.
  private final RestResponse document;

  public StaticPageResource(ApiContract contract) {
    document = new RestResponse.EncodedJson(RestResponse.OK, contract.document().toBuffer());
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/openapi.json", _ -> Future.succeededFuture(document)),
        RestRoute.get("/docs", _ -> Future.succeededFuture(viewerPage())),
        RestRoute.get("/docs/{file}", this::viewerFile));
  }

  private static RestResponse viewerPage() {
    return new RestResponse.Bytes(
        RestResponse.OK,
        Buffer.buffer(VIEWER_PAGE),
        Map.of(
            "Content-Type", HTML, BrowserIsolationHeaders.CONTENT_SECURITY_POLICY, VIEWER_POLICY));
  }

  /// The OpenAPI document restricts the file name to the two that the page needs.
  private Future<RestResponse> viewerFile(RestRequest httpRequest) {
    var file = httpRequest.pathParam("file");
    var type = file.endsWith(".css") ? "text/css" : "text/javascript";
    return Future.succeededFuture(
        new RestResponse.File(RestResponse.OK, type + "; charset=utf-8", VIEWER_FILES + file));
  }
}
