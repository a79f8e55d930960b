package io.kintsugi.gateway.rest;

import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/// Base class for tests that run the REST verticle against stubbed bus calls.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(60)
public abstract class RestFixture {

  /// Minimal valid request bodies, by operation.
  static final Map<String, String> BODIES =
      Map.of(
          "PUT /admin/policy/scan", "{}",
          "POST /api/v1/buckets/{name}/purge", "{\"confirm_purge\":true}",
          "PUT /api/v1/trees/{name}", "{\"sources\":[{\"origin\":\"nas\"}]}",
          "POST /api/v1/origins",
              "{\"id\":\"d\",\"origin_type\":\"sftp\",\"port\":22,\"credentials\":{\"password\":\"p\"}}",
          "POST /admin/heal/request", "{\"bucket\":\"b-1\",\"object\":\"o\"}",
          "POST /admin/scan/start", "{\"strategy\":{\"type\":\"Full\"}}",
          "POST /api/v1/origins/{id}/health", "{\"state\":\"healthy\",\"for\":\"1m\"}");

  public final Vertx vertx = Vertx.vertx();
  public final RestBusStubs stubs =
      new RestBusStubs(VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus());
  public RestTestClient client = new RestTestClient(0);
  public OpenApiValidator openApi = new OpenApiValidator(new JsonObject());
  public int port;

  @BeforeAll
  public void deploy() {
    vertx.deployVerticle(TestVerticles.rest(new JsonObject())).await();
    port = announcedPort();
    client = new RestTestClient(port);
    openApi = new OpenApiValidator(client.get("/openapi.json").json());
  }

  public int announcedPort() {
    return Objects.requireNonNull(HttpServerRegistry.of(vertx).ports().get("rest"));
  }

  @BeforeEach
  void reset() {
    stubs.reset();
  }

  @AfterAll
  void close() {
    client.close();
    vertx.close().await();
  }

  String raw(String line, String host, String headers) {
    return client.raw(
        line + " HTTP/1.1\r\nHost: " + host + "\r\n" + headers + "Connection: close\r\n\r\n");
  }
}
