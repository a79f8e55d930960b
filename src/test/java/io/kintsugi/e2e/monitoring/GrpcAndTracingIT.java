package io.kintsugi.e2e.monitoring;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.net.httpserver.HttpServer;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.grpc.GrpcTestClient;
import io.opentelemetry.proto.collector.trace.v1.ExportTraceServiceRequest;
import io.opentelemetry.proto.trace.v1.Span;
import io.opentelemetry.proto.trace.v1.Status;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs a node that exports traces to an OTLP receiver, and calls it over S3, REST and gRPC (A14,
/// F10). The tests run after the node has stopped, which must export the spans that it still holds.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(180)
@SuppressWarnings("NullAway.Init")
@Tag("smoke")
class GrpcAndTracingIT {
  private static final String S3_TRACE = "1".repeat(32);
  private static final String REST_TRACE = "2".repeat(32);
  private static final String GRPC_TRACE = "3".repeat(32);
  private static final String FAILED_TRACE = "4".repeat(32);
  private static final String TOKEN = AccessContract.TOKEN_PREFIX + "0123456789abcdef".repeat(2);

  private final List<ExportTraceServiceRequest> exports = new CopyOnWriteArrayList<>();
  private final Vertx vertx = Vertx.vertx();
  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private HttpServer receiver;
  private RunningNode node;
  private URI presignedUrl;
  private HttpResponse<Void> s3Response;
  private HttpResponse<Void> restResponse;
  private JsonObject scan;
  private String auditLog;

  @BeforeAll
  void start(@TempDir Path data) throws Exception {
    receiver = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    receiver.createContext(
        "/v1/traces",
        exchange -> {
          exports.add(ExportTraceServiceRequest.parseFrom(exchange.getRequestBody()));
          exchange.sendResponseHeaders(200, -1);
          exchange.close();
        });
    receiver.start();
    var endpoint =
        "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:" + receiver.getAddress().getPort();
    node =
        RunningNode.start(
            data, List.of("env", endpoint, "OTEL_BSP_SCHEDULE_DELAY=3600000"), "--origins", "3");
    try (var s3 = new NodeS3Client(node.s3Url())) {
      s3.createBucket("photos");
      s3.put("photos", "a.jpg", NodeS3Client.randomBytes(1, 300_000));
    }
    s3Response = getPresigned();
    restResponse = get(URI.create(node.httpUrl() + "/api/v1/origins/" + TOKEN), REST_TRACE);
    get(URI.create(node.httpUrl() + "/admin/scan/scan-999/status"), FAILED_TRACE);
    scan = scanOverGrpc();
    auditLog = node.rest().get("/api/v1/audit").toString();
    node.terminate();
  }

  private HttpResponse<Void> getPresigned() throws Exception {
    try (var presigner = NodeS3Client.presigner(node.s3Url())) {
      presignedUrl =
          presigner
              .presignGetObject(b ->
                  b.signatureDuration(Duration.ofMinutes(10))
                      .getObjectRequest(r -> r.bucket("photos").key("a.jpg")))
              .url()
              .toURI();
    }
    return get(presignedUrl, S3_TRACE);
  }

  private JsonObject scanOverGrpc() throws Exception {
    var grpc =
        new GrpcTestClient(vertx, node.rest().get("/admin/verticles").at("/ports/grpc").asInt());
    var started =
        grpc.call("StartScan", "{\"strategy\": {\"type\": \"Full\"}}", traceparent(GRPC_TRACE));
    var id = JsonObject.of("id", started.result().getString("scan_id"));
    return grpc.call("WatchScan", id.encode(), Map.of()).result();
  }

  @AfterAll
  void stop() {
    node.close();
    receiver.stop(0);
    http.close();
    vertx.close().await();
  }

  private static Map<String, String> traceparent(String traceId) {
    return Map.of("traceparent", "00-" + traceId + "-00f067aa0ba902b7-01");
  }

  private HttpResponse<Void> get(URI uri, String traceId) throws Exception {
    var request = HttpRequest.newBuilder(uri);
    traceparent(traceId).forEach(request::header);
    return http.send(request.build(), HttpResponse.BodyHandlers.discarding());
  }

  private List<Span> spans(String traceId) {
    var id = ByteString.copyFrom(HexFormat.of().parseHex(traceId));
    return exports.stream()
        .flatMap(export -> export.getResourceSpansList().stream())
        .flatMap(resource -> resource.getScopeSpansList().stream())
        .flatMap(scope -> scope.getSpansList().stream())
        .filter(span -> span.getTraceId().equals(id))
        .toList();
  }

  private void assertSpans(String traceId, String... namePrefixes) {
    for (var prefix : namePrefixes) {
      assertThat(spans(traceId))
          .extracting(Span::getName)
          .as(prefix)
          .anyMatch(name -> name.startsWith(prefix));
    }
  }

  @Test
  void s3TraceReachesOriginsAndDatabaseWithoutPresignedQuery() {
    assertThat(s3Response.statusCode()).isEqualTo(200);
    assertSpans(S3_TRACE, "GET", "object.call.", "catalog.call.", "origin.call.", "Query");
    var signature = presignedUrl.getQuery().replaceAll(".*X-Amz-Signature=(\\w+).*", "$1");
    assertThat(exports.toString())
        .contains(
            "/photos/a.jpg",
            "client.address",
            s3Response.headers().firstValue("x-amz-request-id").orElseThrow(),
            "node-1")
        .doesNotContain(signature, "X-Amz-", NodeS3Client.SECRET_KEY);
  }

  @Test
  void restTraceHidesTokenInPath() {
    assertSpans(REST_TRACE, "GET", "origin.call.");
    assertThat(spans(REST_TRACE).toString())
        .contains(
            "/api/v1/origins/***", restResponse.headers().firstValue("X-Request-Id").orElseThrow())
        .doesNotContain(TOKEN);
  }

  @Test
  void onlyFailedCallsAreMarkedAsErrors() {
    assertThat(spans(FAILED_TRACE))
        .filteredOn(span -> span.getStatus().getCode() == Status.StatusCode.STATUS_CODE_ERROR)
        .extracting(Span::getName)
        .anyMatch(name -> name.startsWith("scan.call."))
        .doesNotContain("GET");
  }

  @Test
  void grpcScanCompletesAndIsAuditedAndTraced() {
    assertThat(scan.getBoolean("complete")).isTrue();
    assertThat(scan.getJsonObject("progress").getString("objects_scanned")).isEqualTo("1");
    assertThat(auditLog).contains("grpc", scan.getString("scan_id"));
    assertSpans(GRPC_TRACE, "POST", "scan.call.");
  }
}
