package io.kintsugi.rest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.web.UploadLimiter;
import io.kintsugi.web.connection.RawHttpClient;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests what a client can make the REST gateway hold or compute.
@Tag("slow")
class RestHostileClientTest extends RestFixture {
  private static final int MAX_CONNECTIONS = 150;
  private static final String HOST = " HTTP/1.1\r\nHost: localhost\r\n";

  private final List<RawHttpClient> clients = new ArrayList<>();
  private volatile boolean revoked;

  @BeforeAll
  @Override
  public void deploy() {
    VertxEnvironment.of(vertx, new JsonObject())
        .bus()
        .handle(
            AccessContract.FIND_TOKEN,
            _ ->
                revoked
                    ? Future.failedFuture(KintsugiException.of(FailureCode.AUTH_ERROR, "Revoked"))
                    : Future.succeededFuture(
                        new Principal("ann", "id", List.of(Permission.ADMIN), Map.of(), null)));
    var config =
        ANY_PORT.copy().put("maxConnections", MAX_CONNECTIONS).put("requestMemoryBytes", 4_000_000);
    vertx.deployVerticle(new RestVerticle(), new DeploymentOptions().setConfig(config)).await();
    port = announcedPort();
    client = new RestTestClient(port);
  }

  @AfterEach
  void servesOthers() throws IOException {
    assertThat(connect().send("GET /livez" + HOST + "\r\n").receiveHead()).contains(" 200 ");
    for (var open : clients) {
      open.close();
    }
    clients.clear();
    await().until(() -> isUploadBudgetFree(0));
  }

  private RawHttpClient connect() {
    clients.add(new RawHttpClient(port));
    return clients.getLast();
  }

  private static boolean isUploadBudgetFree(long exceptBytes) {
    long bytes = MemoryBudgets.PROCESS.uploadBytes() - exceptBytes;
    return UploadLimiter.SHARED.runUrgent(bytes, Future::succeededFuture).succeeded();
  }

  @Test
  void publicOperationNeitherWaitsForABodyNorReservesMemory() throws IOException {
    var raw = connect().send("GET /livez" + HOST + "Transfer-Encoding: chunked\r\n\r\n");

    assertThat(raw.receiveHead()).contains(" 200 ");
    assertThat(isUploadBudgetFree(0)).isTrue();
  }

  @Test
  void reservationIsNoLargerThanTheLimitOfTheRoute() {
    connect().send("POST /admin/heal/request" + HOST + "Transfer-Encoding: chunked\r\n\r\n");

    await().until(() -> !isUploadBudgetFree(0));
    assertThat(isUploadBudgetFree(1 << 20)).isTrue();
  }

  @Test
  void http2BodyOfUnknownLengthIsReserved() {
    connect().startHttp2(65_535).request("POST", "/admin/heal/request", false);

    await().until(() -> !isUploadBudgetFree(0));
  }

  @Test
  void requestHeldOpenAcrossARevocationIsRefused() throws IOException {
    var body = "{\"bucket\":\"b-1\",\"object\":\"o\"}";
    var held =
        connect()
            .send("POST /admin/heal/request" + HOST + "Authorization: Bearer held\r\n")
            .send(
                "Content-Type: application/json\r\nContent-Length: " + body.length() + "\r\n\r\n");
    await().until(() -> !isUploadBudgetFree(0));
    revoked = true;
    await()
        .pollDelay(Duration.ofSeconds(1))
        .until(() ->
            client.call("GET", "/admin/scan", null, "Authorization", "Bearer held").status()
                == 401);

    assertThat(held.send(body).receiveHead()).contains(" 401 ");
    assertThat(stubs.wasCalled(HealContract.REQUEST_HEAL)).isFalse();
    revoked = false;
  }

  @Test
  void stalledDownloadsOfStaticFilesAreLimited() throws IOException {
    for (int i = 0; i < 6; i++) {
      var raw = connect().startHttp2(0);
      for (int stream = 0; stream < 50; stream++) {
        raw.request("GET", "/docs/swagger-ui-bundle.js", true, "authorization", "Bearer");
      }
      raw.awaitFrame(RawHttpClient.HEADERS);
    }

    await().until(clients.getFirst()::isClosed);
    await().until(() -> countOpenFiles("swagger-ui-bundle.js") <= MAX_CONNECTIONS);
    try (var other = RestTestClient.http2(port)) {
      assertThat(other.get("/docs/swagger-ui.css").status()).isEqualTo(200);
    }
  }

  private static long countOpenFiles(String name) throws IOException {
    long count = 0;
    try (var descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
      for (var descriptor : descriptors) {
        count += descriptor.toFile().getCanonicalPath().endsWith(name) ? 1 : 0;
      }
    }
    return count;
  }
}
