package io.kintsugi.gateway.rest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.ShareLinkContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.node.RequestTraceContract;
import io.kintsugi.contract.node.RequestTraceContract.RequestRecord;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.LogCapture;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.gateway.requests.RequestRecorder;
import io.kintsugi.gateway.rest.json.ErrorResponse;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.ext.web.RoutingContext;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the logging of failed REST requests (F10).
@ExpectedErrors("injected failure")
class RestLogTest extends RestFixture {
  @ParameterizedTest
  @CsvSource({"UNAVAILABLE,503", "STORAGE_ERROR,507", "INTERNAL_ERROR,500"})
  @DisplayName("F10: a failed PUT logs bucket, code and trace")
  void failedPutLogsBucketCodeAndTrace(FailureCode code, int status) {
    stubs.fail(CatalogContract.UPDATE_BUCKET, KintsugiException.of(code, "injected failure"));
    try (var log = LogCapture.of(RequestRecorder.class)) {
      var response = client.call("PUT", "/api/v1/buckets/photos", "{}");
      assertThat(response.status()).isEqualTo(status);
      var line = log.only("Request failed method=PUT path=/api/v1/buckets/photos");
      assertThat(line.getString("bucket")).isEqualTo("photos");
      assertThat(line.getString("code")).isEqualTo(code.name());
      assertThat(line.getString("client")).isEqualTo("127.0.0.1");
      assertThat(line.getString("trace")).isEqualTo(response.header("X-Request-Id"));
    }
  }

  @Test
  void failedHealRequestLogsObject() {
    stubs.fail(HealContract.REQUEST_HEAL, KintsugiException.of(FailureCode.UNAVAILABLE, "gone"));
    try (var log = LogCapture.of(RequestRecorder.class)) {
      client.call("POST", "/admin/heal/request", "{\"bucket\":\"photos\",\"object\":\"a/b\"}");
      var line = log.only("Request failed method=POST");
      assertThat(line.getString("bucket")).isEqualTo("photos");
      assertThat(line.getString("object")).isEqualTo("a/b");
      assertThat(line.getString("code")).isEqualTo("UNAVAILABLE");
    }
  }

  @Test
  void failedStatusRequestLogsTask() {
    stubs.fail(ScanContract.GET_SCAN, KintsugiException.of(FailureCode.TIMEOUT, "late"));
    try (var log = LogCapture.of(RequestRecorder.class)) {
      client.get("/admin/scan/scan-7/status");
      assertThat(log.only("Request failed").getString("task")).isEqualTo("scan-7");
    }
  }

  @Test
  void clientErrorsAreNotLogged() {
    try (var log = LogCapture.of(RequestRecorder.class)) {
      client.call("PUT", "/api/v1/buckets/photos", "{\"colour\":1}");
      assertThat(log.all()).isEmpty();
    }
    try (var log = LogCapture.of(RoutingContext.class)) {
      assertThat(raw("GET /api/v1/trees/photos/files?prefix=%", "localhost", "")).contains(" 400 ");
      assertThat(log.all()).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void disconnectDuringTheBodyIsNotLogged(boolean reset) throws Exception {
    try (var log = LogCapture.of(RequestRecorder.class)) {
      try (var socket = new Socket(InetAddress.ofLiteral("127.0.0.1"), port)) {
        var head =
            "PUT /api/v1/buckets/photos HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n"
                + "Content-Type: application/json\r\nExpect: 100-continue\r\n\r\n{";
        socket.getOutputStream().write(head.getBytes(UTF_8));
        assertThat(new String(socket.getInputStream().readNBytes(12), UTF_8)).endsWith(" 100");
        socket.getInputStream().readNBytes(" Continue\r\n\r\n".length());
        socket.setSoLinger(reset, 0);
      }
      // The server's event loop sees the disconnect before these requests end.
      client.get("/livez");
      client.get("/livez");
      assertThat(log.all()).isEmpty();
    }
  }

  private RequestRecord recordOf(String method, String path, String... headers) {
    var bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    var seen = new CopyOnWriteArrayList<RequestRecord>();
    bus.subscribe(RequestTraceContract.REQUEST_ENDED, seen::add);
    var id = client.call(method, path, null, headers).header("X-Request-Id");
    return await()
        .until(
            () -> seen.stream().filter(each -> each.id().equals(id)).findAny(), Optional::isPresent)
        .orElseThrow();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"keys/hush-hush", "keys/a/b/hush", "session/keys/a%2Bhush", "shared%3Flink=hush"})
  void secretInThePathIsNotTraced(String path) {
    assertThat(recordOf("DELETE", "/api/v1/" + path).toString())
        .contains("***")
        .doesNotContain("hush");
  }

  @Test
  void onlyTheTraceLearnsThatTheUserOfATokenIsDisabled() {
    var unknown = KintsugiException.of(FailureCode.AUTH_ERROR, "Not valid");
    var disabled =
        new RefusedCredential("annika", "t-1", "The user is disabled.").attachTo(unknown);
    var bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    bus.handle(AccessContract.FIND_TOKEN, _ -> Future.failedFuture(disabled));
    assertThat(recordOf("GET", "/api/v1/buckets", "Authorization", "Bearer off").toString())
        .contains("user=annika", "key=t-1", "The user is disabled.");
    assertThat(ErrorResponse.of(disabled)).isEqualTo(ErrorResponse.of(unknown));
  }

  @Test
  void downloadWithAShareLinkIsTracedWithItsCreatorAndObject() {
    var object =
        new ShareLinkContract.SharedObject(
            "photos", "a.jpg", null, null, "e", Instant.parse("2999-01-01T00:00:00Z"));
    var creator = Principal.administrator("t-2").withUnconfirmed(true);
    var bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    bus.handle(
        ShareLinkContract.OPEN_SHARE_LINK,
        _ -> Future.succeededFuture(new ShareLinkContract.OpenedShareLink(object, creator)));
    assertThat(recordOf("GET", "/api/v1/shared?link=abc").toString())
        .contains("user=admin", "key=t-2", "bucket=photos", "object=a.jpg");
  }

  @Test
  void filterForAnUnknownOperationIsRefusedWithTheValidOnes() {
    assertThat(client.get("/api/v1/requests?operation=nonsense").json().encode())
        .contains("INVALID_REQUEST", "PutObject");
    assertThat(client.get("/api/v1/requests?operation=listrequests").status()).isEqualTo(200);
  }
}
