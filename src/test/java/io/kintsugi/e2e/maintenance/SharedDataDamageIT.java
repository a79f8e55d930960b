package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.assertj.core.api.ListAssert;
import org.assertj.core.api.SoftAssertions;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Damages the shards and the reference count of an object that has been renamed.
@ExtendWith(NodeLogs.class)
@Tag("long")
class SharedDataDamageIT {
  private static final String BUCKET = "photos";

  private final ExpectedObjects objects = new ExpectedObjects(BUCKET);

  @Test
  void damageIsReportedForTheLiveKeysAndAWrongCountLosesNothing(@TempDir Path data)
      throws Exception {
    try (var node = RunningNode.start(data);
        var store = new NodeS3Client(node.s3Url())) {
      node.rest().put("/admin/policy/heal", "{\"auto_heal_enabled\":false}");
      store.createBucket(BUCKET);
      objects.put(store, "original", new Content(1, List.of(300_000)));
      objects.copy(store, "original", "new/b");
      objects.delete(store, "original");

      assertDamageIsFoundAndHealedUnderTheNewName(node);
      objects.copy(store, "new/b", "other/c");
      assertLowCountCausesARebuildInsteadOfACollection(node, store);
      assertBothNamesAreLost(node);
      assertLostDataReplacesNothing(node, store);
    }
  }

  private static void assertDamageIsFoundAndHealedUnderTheNewName(RunningNode node)
      throws Exception {
    var rest = node.rest();
    deleteShards(node, 1);
    assertThatNames(rest.awaitScan(rest.startScan("Quick"))).containsExactly("new/b");
    assertThatNames(scanPrefix(node, "new/")).containsExactly("new/b");
    assertThat(rest.get("/admin/heal").toString()).contains("new/b").doesNotContain("original");
    var request = rest.post("/admin/heal/request", "{\"bucket\":\"photos\",\"object\":\"new/b\"}");
    var heal = rest.awaitHeal(request.path("heal_request_id").asText());
    assertThat(heal.at("/result/shards_repaired").asInt()).as("%s", heal).isOne();
    for (var report : List.of(heal, rest.get("/api/v1/buckets/photos/shards?key=new/b"))) {
      assertThat(report.toString()).doesNotContain("original");
    }
  }

  private void assertLowCountCausesARebuildInsteadOfACollection(
      RunningNode node, NodeS3Client store) throws Exception {
    var database = new NodeDatabase(node.data());
    database.execute(
        """
        WITH released AS (
          UPDATE version SET live_references = 0 WHERE key = 'original' RETURNING version_id)
        UPDATE segment SET live = false, deleted_at = now() - interval '1 day'
         WHERE owner_id IN (TABLE released)
        """);
    node.rest().post("/api/v1/gc/run", "{}");

    eventually(() ->
        assertThat(node.rest().get("/admin/catalog").at("/rebuild/phase").asText())
            .isEqualTo("done"));
    eventually(() -> assertThat(objects.findMismatches(store)).isEmpty());
    assertThat(node.outputLines())
        .anyMatch(line -> line.contains("garbage collection has stopped"));
    assertThat(database.query("SELECT write_id FROM segment WHERE NOT live")).isEmpty();
  }

  private static void assertBothNamesAreLost(RunningNode node) throws Exception {
    var rest = node.rest();
    deleteShards(node, 3);
    var scan = rest.awaitScan(rest.startScan("Quick"));
    assertThatNames(scan).containsExactly("new/b", "other/c");
    assertThat(scan.path("issues").findValuesAsText("issue_type")).containsOnly("Unrecoverable");
    assertThat(scan.at("/progress/objects_scanned").asInt()).isEqualTo(2);
    assertThat(scan.at("/progress/issues_detected").asInt()).isEqualTo(2);
    assertThatNames(scanPrefix(node, "other/")).containsExactly("other/c");
    var task = rest.get("/admin/heal").at("/automatic/0");
    assertThat(task.path("object").asText()).isEqualTo("new/b");
    assertThat(task.path("other_objects")).map(JsonNode::asText).containsExactly("other/c");
    eventually(() ->
        assertThat(rest.get("/status/health").path("safety").toString()).contains("2 objects"));
  }

  private void assertLostDataReplacesNothing(RunningNode node, NodeS3Client store)
      throws Exception {
    var rest = node.rest();
    var path = "/api/v1/buckets/" + BUCKET;
    var request = rest.post("/admin/heal/request", "{\"bucket\":\"photos\",\"object\":\"new/b\"}");
    assertThat(rest.awaitHeal(request.path("heal_request_id").asText()).path("status").asText())
        .isEqualTo("Unrecoverable");
    rest.put(path, "{\"soft_delete\":\"1d\"}");
    var before = Instant.now();
    var good = NodeS3Client.randomBytes(2, 1_000);
    store.put(BUCKET, "other/c", good);

    var s3 = store.client();
    var upload = s3.createMultipartUpload(b -> b.bucket(BUCKET).key("other/c")).uploadId();
    var softly = new SoftAssertions();
    softly
        .assertThatThrownBy(() ->
            s3.uploadPartCopy(b ->
                b.sourceBucket(BUCKET)
                    .sourceKey("new/b")
                    .destinationBucket(BUCKET)
                    .destinationKey("other/c")
                    .uploadId(upload)
                    .partNumber(1)))
        .hasMessageContaining("too few intact shards");
    softly
        .assertThatThrownBy(() ->
            s3.copyObject(b ->
                b.sourceBucket(BUCKET)
                    .sourceKey("new/b")
                    .destinationBucket(BUCKET)
                    .destinationKey("other/c")))
        .hasMessageContaining("too few intact shards");
    softly.assertAll();
    rest.post(path + "/restores", "{\"to\":\"%s\"}".formatted(before));
    eventually(() ->
        assertThat(rest.get(path + "/restores").toString())
            .contains("incomplete", "\"unreadable\":1", "\"unreadable_keys\":[\"other/c\"]"));
    var move =
        rest.post(
            path + "/moves", "{\"source\":\"new/b\",\"target\":\"other/c\",\"overwrite\":true}");
    eventually(() ->
        assertThat(rest.get(path + "/moves/" + move.path("id").asText()).toString())
            .contains("\"unreadable\":1"));

    assertThat(store.get(BUCKET, "other/c")).isEqualTo(good);
  }

  /// The footers keep the first name.
  private static void deleteShards(RunningNode node, int count) throws Exception {
    for (var shard : new NodeShardFiles(node.data()).shards(BUCKET, "original").subList(0, count)) {
      Files.delete(shard);
    }
  }

  private static JsonNode scanPrefix(RunningNode node, String prefix) throws Exception {
    var request =
        """
        {"strategy": {"type": "Targeted", "mode": "Quick", "targets": [{"bucket": "%s", "prefix": "%s"}]}}
        """
            .formatted(BUCKET, prefix);
    return node.rest()
        .awaitScan(node.rest().post("/admin/scan/start", request).path("scan_id").asText());
  }

  private static ListAssert<String> assertThatNames(JsonNode scan) {
    return assertThat(scan.path("issues").findValuesAsText("object"));
  }

  private static void eventually(ThrowingRunnable assertion) {
    await().atMost(Duration.ofMinutes(1)).ignoreExceptions().untilAsserted(assertion);
  }
}
