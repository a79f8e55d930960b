package io.kintsugi.e2e.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.LifecycleRule;

/// Tests retention through the CLI, the REST API and S3 lifecycle configurations (A8, A13).
@ExtendWith(NodeLogs.class)
class RetentionIT {
  private static final String POLICY = "/admin/policy/retention";
  private static final byte[] BODY = new byte[100];

  @TempDir private static Path data;
  private static RunningNode node;
  private static NodeS3Client store;
  private static OpenApiValidator openApi;

  @BeforeAll
  static void startNode() throws Exception {
    node = RunningNode.start(data);
    store = new NodeS3Client(node.s3Url());
    openApi = new OpenApiValidator(new JsonObject(node.rest().text("/openapi.json")));
  }

  @AfterAll
  static void stopNode() {
    store.close();
    node.close();
  }

  private static CliResult cli(String command) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result;
  }

  private static List<String> sql(String statement) throws Exception {
    return new NodeDatabase(data).query(statement);
  }

  private static void assertConforms(String path, String template) throws Exception {
    openApi.assertConforms("GET", template, 200, new JsonObject(node.rest().text(path)));
  }

  private static JsonNode sweep() throws Exception {
    cli("expiry run");
    var report =
        await()
            .atMost(Duration.ofSeconds(60))
            .until(
                () -> node.rest().get(POLICY + "/sweep"),
                sweep -> !sweep.path("state").asText().equals("running"));
    assertThat(report.path("state").asText()).as("%s", report).isEqualTo("completed");
    assertConforms(POLICY + "/sweep", POLICY + "/sweep");
    return report.path("expired");
  }

  @Test
  void dateThatHasJumpedEndsNoLockAndExpiresNothingUntilItIsConfirmed() throws Exception {
    var s3 = store.client();
    s3.createBucket(b -> b.bucket("records").objectLockEnabledForBucket(true));
    store.put("records", "ledger", BODY);
    store.put("records", "log", BODY);
    var version = s3.headObject(b -> b.bucket("records").key("ledger")).versionId();
    cli("expiry add old --bucket records --prefix log --set expire_after=30d");
    // The version was locked for five days, and then the date jumped by 45 days.
    sql(
        """
        WITH clock AS (
          UPDATE trusted_clock SET shown = shown - interval '45 days', trusted = trusted - interval '45 days'
        ), aged AS (UPDATE object SET created = created - interval '45 days' WHERE key = 'log')
        UPDATE version SET attributes = attributes || jsonb_build_object(
                 'lock:retention-mode', 'COMPLIANCE',
                 'lock:retention-until', to_char(current_date - 40, 'YYYY-MM-DD') || 'T00:00:00Z')
         WHERE key = 'ledger' RETURNING key
        """);
    Runnable delete =
        () -> s3.deleteObject(b -> b.bucket("records").key("ledger").versionId(version));

    assertThatThrownBy(delete::run).hasMessageContaining("403");
    assertThatThrownBy(
            () -> s3.putObjectRetention(b -> b.bucket("records").key("ledger").retention(_ -> {})))
        .hasMessageContaining("403");
    sweep();
    assertThat(store.find("records", "log")).isNotNull();
    assertThat(cli("expiry clock").out()).contains("45d", "confirm-date");
    await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> cli("status").out().contains("The date is not confirmed"));
    assertConforms(POLICY + "/clock", POLICY + "/clock");
    var refusal = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), "expiry", "confirm-date");
    assertThat(refusal.err()).contains("Locks that end: 1.", "expire: 1.", "date-jump");

    assertThat(cli("expiry confirm-date --accept-risk date-jump").out()).contains("is trusted");
    delete.run();
    sweep();
    assertThat(store.find("records", "log")).isNull();
    cli("expiry remove old --bucket records");
  }

  @Test
  @Tag("smoke")
  void globalRuleExpiresWhatDryRunShowedUnlessBucketHasOwnRules() throws Exception {
    for (var bucket : List.of("plain", "exempt")) {
      store.createBucket(bucket);
      store.put(bucket, "tmp/old", BODY);
      store.put(bucket, "kept", BODY);
    }
    sql("UPDATE object SET created = created - interval '3 days' RETURNING key");
    store.put("plain", "tmp/new", BODY);
    cli("expiry add keep --bucket exempt --prefix= --set enabled=false");
    var add = "expiry add tmp --prefix tmp/ --set expire_after=2d";

    assertThat(cli(add + " --dry-run").out())
        .contains("completed", "tmp/old")
        .doesNotContain("exempt", "tmp/new");
    assertThat(sweep().has("objects")).isFalse();

    cli(add);
    assertConforms(POLICY, POLICY);
    node.rest().put(POLICY, node.rest().get(POLICY).toString());
    assertThat(sweep().at("/objects/bytes").asInt()).isEqualTo(BODY.length);
    assertThat(store.find("plain", "tmp/old")).isNull();
    assertThat(store.find("plain", "tmp/new")).isNotNull();
    assertThat(store.find("plain", "kept")).isNotNull();
    assertThat(store.find("exempt", "tmp/old")).isNotNull();
    assertThat(cli("expiry remove tmp").out()).contains("No global rules");
  }

  @Test
  void replacedRuleKeepsItsFilterUnlessThatIsCleared() throws Exception {
    store.createBucket("filtered");
    var add = "expiry add tmp --bucket filtered --prefix= --set expire_after=";
    var policy = POLICY + "/buckets/filtered";
    cli(add + "9d --set filter.tags={\"tmp\":\"true\"} --set filter.larger_than=5");

    cli(add + "2d --set filter.larger_than=null --set filter.smaller_than=9");
    cli(add + "1d");

    assertThat(node.rest().get(policy).at("/rules/0/filter"))
        .hasToString("{\"tags\":{\"tmp\":\"true\"},\"smaller_than\":9}");
    cli(add + "1d --set filter=null");
    assertThat(node.rest().get(policy).at("/rules/0").has("filter")).isFalse();
  }

  @Test
  void noRuleExpiresInternalBuckets() throws Exception {
    store.createBucket("internal");
    store.put("internal", "block", BODY);
    sql(
        "UPDATE object SET created = created - interval '3 days' WHERE key = 'block' RETURNING key");
    sql("UPDATE bucket SET name = '.blocks' WHERE name = 'internal' RETURNING name");
    var add = "expiry add blocks --prefix block --set expire_after=2d";

    assertThat(cli(add + " --dry-run").out()).doesNotContain(".blocks");
    cli(add);
    sweep();
    cli("expiry remove blocks");

    assertThat(sql("SELECT key FROM object WHERE key = 'block'")).hasSize(1);
    node.rest().expectError("PUT", POLICY + "/buckets/.blocks", "{}", 404);
    sql("UPDATE bucket SET name = 'internal' WHERE name = '.blocks' RETURNING name");
  }

  @Test
  void lifecycleConfigurationAbortsOldUploads() throws Exception {
    var s3 = store.client();
    store.createBucket("uploads");
    s3.createMultipartUpload(b -> b.bucket("uploads").key("old"));
    sql("UPDATE upload SET created = created - interval '3 days' RETURNING key");
    s3.createMultipartUpload(b -> b.bucket("uploads").key("new"));
    var rule =
        LifecycleRule.builder()
            .id("abort")
            .status("Enabled")
            .filter(f -> f.prefix(""))
            .abortIncompleteMultipartUpload(a -> a.daysAfterInitiation(2))
            .build();

    s3.putBucketLifecycleConfiguration(
        b -> b.bucket("uploads").lifecycleConfiguration(c -> c.rules(rule)));

    assertThat(s3.getBucketLifecycleConfiguration(b -> b.bucket("uploads")).rules())
        .containsExactly(rule);
    assertConforms(POLICY + "/buckets/uploads", POLICY + "/buckets/{name}");
    assertThat(sweep().at("/uploads/count").asInt()).isOne();
    assertThat(s3.listMultipartUploads(b -> b.bucket("uploads")).uploads())
        .extracting(upload -> upload.key())
        .containsExactly("new");

    var tagged = rule.toBuilder().filter(f -> f.tag(t -> t.key("a").value("b"))).build();
    assertThatThrownBy(() ->
            s3.putBucketLifecycleConfiguration(
                b -> b.bucket("uploads").lifecycleConfiguration(c -> c.rules(tagged))))
        .hasMessageContaining("cannot select delete markers or uploads");
    s3.deleteBucketLifecycle(b -> b.bucket("uploads"));
    assertThatThrownBy(() -> s3.getBucketLifecycleConfiguration(b -> b.bucket("uploads")))
        .hasMessageContaining("lifecycle configuration does not exist");
  }

  @Test
  void abandonedUploadsAreMeasuredAndAbortedOnRequest() throws Exception {
    var s3 = store.client();
    store.createBucket("left");
    cli("expiry add own --bucket left --prefix= --set enabled=false");
    for (var key : List.of("slow", "stopped")) {
      var id = s3.createMultipartUpload(b -> b.bucket("left").key(key)).uploadId();
      s3.uploadPart(
          b -> b.bucket("left").key(key).uploadId(id).partNumber(1), RequestBody.fromBytes(BODY));
    }
    for (int i = 0; i < 60; i++) {
      s3.createMultipartUpload(b -> b.bucket("left").key("started"));
    }
    sql("UPDATE upload SET created = now() - interval '8 days' WHERE key LIKE 's%' RETURNING key");
    sql(
        "UPDATE part p SET created = u.created FROM upload u"
            + " WHERE u.upload_id = p.upload_id AND key = 'stopped' RETURNING key");

    sweep();
    awaitAbandonedBytes(BODY.length);
    assertThat(cli("expiry abort-uploads --dry-run").out()).contains("stopped", "100 B");
    assertConforms(POLICY + "/abandoned-uploads", POLICY + "/abandoned-uploads");
    assertThat(s3.listMultipartUploads(b -> b.bucket("left")).uploads()).hasSize(62);

    cli("expiry abort-uploads");
    awaitAbandonedBytes(0);
    assertThat(s3.listMultipartUploads(b -> b.bucket("left")).uploads())
        .extracting(upload -> upload.key())
        .containsExactly("slow");
  }

  private static void awaitAbandonedBytes(int bytes) {
    await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() ->
            assertThat(node.rest().text("/metrics"))
                .containsPattern("abandoned_upload_bytes\\S* " + bytes + "\\b"));
  }

  @Test
  void historyExpiresAfterConfiguredPeriods() throws Exception {
    var old = "now() - interval '10 days'";
    sql(
        "INSERT INTO access.audit_entry VALUES (DEFAULT, 'old', %s, '', '', '', '', '', '', '') RETURNING id"
            .formatted(old));
    sql(
        ("INSERT INTO alert.alert (id, state, severity, source, title, message, action, labels, no_data, created_at, resolved_at)"
                + " VALUES (gen_random_uuid(), 'resolved', 'info', 'system', '', '', '', '{}', false, %s, %s) RETURNING id")
            .formatted(old, old));
    sql(
        ("INSERT INTO heal_request (bucket, key, priority, mode, max_retries, status, ended)"
                + " VALUES ('b', 'old', 1, 'x', 1, 'Completed', %s) RETURNING key")
            .formatted(old));
    assertThat(sweep().findValuesAsText("count")).containsOnly("0");
    var set = "expiry set audit=5d alerts=5d finished_tasks=5d";

    assertThat(cli(set + " --dry-run --json").json().findPath("expired").findValuesAsText("count"))
        .containsExactly("1", "1", "1");

    assertThat(cli(set + " metrics=30d").out()).contains("metrics for 30d");
    assertThat(sweep().findValuesAsText("count")).containsExactly("0", "1", "1");
    cli("gc run");
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> sql("SELECT key FROM heal_request").isEmpty());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          {'alerts':'0s'}                                           | 400 | alerts
          {'metrics':'0s'}                                          | 400 | metrics
          {'finished_tasks':'-1d'}                                  | 400 | finished_tasks
          {'rules':[{'id':'a','prefix':'','expire_after':'0d'}]}    | 400 | rules[0].expire_after
          {'rules':[{'id':'a','expire_after':'1d'}]}                | 400 | prefix
          {'rules':[{'id':'a','prefix':''}]}                        | 400 | rules[0]
          {'version':999,'alerts':'1d'}                             | 412 | version
          """)
  void invalidChangeNamesFieldAndChangesNothing(String body, int status, String field)
      throws Exception {
    var before = node.rest().get(POLICY);
    assertThat(node.rest().expectError("PUT", POLICY, body.replace("'", "\""), status))
        .contains(field);
    assertThat(node.rest().get(POLICY)).isEqualTo(before);
  }

  @Test
  @Tag("long")
  void rebuildRestoresRulesOfExistingBucketsOnly() throws Exception {
    for (var bucket : List.of("restored", "recreated")) {
      store.createBucket(bucket);
      cli("expiry add yearly --prefix= --set expire_after=365d --bucket " + bucket);
    }
    store.client().deleteBucket(b -> b.bucket("recreated"));
    store.createBucket("recreated");
    store.put("restored", "k", BODY);
    node.killJvmAndPostgres();
    Files.move(data.resolve("postgres"), data.resolve("lost-postgres"));
    node.restart();
    store.close();
    store = new NodeS3Client(node.s3Url());

    cli("rebuild-catalog");

    assertThat(cli("expiry show --bucket restored").out()).contains("yearly", "365d");
    assertThat(cli("expiry show --bucket recreated").out()).contains("No rules");
  }
}
