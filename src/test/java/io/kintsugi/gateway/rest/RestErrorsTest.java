package io.kintsugi.gateway.rest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.ExpectedErrors;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpClient;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests the codes and messages of REST errors (F4).
@ExpectedErrors("injected failure")
class RestErrorsTest extends RestFixture {
  static Stream<Arguments> busFailures() {
    return Stream.of(
        failureCase("GET", "/api/v1/buckets/b", FailureCode.NOT_FOUND, 404, "NOT_FOUND"),
        failureCase("DELETE", "/api/v1/buckets/b", FailureCode.CONFLICT, 409, "CONFLICT"),
        failureCase("PUT", "/admin/policy/scan", FailureCode.PRECONDITION_FAILED, 412, "CONFLICT"),
        failureCase("POST", "/admin/heal/request", FailureCode.QUEUE_FULL, 429, "QUEUE_FULL"),
        failureCase("POST", "/admin/scan/start", FailureCode.UNAVAILABLE, 503, "UNAVAILABLE"),
        failureCase("POST", "/admin/scan/start", FailureCode.TIMEOUT, 503, "UNAVAILABLE"),
        failureCase("POST", "/admin/scan/start", FailureCode.CANCELLED, 503, "UNAVAILABLE"),
        failureCase("GET", "/api/v1/buckets/b", FailureCode.STORAGE_ERROR, 507, "STORAGE_ERROR"),
        failureCase("GET", "/api/v1/buckets/b", FailureCode.CORRUPT, 500, "CORRUPT"),
        failureCase("GET", "/api/v1/buckets/b", FailureCode.INTERNAL_ERROR, 500, "INTERNAL_ERROR"),
        failureCase("GET", "/api/v1/buckets/b", FailureCode.INVALID_RANGE, 400, "INVALID_REQUEST"),
        failureCase(
            "POST", "/admin/scan/start", FailureCode.INVALID_REQUEST, 400, "INVALID_REQUEST"),
        failureCase(
            "GET", "/metrics/system", FailureCode.VALIDATION_ERROR, 400, "VALIDATION_ERROR"),
        failureCase("GET", "/api/v1/buckets/b", FailureCode.AUTH_ERROR, 401, "AUTH_ERROR"),
        failureCase("GET", "/api/v1/buckets/b", FailureCode.FORBIDDEN, 403, "FORBIDDEN"),
        failureCase(
            "GET",
            "/api/v1/buckets/b",
            FailureCode.RATE_LIMIT_EXCEEDED,
            429,
            "RATE_LIMIT_EXCEEDED"));
  }

  private static Arguments failureCase(
      String method, String path, FailureCode failure, int status, String code) {
    return arguments(method, path, failure, status, code);
  }

  private static final Map<String, RpcMethod<?, ?>> BUS_CALLS =
      Map.of(
          "GET /api/v1/buckets/b", CatalogContract.GET_BUCKET,
          "DELETE /api/v1/buckets/b", CatalogContract.DELETE_BUCKET,
          "PUT /admin/policy/scan", RuntimeSettingsContract.CHANGE_SCAN_POLICY,
          "POST /admin/heal/request", HealContract.REQUEST_HEAL,
          "POST /admin/scan/start", ScanContract.START_SCAN,
          "GET /metrics/system", MetricsContract.QUERY_METRICS);

  @ParameterizedTest
  @MethodSource("busFailures")
  @DisplayName("every bus failure maps to its status and code")
  void mapsBusFailures(String method, String path, FailureCode failure, int status, String code) {
    var call = Objects.requireNonNull(BUS_CALLS.get(method + " " + path));
    stubs.fail(call, KintsugiException.of(failure, "injected failure", "what", "thing"));
    var response = client.call(method, path, BODIES.get(method + " " + path));
    assertError(response, status, code);
  }

  private void assertError(RestTestClient.Response response, int status, String code) {
    assertThat(response.status()).as(response.response().body()).isEqualTo(status);
    openApi.assertConforms("GET", "/livez", 599, response.json());
    assertThat(response.json().getString("code")).isEqualTo(code);
    assertThat(response.json().getString("message"))
        .isNotBlank()
        .doesNotContain("Exception", ".java");
    assertThat(response.header("X-Request-Id")).matches("[0-9a-f]{16}");
  }

  static Stream<Arguments> badRequests() {
    var scan = "/admin/scan/start";
    return Stream.of(
        bad("POST", scan, "{\"strategy\":", 400, "INVALID_REQUEST", "line 1, column"),
        bad("POST", scan, "[]", 400, "INVALID_REQUEST", "JSON object"),
        bad("POST", scan, "{}", 400, "INVALID_REQUEST", "strategy is missing"),
        bad(
            "POST",
            scan,
            "{\"strategy\":{\"type\":\"Sideways\"}}",
            400,
            "INVALID_REQUEST",
            "strategy.type must be one of"),
        bad(
            "POST",
            "/admin/heal/request",
            "{\"bucket\":\"b-1\",\"object\":\"o\",\"mode\":\"Sometime\"}",
            400,
            "INVALID_REQUEST",
            "mode must be one of"),
        bad(
            "PUT",
            "/admin/policy/scan",
            "{\"default_scan_mode\":\"Slow\"}",
            400,
            "INVALID_REQUEST",
            "default_scan_mode must be one of"),
        bad("POST", scan, "{\"strategy\":{}}", 400, "INVALID_REQUEST", "strategy.type is missing"),
        bad(
            "POST",
            scan,
            "{\"strategy\":{\"type\":\"Half\"}}",
            400,
            "INVALID_REQUEST",
            "Full, Incremental, Smart, Targeted"),
        bad(
            "POST",
            scan,
            "{\"strategy\":{\"type\":\"Full\",\"depth\":1}}",
            400,
            "INVALID_REQUEST",
            "strategy.depth is unknown; allowed fields: type, mode, since"),
        bad(
            "POST",
            scan,
            "{\"strategy\":{\"type\":\"Full\",\"scope\":{\"max_objects\":-5}}}",
            400,
            "INVALID_REQUEST",
            "not -5"),
        bad(
            "POST",
            scan,
            "{\"strategy\":{\"type\":\"Full\"},\"strategy\":{}}",
            400,
            "INVALID_REQUEST",
            "Duplicate field"),
        bad(
            "POST",
            "/admin/heal/request",
            "{\"object\":\"o\",\"max_retries\":-1}",
            400,
            "VALIDATION_ERROR",
            "{\"field\":\"bucket\",\"error\":\"is missing\"}"),
        bad(
            "PUT",
            "/admin/policy/heal",
            "{\"emergency_heal_timeout\":\"soon\"}",
            400,
            "INVALID_REQUEST",
            "2h30m"),
        bad(
            "PUT",
            "/api/v1/buckets/b",
            "{\"layout\":{\"k\":17,\"m\":2}}",
            400,
            "INVALID_REQUEST",
            "layout.k must be from 1 to 16"),
        bad(
            "PUT",
            "/api/v1/buckets/b",
            "{\"layout\":{\"k\":2}}",
            400,
            "INVALID_REQUEST",
            "layout.m"),
        bad(
            "PUT",
            "/admin/logging",
            "{\"levels\":{\"a\":\"loud\"}}",
            400,
            "INVALID_REQUEST",
            "debug"),
        bad("POST", "/admin/scan/scan-1/pause", "{\"a\":1}", 400, "INVALID_REQUEST", "no fields"),
        bad(
            "PUT",
            "/api/v1/trees/t",
            "{\"sources\":[],\"mirror\":\"always\"}",
            400,
            "INVALID_REQUEST",
            "off, heal, equal"),
        bad(
            "PUT",
            "/api/v1/trees/t",
            "{\"sources\":[],\"conflicts\":\"loudest\"}",
            400,
            "INVALID_REQUEST",
            "priority, newest, keep_both"),
        bad("GET", "/admin/scan?limit=0", null, 400, "VALIDATION_ERROR", "limit"),
        bad("GET", "/admin/scan?colour=red", null, 400, "VALIDATION_ERROR", "status, limit, after"),
        bad("GET", "/metrics/system?period=soon", null, 400, "VALIDATION_ERROR", "period"),
        bad("GET", "/api/v1/origins/missing", null, 404, "NOT_FOUND", "missing"),
        bad("GET", "/admin/scna", null, 404, "NOT_FOUND", "/admin/scan"),
        bad("GET", "/admin/scan/%zz/status", null, 400, "INVALID_REQUEST", "encoded"),
        bad("GET", "/admin/scan?status=%zz", null, 400, "INVALID_REQUEST", "encoded"),
        bad("GET", scan, null, 405, "INVALID_REQUEST", "Allowed: POST"),
        bad("PATCH", "/admin/policy/scan", "{}", 405, "INVALID_REQUEST", "Allowed: GET, PUT"));
  }

  private static Arguments bad(
      String method, String path, @Nullable String body, int status, String code, String expected) {
    return arguments(method, path, body, status, code, expected);
  }

  @ParameterizedTest
  @MethodSource("badRequests")
  @DisplayName("F4: a bad request gets the right status and a message that helps")
  void explainsBadRequests(
      String method, String path, @Nullable String body, int status, String code, String expected) {
    // The JDK client rejects badly encoded URIs.
    if (path.contains("%zz")) {
      assertThat(raw("GET " + path, "localhost", "")).contains(" 400 ", code, expected);
      return;
    }
    var response = client.call(method, path, body);
    assertError(response, status, code);
    var error = response.json();
    assertThat(error.getString("message") + error.getJsonObject("details")).contains(expected);
  }

  @Test
  void unsupportedMethodSetsAllowHeader() {
    assertThat(client.call("DELETE", "/admin/policy/heal", null).header("Allow"))
        .isEqualTo("GET, PUT");
  }

  @Test
  void listsAllInvalidFields() {
    var error =
        client
            .call("POST", "/admin/heal/request", "{\"priority\":\"Urgent\",\"max_retries\":1.5}")
            .json();
    var fields = error.getJsonObject("details").getJsonArray("fields");
    assertThat(fields.stream().map(f -> ((JsonObject) f).getString("field")))
        .containsExactly("bucket", "max_retries", "object", "priority");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          GET /aggregate?metric=a&from=x&window=2h&rolling=true&tags=x | | from tags window
          GET /aggregate?from=2999-01-01T00:00:00Z&to=x&agg=p50,x&order_by=p50 | | agg[1] metric to
          GET /admin/scan?limit=1&limit=2&status=x | | limit status
          GET /metrics/system?period=0s&format=xml | | format period
          GET /api/v1/monitoring/series?labels=x | | labels metric
          POST /compute | {'time_window':{'from':'x'},'aggregations':1} | aggregations time_window.from
          POST /metrics | {'key':'a b','value':'x','timestamp':'x'} | key timestamp value
          POST /metrics | {'metrics':[1,{'key':'a'}]} | metrics[0] metrics[1].value
          POST /admin/heal/request?x=1 | {'bucket':'LONG','priority':'x'} | bucket object priority x
          POST /admin/scan/start | {'strategy':{'type':'Full','since':'x'},'priority':1} | priority strategy.since
          POST /admin/scan/start | {'strategy':7,'priority':1} | priority strategy
          POST /api/v1/tokens | {'expires_in':'99999999d','user':1} | expires_in user
          POST /api/v1/origins | {'id':'a','capacity':'9999999PB','priority':'x'} | capacity origin_type priority
          POST /api/v1/origins/a/health | {'state':'healthy','for':'x','x':1} | for x
          PUT /admin/policy/retention | {'rules':[1,{'id':'a','expire_at':'x'}]} | rules[0] rules[1].expire_at rules[1].prefix
          """)
  void listsSchemaAndReaderErrorsTogether(String request, @Nullable String body, String expected) {
    var parts = request.split(" ", 2);
    var json = body == null ? null : body.replace('\'', '"').replace("LONG", "x".repeat(3_000));

    var error = client.call(parts[0], parts[1], json).json();

    assertThat(error.getString("code")).isEqualTo("VALIDATION_ERROR");
    assertThat(error.getJsonObject("details").getJsonArray("fields"))
        .as("%s", error)
        .map(field -> ((JsonObject) field).getString("field"))
        .containsExactly(expected.split(" ", -1));
  }

  @Test
  @DisplayName("E7: validation errors have the specified bodies")
  void validationErrorsHaveTheSpecifiedBodies() {
    assertThat(withoutEnvelope(client.get("/aggregate?metric=a&from=yesterday&window=2h").json()))
        .isEqualTo(
            new JsonObject(
                """
                {"error": true, "code": "VALIDATION_ERROR", "message": "Invalid request parameters",
                 "details": {"fields": [{"field": "from", "error": "must be a valid ISO 8601 timestamp"},
                                        {"field": "window", "error": "must be one of: 1m, 5m, 1h, 1d"}]}}
                """));
    assertThat(
            withoutEnvelope(
                client.call("POST", "/metrics", "{\"key\":\"a b\",\"value\":1}").json()))
        .isEqualTo(
            new JsonObject(
                """
                {"error": true, "code": "INVALID_REQUEST", "message": "Invalid metric key format",
                 "details": {"field": "key", "constraint": "must match pattern ^[a-zA-Z0-9_.-]+$"}}
                """));
    assertThat(
            client
                .call("PATCH", "/api/v1/pool", "{\"replication_factor\":0}")
                .json()
                .getJsonObject("details"))
        .isEqualTo(
            JsonObject.of(
                "field", "replication_factor", "constraint", "must be at least 1, not 0"));
  }

  private static JsonObject withoutEnvelope(JsonObject error) {
    error.remove("success");
    error.remove("timestamp");
    return error;
  }

  @Test
  void rejectsOversizedBody() {
    var response = tooLarge(client);
    assertThat(response.header("Connection")).isEqualTo("close");
  }

  @Test
  @DisplayName("HTTP/2 rejects an oversized body without a Connection header")
  void rejectsOversizedBodyOverHttp2() {
    try (var second = RestTestClient.http2(port)) {
      var response = tooLarge(second);
      assertThat(response.response().version()).isEqualTo(HttpClient.Version.HTTP_2);
      assertThat(response.header("Connection")).isNull();
    }
  }

  private RestTestClient.Response tooLarge(RestTestClient from) {
    var body = "{\"bucket\":\"" + "x".repeat(1 << 20) + "\"}";
    var response = from.call("POST", "/admin/heal/request", body);
    assertError(response, 413, "INVALID_REQUEST");
    assertThat(response.json().getString("message")).contains("1048576");
    return response;
  }

  @Test
  void operationWithoutBodyDoesNotBufferALargeOne() {
    assertError(client.call("GET", "/livez", " ".repeat(2_000)), 413, "INVALID_REQUEST");
    assertThat(client.call("POST", "/admin/system/stop", "{}").status()).isEqualTo(200);
  }

  @Test
  void rejectsNonJsonContentType() {
    var response =
        client.call(
            "POST",
            "/admin/heal/request",
            "{}",
            "Content-Type",
            "application/x-www-form-urlencoded");
    assertError(response, 415, "INVALID_REQUEST");
    assertThat(response.json().getString("message")).contains("Content-Type: application/json");
  }
}
