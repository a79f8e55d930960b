package io.kintsugi.gateway.rest.grpc;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.RestBusStubs;
import io.kintsugi.gateway.rest.grpc.proto.AdminProto;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.rest.openapi.OpenApiDocument;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.gateway.web.RequestTurns;
import io.kintsugi.gateway.web.TenantScheduler;
import io.kintsugi.gateway.web.TenantScheduler.Lane;
import io.kintsugi.gateway.web.auth.ApiSettings;
import io.kintsugi.gateway.web.connection.ListenerShare;
import io.kintsugi.gateway.web.connection.RawHttpClient;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.grpc.common.GrpcStatus;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests the gRPC gateway against stubbed bus calls (A14, F13).
@Timeout(60)
@ExpectedErrors("injected failure")
class GrpcVerticleTest {
  private static final List<MethodDescriptor> METHODS =
      AdminProto.getDescriptor().getServices().stream()
          .flatMap(service -> service.getMethods().stream())
          .toList();
  private static final String SCAN = "{\"id\": \"scan-12345\"}";

  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
  private final RestBusStubs stubs = new RestBusStubs(bus);
  private final Map<String, Principal> tokens = new ConcurrentHashMap<>();
  private final List<AuditEntry> audit = new CopyOnWriteArrayList<>();
  private final Map<String, String> admin = token("admin", null, Permission.ADMIN);
  private GrpcTestClient client = new GrpcTestClient(vertx, 1);

  @BeforeEach
  void start() {
    bus.handle(
        AccessContract.FIND_TOKEN,
        request -> {
          var principal = tokens.get(request.sha256());
          return principal == null
              ? Future.failedFuture(KintsugiException.of(FailureCode.AUTH_ERROR, "Unknown token"))
              : Future.succeededFuture(principal);
        });
    bus.handle(
        AccessContract.RECORD_AUDIT_ENTRY,
        entry -> {
          audit.add(entry);
          return Future.succeededFuture(new EmptyResponse());
        });
    deploy(new JsonObject());
  }

  private void deploy(JsonObject config) {
    var settings = new ApiSettings(TestVerticles.listener(ListenerShare.GRPC), false, Map.of());
    vertx
        .deployVerticle(
            new GrpcVerticle()
                .configure(TestVerticles.PROCESS, TestVerticles.override(settings, config)))
        .await();
    var port = HttpServerRegistry.of(vertx).ports().get("grpc");
    client = new GrpcTestClient(vertx, requireNonNull(port));
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private Map<String, String> token(
      String token, @Nullable Instant expires, Permission permission) {
    tokens.put(
        Digests.sha256Hex(token),
        new Principal("ann", "id-of-" + token, List.of(permission), Map.of(), expires));
    return Map.of("authorization", "Bearer " + token);
  }

  private static String validRequest(MethodDescriptor method) {
    return switch (method.getName()) {
      case "StartScan" -> "{\"strategy\": {\"type\": \"Full\"}}";
      case "RequestHeal" -> "{\"bucket\": \"b\", \"object\": \"o\"}";
      case String name when name.contains("Bucket") -> "{\"name\": \"photos\"}";
      default -> method.getInputType().findFieldByName("id") == null ? "{}" : SCAN;
    };
  }

  private GrpcStatus status(MethodDescriptor method, Map<String, String> headers) {
    return client.call(method.getName(), validRequest(method), headers).status();
  }

  @Test
  void everyMethodRequiresValidTokenWithPermission() {
    stubs.respondWith(ScanContract.GET_SCAN, RestBusStubs.incompleteScan());
    var expired = token("expired", Instant.EPOCH, Permission.ADMIN);
    var revoked = token("revoked", null, Permission.ADMIN);
    var submitter = token("submitter", null, Permission.METRICS_WRITE);
    var reader = token("reader", null, Permission.MONITORING_READ);
    client.call("ListScans", "{}", revoked).result();
    tokens.remove(Digests.sha256Hex("revoked"));
    await().until(() -> client.call("ListScans", "{}", revoked).status() != GrpcStatus.OK);

    for (var method : METHODS) {
      var name = method.getName();
      assertThat(
              List.of(status(method, Map.of()), status(method, expired), status(method, revoked)))
          .as(name)
          .containsOnly(GrpcStatus.UNAUTHENTICATED);
      assertThat(status(method, submitter)).as(name).isEqualTo(GrpcStatus.PERMISSION_DENIED);
      assertThat(status(method, reader))
          .as(name)
          .isEqualTo(
              name.matches("(Get|List|Query|Watch).*")
                  ? GrpcStatus.OK
                  : GrpcStatus.PERMISSION_DENIED);
    }
    assertThat(stubs.wasCalled(ScanContract.START_SCAN)).isFalse();
    for (var method : METHODS) {
      assertThat(client.call(method.getName(), validRequest(method), admin).result())
          .as(method.getName())
          .isNotEmpty();
    }
  }

  @Test
  void callWaitsForATurnOfItsUserAndIsDroppedWhenCancelled() {
    tokens.put(
        Digests.sha256Hex("bob"),
        new Principal("bob", "id-of-bob", List.of(Permission.ADMIN), Map.of(), null));
    var bob = Map.of("authorization", "Bearer bob");
    client.call("ListScans", "{}", admin).result();
    var loop = TestBusClient.deploy(vertx);
    var busy = new ArrayList<RequestTurns>();
    for (int i = 0; i < Lane.MANAGEMENT.turns(); i++) {
      var turns = new RequestTurns(TenantScheduler.of(vertx), loop.env());
      turns.assign("ann", Lane.MANAGEMENT);
      loop.runOnContext(() -> turns.acquire().map(true));
      busy.add(turns);
    }

    var cancelled = client.call("StopSystem", "{}", admin);
    var waiting = client.call("ListScans", "{}", admin);
    client.call("ListScans", "{}", bob).result();
    cancelled.request().await().cancel();
    client.call("ListScans", "{}", bob).result();

    assertThat(waiting.outcome().isComplete()).isFalse();
    busy.forEach(RequestTurns::close);
    waiting.result();
    assertThat(audit).isEmpty();
  }

  @Test
  void developmentModeTrustsLocalProgramsButNotWebPages() {
    deploy(JsonObject.of("trustsLoopback", true));
    assertThat(client.call("StopSystem", "{}", Map.of()).status()).isEqualTo(GrpcStatus.OK);
    assertThat(client.call("StopSystem", "{}", Map.of("origin", "http://evil.example")).status())
        .isEqualTo(GrpcStatus.UNAUTHENTICATED);
    assertThat(client.call("StopSystem", "{}", Map.of("x-forwarded-for", "127.0.0.1")).status())
        .isEqualTo(GrpcStatus.UNAUTHENTICATED);
  }

  @Test
  void messagesHaveEveryFieldOfTheirOperation() {
    var contract = ApiContract.load(vertx).await();
    for (var method : METHODS) {
      var operation = GrpcCallDispatcher.operationOf(method, contract);
      var document = contract.document();
      var model =
          OpenApiDocument.inlineReferences(
              document,
              document
                  .getJsonObject("paths")
                  .getJsonObject(operation.path())
                  .getJsonObject(operation.method().toLowerCase(Locale.ROOT)));
      var request = jsonSchema(model.getJsonObject("requestBody", new JsonObject()));
      if (request != null) {
        assertCovers(method.getInputType(), request);
      }
      var response = jsonSchema(model.getJsonObject("responses").getJsonObject("200"));
      if (response != null) {
        assertCovers(
            method.getOutputType(), response.getJsonObject("properties").getJsonObject("data"));
      }
    }
  }

  private static @Nullable JsonObject jsonSchema(JsonObject body) {
    var json = body.getJsonObject("content", new JsonObject()).getJsonObject("application/json");
    return json == null ? null : json.getJsonObject("schema");
  }

  private static void assertCovers(Descriptor type, JsonObject schema) {
    for (var property : schema.getJsonObject("properties", new JsonObject())) {
      var field = type.findFieldByName(property.getKey());
      assertThat(field).as("%s.%s in admin.proto", type.getName(), property.getKey()).isNotNull();
      if (field.getType() == FieldDescriptor.Type.MESSAGE && !field.isMapField()) {
        var nested = (JsonObject) property.getValue();
        assertCovers(
            field.getMessageType(),
            nested
                .getJsonArray("anyOf", JsonArray.of(nested.getJsonObject("items", nested)))
                .getJsonObject(0));
      }
    }
  }

  @Test
  void startScanMakesTheSameBusCallAsRestAndIsAudited() {
    var request =
        """
        {"strategy": {"type": "Full", "mode": "deep",
                      "scope": {"buckets": ["a", "b"], "max_objects": 5000000000}},
         "priority": "High"}
        """;
    var started = client.call("StartScan", request, admin).result();

    assertThat(started.getString("scan_id")).isEqualTo("scan-12345");
    var sent = stubs.lastRequest(ScanContract.START_SCAN);
    assertThat(sent.mode()).isEqualTo(ScanMode.DEEP);
    assertThat(sent.buckets()).containsExactly("a", "b");
    assertThat(sent.maxObjects()).isEqualTo(5_000_000_000L);
    assertThat(sent.priority()).isEqualTo(Priority.HIGH);
    var entry = audit.getLast();
    assertThat(List.of(entry.user(), entry.protocol(), entry.action()))
        .containsExactly("ann", "grpc", "startScan");
    assertThat(entry.target()).contains("scan-12345");
    assertThat(entry.outcome()).isEqualTo("OK");
  }

  @Test
  void policyChangeDistinguishesZeroFalseAndEmptyFromAbsent() {
    client
        .call(
            "PutScanPolicy",
            "{\"bandwidth_limit_mbps\": 0, \"skip_system_objects\": false, \"priority_buckets\": []}",
            admin)
        .result();
    var change = stubs.lastRequest(RuntimeSettingsContract.CHANGE_SCAN_POLICY);
    assertThat(change.bandwidthLimitMbps()).isZero();
    assertThat(change.skipSystemObjects()).isFalse();
    assertThat(change.priorityBuckets()).isEmpty();
    assertThat(change.concurrentScanners()).isNull();

    client
        .call("PutScanPolicy", "{\"max_verification_age\": {\"photos\": \"1s\"}}", admin)
        .result();
    assertThat(
            stubs
                .lastRequest(RuntimeSettingsContract.CHANGE_SCAN_POLICY)
                .maxVerificationAgeMillis())
        .containsEntry("photos", 1_000L);
    client.call("PutScanPolicy", "{\"priority_buckets\": [\"a\"]}", admin).result();
    assertThat(stubs.lastRequest(RuntimeSettingsContract.CHANGE_SCAN_POLICY).priorityBuckets())
        .containsExactly("a");
    assertThat(client.call("PutScanPolicy", "{\"priority_buckets\": [1]}", admin).status())
        .isEqualTo(GrpcStatus.INVALID_ARGUMENT);
  }

  @Test
  void automaticLimitIsAFlagBesideTheNumber() {
    var policy = client.call("PutHealPolicy", "{\"throttle_mbps_auto\": true}", admin).result();
    assertThat(stubs.lastRequest(RuntimeSettingsContract.CHANGE_HEAL_POLICY).throttleMbps())
        .isEqualTo(RuntimeSettingsContract.AUTO);
    assertThat(policy.getMap())
        .containsEntry("throttle_mbps_auto", true)
        .doesNotContainKey("throttle_mbps");
    var both = "{\"concurrent_scanners_auto\": true, \"concurrent_scanners\": 4}";
    assertThat(client.call("PutScanPolicy", both, admin).status())
        .isEqualTo(GrpcStatus.INVALID_ARGUMENT);
  }

  @Test
  void retentionChangeKeepsRulesUnlessTheyAreGivenOrCleared() {
    var change = RetentionContract.CHANGE_RETENTION_POLICY;
    client.call("PutRetentionPolicy", "{\"metrics\": \"1h\"}", admin).result();
    assertThat(stubs.lastRequest(change))
        .isEqualTo(new ChangeRetentionPolicy(null, null, null, null, null, null, 3_600_000L, null));

    var put = "PutBucketRetentionPolicy";
    var rules =
        "{'name': 'logs', 'rules': [{'id': 'a', 'expire_after': '1s', %s}]}".replace("'", "\"");
    client.call(put, rules.formatted("\"prefix\": \"\", \"enabled\": false"), admin).result();
    var rule = new RetentionRule("a", false, "", 1_000L, null, 0, false, null, null, null, false);
    assertThat(stubs.lastRequest(change))
        .isEqualTo(ChangeRetentionPolicy.ofBucket("logs", List.of(rule)));
    assertThat(audit.getLast().target()).endsWith(" logs");
    assertThat(
            client
                .call(put, rules.formatted("\"enabled\": true"), admin)
                .outcome()
                .await()
                .message())
        .contains("prefix is missing");

    client.call(put, "{\"name\": \"logs\", \"clear_rules\": true}", admin).result();
    assertThat(stubs.lastRequest(change))
        .isEqualTo(ChangeRetentionPolicy.ofBucket("logs", List.of()));
  }

  @Test
  void queriesMetrics() {
    var values =
        client
            .call("QueryMetrics", "{\"period\": \"2h\", \"metrics\": [\"a\", \"b\"]}", admin)
            .result();
    assertThat(stubs.lastRequest(MetricsContract.QUERY_METRICS))
        .isEqualTo(new MetricsContract.QueryMetrics(7_200_000, List.of("a", "b")));
    assertThat(
            values.getJsonObject("metrics").getJsonObject("heal_success_rate").getDouble("value"))
        .isEqualTo(0.98);
  }

  @Test
  void invalidFieldsAreListedInTrailers() {
    var outcome =
        client.call("RequestHeal", "{\"priority\": \"Urgent é\"}", admin).outcome().await();
    assertThat(outcome.status()).isEqualTo(GrpcStatus.INVALID_ARGUMENT);
    assertThat(outcome.message()).startsWith("bucket is missing");
    assertThat(outcome.trailers().get("kintsugi-error-code")).isEqualTo("VALIDATION_ERROR");
    assertThat(outcome.trailers().get("x-request-id")).matches("[0-9a-f]{16}");
    var details = Base64.getDecoder().decode(outcome.trailers().get("kintsugi-error-details-bin"));
    assertThat(new String(details, StandardCharsets.UTF_8)).contains("object", "priority");
  }

  @Test
  void errorTrailersCarryNonAsciiText() {
    var outcome =
        client.call("PutScanPolicy", "{\"default_scan_interval\": \"é\"}", admin).outcome().await();
    var details = Base64.getDecoder().decode(outcome.trailers().get("kintsugi-error-details-bin"));
    assertThat(new String(details, StandardCharsets.UTF_8)).contains("'é'");
  }

  @Test
  void stalledRequestsAreLimitedAndDoNotLockOutOthers() throws IOException {
    deploy(JsonObject.of("requestMemoryBytes", 300_000));
    int port = requireNonNull(HttpServerRegistry.of(vertx).ports().get("grpc"));
    try (var raw = new RawHttpClient(port).startHttp2(65_535)) {
      for (int i = 0; i < 90; i++) {
        var path = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
        int stream =
            raw.request(
                "POST",
                path,
                false,
                "content-type",
                "application/grpc",
                "authorization",
                "Bearer admin");
        var part =
            Buffer.buffer().appendByte((byte) 0).appendInt(200_000).appendBytes(new byte[600]);
        raw.send(RawHttpClient.frame(RawHttpClient.DATA, 0, stream, part));
      }

      await().until(raw::isClosed);
    }
    client.call("ListScans", "{}", admin).result();
  }

  @Test
  void malformedRequestsAreRejected() {
    assertThat(client.call("PauseScan", "{}", admin).outcome().await().message())
        .isEqualTo("id is missing");
    byte[] unknownField = {9 << 3, 1};
    byte[] truncated = {1 << 3 | 2, 100};
    for (var message : new byte[][] {unknownField, truncated, new byte[300_000]}) {
      assertThat(client.call("StopSystem", message, admin).status())
          .isEqualTo(GrpcStatus.INVALID_ARGUMENT);
    }
    assertThat(client.call("StopSystem", "{}", Map.of("grpc-encoding", "gzip")).status())
        .isEqualTo(GrpcStatus.UNIMPLEMENTED);
    assertThat(stubs.wasCalled(RuntimeSettingsContract.STOP_SYSTEM)).isFalse();
  }

  @Test
  void busFailuresMapToStatusCodes() {
    Map.of(
            FailureCode.NOT_FOUND, GrpcStatus.NOT_FOUND,
            FailureCode.CONFLICT, GrpcStatus.FAILED_PRECONDITION,
            FailureCode.QUEUE_FULL, GrpcStatus.RESOURCE_EXHAUSTED,
            FailureCode.TIMEOUT, GrpcStatus.UNAVAILABLE,
            FailureCode.INTERNAL_ERROR, GrpcStatus.INTERNAL)
        .forEach((code, status) -> {
          stubs.fail(HealContract.GET_HEAL, KintsugiException.of(code, "injected failure"));
          assertThat(client.call("GetHealStatus", SCAN, admin).status()).isEqualTo(status);
        });
  }

  @Test
  void tokenIsRateLimited() {
    deploy(JsonObject.of("rateLimits", JsonObject.of("admin", 1)));
    client.call("ListScans", "{}", admin).result();
    var outcome = client.call("ListScans", "{}", admin).outcome().await();
    assertThat(outcome.status()).isEqualTo(GrpcStatus.RESOURCE_EXHAUSTED);
    assertThat(Integer.parseInt(outcome.trailers().get("retry-after"))).isBetween(1, 60);
  }

  private GrpcTestClient.Call watchRunningScan() {
    var watch = client.call("WatchScan", SCAN, admin);
    await().until(() -> !watch.messages().isEmpty());
    return watch;
  }

  @Test
  void watchScanStreamsUntilScanEnds() {
    var watch = watchRunningScan();
    stubs.respondWith(ScanContract.GET_SCAN, RestBusStubs.incompleteScan());
    assertThat(watch.result().getString("status")).isEqualTo("Completed");
    assertThat(
            watch
                .messages()
                .getFirst()
                .getJsonObject("progress")
                .getDouble("completion_percentage"))
        .isEqualTo(50.0);
  }

  @Test
  void revocationEndsWatchScan() {
    var watch = watchRunningScan();
    tokens.clear();
    assertThat(watch.status()).isEqualTo(GrpcStatus.UNAUTHENTICATED);
  }

  @Test
  void drainEndsWatchScanAtOnce() {
    var watch = watchRunningScan();
    HttpServerRegistry.of(vertx).drain(Duration.ofMinutes(5)).await();
    assertThat(watch.outcome().await().message()).contains("Call WatchScan again");
  }

  @Test
  void cancelledWatchStopsPolling() {
    watchRunningScan().request().await().cancel();
    await()
        .pollInterval(Duration.ofMillis(1_200))
        .until(() -> {
          boolean polled = stubs.wasCalled(ScanContract.GET_SCAN);
          stubs.reset();
          return !polled;
        });
  }

  @Test
  void reflectionDescribesServicesToTokenHolders() throws Exception {
    assertThat(client.call("ServerReflectionInfo", "{\"list_services\": \"\"}", Map.of()).status())
        .isEqualTo(GrpcStatus.UNAUTHENTICATED);
    var listed = client.call("ServerReflectionInfo", "{\"list_services\": \"\"}", admin).result();
    assertThat(listed.getJsonObject("list_services_response").encode())
        .contains("kintsugi.admin.v1.Status");
    var found =
        client
            .call(
                "ServerReflectionInfo",
                "{\"file_containing_symbol\": \"kintsugi.admin.v1.Admin.StartScan\"}",
                admin)
            .result();
    var file =
        found
            .getJsonObject("file_descriptor_response")
            .getJsonArray("file_descriptor_proto")
            .getString(0);
    assertThat(FileDescriptorProto.parseFrom(Base64.getDecoder().decode(file)))
        .isEqualTo(AdminProto.getDescriptor().toProto());
    assertThat(
            client
                .call(
                    "ServerReflectionInfo",
                    "{\"file_containing_symbol\": \"kintsugi.admin.v1.No\"}",
                    admin)
                .result()
                .fieldNames())
        .contains("error_response");
  }
}
