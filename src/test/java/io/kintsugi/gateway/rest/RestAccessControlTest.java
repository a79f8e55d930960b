package io.kintsugi.gateway.rest;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.ProvenanceContract;
import io.kintsugi.contract.access.ProvenanceContract.Provenance;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests tokens, rate limits and auditing in development mode, with a stubbed access verticle (E7).
class RestAccessControlTest extends RestFixture {
  private static final int LIMIT = 8;

  private final Map<String, Principal> tokens = new ConcurrentHashMap<>();
  private final List<AuditEntry> audit = new CopyOnWriteArrayList<>();
  private volatile boolean databaseDown;

  @BeforeAll
  @Override
  public void deploy() {
    var bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    bus.handle(
        AccessContract.FIND_TOKEN,
        request -> {
          var principal = tokens.get(request.sha256());
          return principal == null || databaseDown
              ? failure(databaseDown ? FailureCode.UNAVAILABLE : FailureCode.AUTH_ERROR)
              : Future.succeededFuture(principal);
        });
    bus.handle(
        AccessContract.RECORD_AUDIT_ENTRY,
        entry -> {
          audit.add(entry);
          return databaseDown
              ? failure(FailureCode.UNAVAILABLE)
              : Future.succeededFuture(new EmptyResponse());
        });
    var config = new JsonObject().put("rateLimits", JsonObject.of("admin", LIMIT));
    vertx
        .deployVerticle(() -> TestVerticles.rest(config), new DeploymentOptions().setInstances(2))
        .await();
    port = announcedPort();
    client = new RestTestClient(port);
  }

  private static <T> Future<T> failure(FailureCode code) {
    return Future.failedFuture(KintsugiException.of(code, "stubbed failure"));
  }

  @BeforeEach
  void resetAccessStub() {
    databaseDown = false;
    audit.clear();
  }

  private String[] header(String token, Permission... permissions) {
    tokens.put(
        Digests.sha256Hex(token),
        new Principal("ann", "id-of-" + token, List.of(permissions), Map.of(), null));
    return new String[] {"Authorization", "bearer " + token};
  }

  @Test
  void presentedTokenOverridesLoopbackTrust() {
    var reader = header("reader", Permission.MONITORING_READ);
    assertThat(client.call("POST", "/admin/system/stop", null).status()).isEqualTo(200);
    assertThat(client.call("POST", "/admin/system/stop", null, reader).status()).isEqualTo(403);
    assertThat(client.call("GET", "/admin/scan", null, reader).status()).isEqualTo(200);
    for (var value : List.of("Bearer unknown", "Bearer", "Basic cmVhZGVy")) {
      var response = client.call("GET", "/admin/scan", null, "Authorization", value);
      assertThat(response.status()).as(value).isEqualTo(401);
      assertThat(response.header("WWW-Authenticate")).isEqualTo("Bearer");
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          always    | POST   | /api/v1/buckets/b-1/purge                        | {"confirm_purge":true}
          always    | POST   | /api/v1/replication/kept/discard                 | {"bucket":"b-1"}
          always    | POST   | /admin/catalog/rebuild                           | {"from_empty":true}
          always    | POST   | /api/v1/cluster/found                            | {"force":true}
          retaining | POST   | /api/v1/origins                                  | {"id":"d","origin_type":"local","path":"/d"}
          retaining | PATCH  | /api/v1/origins/d                                | {"path":"/e"}
          retaining | POST   | /api/v1/origins/d/drain                          | {}
          retaining | POST   | /api/v1/origins/d/mark-lost                      |
          retaining | POST   | /api/v1/origins/d/replace?accept_risk=data-loss  |
          retaining | DELETE | /api/v1/origins/d?force=true                     |
          retaining | DELETE | /api/v1/nodes/n                                  |
          retaining | POST   | /api/v1/replication/promote                      | {}
          retaining | POST   | /api/v1/replication/demote                       |
          retaining | POST   | /api/v1/replication/stop                         |
          retaining | POST   | /admin/policy/retention/clock/confirm            |
          retaining | POST   | /admin/restore                                   | {}
          always    | POST   | /admin/restore?accept_risk=wider-access          | {}
          retaining | POST   | /api/v1/gc/run                                   | {"release_orphans":true}
          retaining | PUT    | /api/v1/buckets/b-1                              | {"layout":{"k":1,"m":0},"confirm_lower_protection":true}
          retaining | PUT    | /api/v1/buckets/b-1                              | {"layout":"auto","confirm_lower_protection":true}
          retaining | PUT    | /api/v1/buckets/b-1?accept_risk=lower-protection | {"layout":{"k":1,"m":0}}
          never     | PUT    | /api/v1/buckets/b-1                              | {"layout":{"k":2,"m":2}}
          never     | POST   | /api/v1/gc/run                                   | {}
          never     | POST   | /admin/catalog/rebuild                           | {}
          never     | POST   | /api/v1/origins/d/replace                        |
          """)
  void secretOfAnS3KeyEndsNoRetention(String refused, String method, String path, String body) {
    var caller = header("root" + Digests.sha256Hex(path + body), Permission.ADMIN);
    stubs.respondWith(ProvenanceContract.GET_PROVENANCE, new Provenance(false, "n", "the command"));
    var response = client.call(method, path, body, caller);
    assertThat(response.status() == 403).isEqualTo(!refused.equals("never"));
    if (response.status() == 403) {
      assertThat(response.json().getString("message")).contains("'the command'");
      assertThat(audit).last().extracting(AuditEntry::outcome).isEqualTo("FORBIDDEN");
    }

    stubs.respondWith(CatalogContract.LIST_BUCKETS, new BucketList(List.of(), Map.of()));
    assertThat(client.call(method, path, body, caller).status() == 403)
        .isEqualTo(refused.equals("always"));

    stubs.reset();
    assertThat(client.call(method, path, body, caller).status()).isNotEqualTo(403);
  }

  @Test
  void clientOfAProxyOnLoopbackIsNotTheAdministrator() {
    for (var header : List.of("X-Forwarded-For", "Forwarded", "X-Real-IP")) {
      var response = client.call("GET", "/admin/scan", null, header, "127.0.0.1");
      assertThat(response.status()).as(header).isEqualTo(401);
    }
  }

  @Test
  void onlyTheHolderOfAnExpiredTokenLearnsItsExpiry() {
    var expires = Instant.parse("2024-01-20T00:00:00.123Z");
    tokens.put(
        Digests.sha256Hex("expired"),
        new Principal("ann", "id-of-expired", List.of(Permission.ADMIN), Map.of(), expires));

    var expired = client.call("GET", "/admin/scan", null, "Authorization", "Bearer expired").json();
    assertThat(expired.getString("message")).isEqualTo("Invalid or expired authentication token");
    assertThat(expired.getJsonObject("details"))
        .isEqualTo(JsonObject.of("token_status", "expired", "expires_at", "2024-01-20T00:00:00Z"));

    for (var guess : List.of("expire", "id-of-expired", Digests.sha256Hex("expired"))) {
      var error =
          client.call("GET", "/admin/scan", null, "Authorization", "Bearer " + guess).json();
      assertThat(error.getString("message")).isEqualTo(expired.getString("message"));
      assertThat(error.getJsonObject("details"))
          .isEqualTo(JsonObject.of("token_status", "invalid"));
    }
  }

  @Test
  void rateLimitIsPerTokenAndSharedByAllInstances() {
    var busy = header("busy", Permission.ADMIN);
    for (int i = 0; i < LIMIT; i++) {
      try (var connection = new RestTestClient(port)) {
        assertThat(connection.call("GET", "/admin/scan", null, busy).status()).isEqualTo(200);
      }
    }

    var response = client.call("POST", "/admin/system/stop", null, busy);
    assertThat(response.status()).isEqualTo(429);
    assertThat(Integer.parseInt(requireNonNull(response.header("Retry-After")))).isBetween(1, 60);
    assertThat(response.json().getString("code")).isEqualTo("RATE_LIMIT_EXCEEDED");
    var details = response.json().getJsonObject("details");
    assertThat(details.getValue("limit")).isEqualTo(LIMIT);
    assertThat(Instant.parse(details.getString("reset_at"))).isInTheFuture();
    assertThat(audit).isEmpty();

    assertThat(client.call("GET", "/livez", null, busy).status()).isEqualTo(200);
    assertThat(client.call("GET", "/admin/scan", null, header("idle", Permission.ADMIN)).status())
        .isEqualTo(200);
  }

  @Test
  void bodyAndConnectionSurviveTheTokenLookup() {
    for (var connection : List.of(new RestTestClient(port), RestTestClient.http2(port))) {
      try (connection) {
        var scan = requireNonNull(BODIES.get("POST /admin/scan/start"));
        var prefix = "fresh-" + tokens.size();
        var denied = connection.call("POST", "/admin/scan/start", scan, header(prefix + "a"));
        var started =
            connection.call(
                "POST", "/admin/scan/start", scan, header(prefix + "b", Permission.ADMIN));
        var listed =
            connection.call("GET", "/admin/scan", null, header(prefix + "c", Permission.ADMIN));
        assertThat(List.of(denied.status(), started.status(), listed.status()))
            .containsExactly(403, 200, 200);
        assertThat(connection.get("/livez").status()).isEqualTo(200);
      }
    }
  }

  @Test
  void changeIsRecordedBeforeItRunsAndAgainWithItsOutcome() {
    var admin = header("auditor", Permission.ADMIN);
    client.call("GET", "/admin/scan", null, admin);
    client.call("POST", "/api/v1/origins", BODIES.get("POST /api/v1/origins"), admin);

    assertThat(audit).extracting(AuditEntry::outcome).containsExactly(null, "OK");
    assertThat(audit).extracting(AuditEntry::id).containsOnly(audit.getFirst().id());
    assertThat(audit.getLast().action()).isEqualTo("createOrigin");
    assertThat(audit.getLast().credentialId()).isEqualTo("id-of-auditor");
    assertThat(audit.getLast().target()).startsWith("/api/v1/origins id=");
  }

  /// gRPC calls the same operations under the same rules.
  @Test
  void everyOperationIsAuditedUnlessItReadsOrOnlyConcernsData() {
    var data =
        "(write|delete)(Object|TreeFile)s?|(create|complete|abort)(Tree)?Upload"
            + "|write(Tree)?UploadPart|(post|put|delete)Block|restoreObjectVersion|putObjectTags"
            + "|insertMetric(Batch)?|insertValue|receiveRemoteWrite";
    var withoutEffect = "computeOnWorker|planPool|startOidcLogin|signIn|signOut";
    var auditedByHandler =
        "signInWithPassword|changePassword|finishOidcLogin|getKeyWithLdap|shareObject|shareTreeFile"
            + "|(start|cancel)Move";
    for (var operation : ApiContract.load(vertx).await().operations()) {
      boolean audited =
          switch (RestAccessRule.of(operation)) {
            case RestAccessRule.PermissionRequired rule -> rule.audited();
            case RestAccessRule.Authenticated rule -> rule.audited();
            default -> RestAccessControl.OBJECT_LOCK_OPERATIONS.contains(operation.id());
          };
      boolean exempt =
          operation.method().equals("GET")
              || operation.id().matches(String.join("|", data, withoutEffect, auditedByHandler));
      assertThat(audited).as(operation.id()).isNotEqualTo(exempt);
    }
  }

  @Test
  void databaseOutageRejectsStoredTokensButNotProbesOrChanges() {
    databaseDown = true;
    var stored = header("unverifiable", Permission.ADMIN);

    assertThat(client.call("GET", "/admin/scan", null, stored).status()).isEqualTo(503);
    assertThat(client.call("GET", "/livez", null, stored).status()).isEqualTo(200);
    assertThat(client.call("POST", "/admin/system/stop", null).status()).isEqualTo(200);
  }

  @Test
  void secretInPlaceOfAnAccessKeyIsNotRecorded() {
    var caller = header("careless");
    var generated = "/api/v1/keys/KS" + "A".repeat(18);
    client.call("DELETE", "/api/v1/keys/my-secret", null, caller);
    client.call("DELETE", generated, null, caller);
    assertThat(audit).extracting(AuditEntry::target).containsExactly("/api/v1/keys/***", generated);
  }

  @Test
  void deletionIsRecordedOnlyWithABypass() {
    var path = "/api/v1/buckets/photos/content?key=a%20b";
    client.call("DELETE", path, null);
    client.call("DELETE", path + "&bypass_governance=true", null);
    await()
        .untilAsserted(() ->
            assertThat(audit)
                .extracting(AuditEntry::target)
                .containsExactly("/photos/a%20b bypass_governance=true"));
  }
}
