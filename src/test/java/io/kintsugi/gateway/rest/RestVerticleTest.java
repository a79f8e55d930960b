package io.kintsugi.gateway.rest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.core.LogCapture;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.HttpListeners;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.json.JsonObject;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the REST server's ports, access control and OpenAPI conformance (F4, F13).
class RestVerticleTest extends RestFixture {
  @Test
  void listensOnBothLoopbackAddresses() {
    for (var address : List.of("127.0.0.1", "::1")) {
      var host = address.contains(":") ? "[" + address + "]" : address;
      var request =
          "GET /admin/scan HTTP/1.1\r\nHost: "
              + host
              + ":"
              + port
              + "\r\nConnection: close\r\n\r\n";
      assertThat(client.raw(address, request)).as(host).startsWith("HTTP/1.1 200 ");
    }
  }

  @Test
  void instancesShareOneEphemeralPort() {
    try (var log = LogCapture.of(HttpListeners.class)) {
      vertx
          .deployVerticle(
              () -> TestVerticles.rest(new JsonObject()), new DeploymentOptions().setInstances(2))
          .await();
      assertThat(log.all())
          .extracting(line -> line.getString("message"))
          .filteredOn(message -> message.contains("listening"))
          .hasSize(1)
          .allMatch(
              message -> message.startsWith("REST API listening port=" + announcedPort() + " "));
      for (int i = 0; i < 4; i++) {
        try (var other = new RestTestClient(announcedPort())) {
          assertThat(other.get("/livez").status()).isEqualTo(200);
        }
      }
    }
  }

  @Test
  void startFailsIfPortIsInUse() throws Exception {
    try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var config = new JsonObject().put("port", taken.getLocalPort());
      var start = vertx.deployVerticle(TestVerticles.rest(config));
      var cause = catchThrowable(start::await);
      assertThat(cause)
          .hasMessage(
              "port "
                  + taken.getLocalPort()
                  + " is in use by another process; choose another with --http-port");
    }
  }

  @Test
  void rejectsForeignHostOrOrigin() {
    assertThat(raw("GET /admin/scan", "evil.example:9000", ""))
        .contains(" 403 ", "\"code\":\"FORBIDDEN\"");
    assertThat(raw("GET /admin/scan", "localhost:" + port, "Origin: http://evil.example\r\n"))
        .contains(" 403 ", "\"code\":\"FORBIDDEN\"");
    assertThat(
            raw(
                "GET /admin/scan",
                "localhost:" + port,
                "Origin: http://localhost:" + port + "\r\n"))
        .contains(" 200 ");
    assertThat(
            raw("GET /eventbus/iframe.html", "localhost:" + port, "Sec-Fetch-Site: same-site\r\n"))
        .as("a frame or an image on the S3 port")
        .contains(" 403 ");
    assertThat(raw("GET /admin/scan", "localhost:" + port, "Sec-Fetch-Site: same-site\r\n"))
        .contains(" 403 ");
    assertThat(raw("GET /livez", "evil.example", "")).contains(" 200 ");
    assertThat(stubs.wasCalled(ScanContract.LIST_SCANS)).isTrue();
  }

  @Test
  void rejectsMalformedHttp() {
    assertThat(client.raw("HELLO\r\n\r\n")).contains(" 400 ", "\"code\":\"INVALID_REQUEST\"");
  }

  @ParameterizedTest
  @CsvSource({
    "/livez, 200",
    "/metrics, 200",
    "/docs, 200",
    "/docs/swagger-ui.css, 200",
    "/openapi.json, 200",
    "/, 200",
    "/ui/missing.js, 404",
    "/eventbus/info, 404",
    "/missing, 404"
  })
  void headResponseOverHttp2HasNoData(String path, int status) {
    var http2 =
        vertx.createHttpClient(
            new HttpClientOptions()
                .setProtocolVersion(HttpVersion.HTTP_2)
                .setHttp2ClearTextUpgrade(false));
    var statusAndLength =
        http2
            .request(HttpMethod.HEAD, port, "127.0.0.1", path)
            .compose(request ->
                request
                    .send()
                    .compose(response ->
                        response.body().map(body -> List.of(response.statusCode(), body.length()))))
            .eventually(http2::close)
            .await();
    assertThat(statusAndLength).containsExactly(status, 0);
  }

  @Test
  void headResponseHasNoBody() {
    var response = client.call("HEAD", "/livez", null);
    assertThat(response.status()).isEqualTo(200);
    assertThat(response.response().body()).isEmpty();
  }

  @Test
  @DisplayName("F4: a route without an operation, or the reverse, is refused")
  void refusesRoutesThatDifferFromOpenApiDocument() {
    var contract = ApiContract.load(vertx).await();
    var routes = new ArrayList<RestRoute>();
    for (var operation : contract.operations()) {
      routes.add(
          new RestRoute(
              operation.method(),
              operation.path(),
              RestRoute.BodyType.JSON,
              _ -> Future.failedFuture("unused")));
    }
    assertThatThrownBy(() -> RestVerticle.bind(contract, routes.subList(1, routes.size())))
        .hasMessageStartingWith("No route implements operation");
    routes.add(RestRoute.get("/undocumented", _ -> Future.failedFuture("unused")));
    assertThatThrownBy(() -> RestVerticle.bind(contract, routes))
        .hasMessageContaining("GET /undocumented");
  }

  @Test
  void servesDashboardAndEveryFileThatItNames() {
    var page = client.get("/");
    assertThat(page.header("content-security-policy"))
        .contains("default-src 'none'", "script-src 'self'")
        .doesNotContain("unsafe");
    var links =
        Pattern.compile("(?:src|href)=\"([^\"]+)\"")
            .matcher(page.response().body())
            .results()
            .map(link -> "/" + link.group(1))
            .toList();
    assertThat(links)
        .hasSizeGreaterThan(10)
        .noneMatch(link -> link.startsWith("//"))
        .allSatisfy(link -> assertThat(client.get(link).status()).as(link).isEqualTo(200));
    for (var path :
        List.of(
            "/ui/js/",
            "/ui/none.js",
            "/ui/..%2F..%2F..%2Flogback.xml",
            "/ui/webjars/swagger-ui/5.36.0/index.html")) {
      assertThat(client.get(path).status()).as(path).isEqualTo(404);
    }
  }

  @Test
  void servesViewerFromOwnPort() {
    var links =
        Pattern.compile("(?:src|href)=\"((?!data:)[^\"]+)\"")
            .matcher(client.get("/docs").response().body())
            .results()
            .map(link -> "/" + link.group(1))
            .toList();
    assertThat(links).hasSize(2);
    for (var link : links) {
      assertThat(client.get(link).response().body())
          .as(link)
          .contains("swagger-ui")
          .hasSizeGreaterThan(100_000);
    }
    assertThat(client.call("HEAD", links.getFirst(), null).status()).isEqualTo(200);
    assertThat(client.get("/docs/..%2F..%2Flogback.xml").status()).isEqualTo(400);
  }

  @Test
  @DisplayName("F4: responses conform to the OpenAPI document")
  void responsesConformToOpenApiDocument() {
    for (var operation : openApi.operations()) {
      var method = operation.substring(0, operation.indexOf(' '));
      var template = operation.substring(operation.indexOf(' ') + 1);
      if (template.matches(
          "/api/v1/monitoring/(alerts|rules|silences|channels|series|history|metric-names).*")) {
        // AlertsIT checks these against a running node.
        continue;
      }
      if (template.startsWith("/api/v1/blocks") || template.endsWith("/content")) {
        // These need stored content; see BlockResourceTest and TreeWriteIT.
        continue;
      }
      if (template.matches("/api/v1/(users|groups|access-policies|tokens|keys|audit).*")) {
        // AccessControlIT checks these against the real verticle.
        continue;
      }
      if (template.matches(
              ".*/(bucket-exposure|settings|versioning|encryption|object-lock|tagging|cors)")
          || template.matches("/api/v1/buckets/.*/(public-access-block|policy.*)")
          || operation.equals("POST /api/v1/buckets/{name}")) {
        // These need a database; see BucketSettingsIT.
        continue;
      }
      if (template.matches("/(admin/policy/retention|api/v1/imports|api/v1/login).*")) {
        // RetentionIT, ImportIT and LoginIT check these against a running node.
        continue;
      }
      if (template.matches("/(metrics/batch|insert|aggregate|analytics|compute|health)")
          || template.matches("/api/v1/(write|analytics/.*)")
          || operation.equals("POST /metrics")) {
        // See AnalyticsControlVerticleTest.
        continue;
      }
      if (template.matches("/admin/(backup|restore|cluster-key).*")) {
        // These need a database; see BackupIT.
        continue;
      }
      if (template.matches("/api/v1/(groups|access-policies|iam).*")) {
        // These need the access verticle; see AccessControlIT.
        continue;
      }
      if (template.matches("/api/v1/(s3-endpoint|import-sources/.*)")) {
        // These need an S3 server; see AdministrationDashboardIT.
        continue;
      }
      if (template.matches("/api/v1/buckets/.*/(history.*|activity|bursts|restores.*)")) {
        // See BucketRestoreResourceTest.
        continue;
      }
      if (template.contains("/moves") || template.endsWith("{name}/usage")) {
        // See ObjectBrowserIT.
        continue;
      }
      if (template.matches("/api/v1/storage-class(es(/.id.)?|-proposals)")) {
        // See StorageClassAdministrationIT.
        continue;
      }
      if (template.equals("/admin/storage-class-preview")) {
        // See LifecycleTransitionIT.
        continue;
      }
      if (template.startsWith("/api/v1/replication")) {
        // See ReplicationResourceTest.
        continue;
      }
      if (template.equals("/api/v1/ldap/test")) {
        // See LdapLoginIT.
        continue;
      }
      if (template.contains("/uploads")) {
        // See BucketAuthorizationIT and DashboardUploadAndSystemIT.
        continue;
      }
      if (template.startsWith("/api/v1/notifications")) {
        // These need a database.
        continue;
      }
      if (template.matches(
              ".*/(objects|shards|events|versions|object|archive|delete|rights|shared?)")
          || template.matches(".*/object/.*|/api/v1/session/.*")
          || operation.equals("POST /api/v1/session")) {
        // See DashboardIT, ObjectBrowserIT, MinioAdminIT and EventGatewayTest.
        continue;
      }
      var path =
          template
                  .replace("{id}", "disk-1")
                  .replace("{name}", "user-uploads")
                  .replace("{file}", "swagger-ui.css")
              + (template.matches(".*/(file|mark-corrupt)") ? "?key=a.jpg" : "");
      var body =
          switch (template) {
            case "/admin/logging" -> "{\"levels\":{\"scan\":\"debug\"}}";
            case "/api/v1/buckets/{name}" -> "{}";
            default -> BODIES.getOrDefault(operation, "{}");
          };
      boolean writes = List.of("PUT", "POST", "PATCH").contains(method);
      var response = client.call(method, path, writes ? body : null);
      int status = operation.equals("POST /api/v1/origins") ? 201 : 200;
      assertThat(response.status()).as(operation).isEqualTo(status);
      var type = Objects.requireNonNull(response.header("content-type"));
      if (type.equals("application/json")) {
        openApi.assertConforms(method, template, status, response.json());
      }
    }
  }
}
