package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.OutageSimulator;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Takes two and then three of eight origins offline (T9). When they return, their stale shards
/// must not resurrect overwritten or deleted objects (T12).
@ExtendWith(NodeLogs.class)
@Tag("long")
class OutageIT {
  private static final int BYTES = 2_500_000;
  private static final String BUCKET = "steady";
  private static final String STRICT = "strict";

  @TempDir private static Path data;
  private static RunningNode node;
  private static OutageSimulator outages;

  @BeforeAll
  static void startNode() throws Exception {
    node = RunningNode.start(data);
    outages = new OutageSimulator(node);
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      store.createBucket(STRICT);
    }
    // This is also how long a returned origin must be stable before restriping uses it.
    node.rest().put("/admin/policy/heal", "{\"rebuild_after\":\"5s\"}");
    node.rest().put("/api/v1/buckets/" + STRICT, "{\"on_shortage\":\"refuse\"}");
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  private static void assertReadable(NodeS3Client store, String key) {
    assertThat(store.get(BUCKET, key))
        .as(key)
        .isEqualTo(NodeS3Client.randomBytes(key.hashCode(), BYTES));
  }

  private static void put(NodeS3Client store, String key) {
    store.put(BUCKET, key, NodeS3Client.randomBytes(key.hashCode(), BYTES));
  }

  private static String layouts(String keyPattern) throws Exception {
    return String.join(
        " ",
        new NodeDatabase(data)
            .query(
                "SELECT DISTINCT s.k || '+' || s.m FROM segment s"
                    + " JOIN version v ON v.version_id = s.owner_id"
                    + " WHERE s.live AND v.key LIKE '"
                    + keyPattern
                    + "' ORDER BY 1"));
  }

  private static S3Exception expectS3Error(Runnable request) {
    var rejection = catchThrowableOfType(S3Exception.class, request::run);
    assertThat(rejection).isNotNull();
    return rejection;
  }

  @Test
  @DisplayName("T9: outages lead to narrower stripes and no data loss")
  void restripesObjectsWrittenDuringOutage() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      put(store, "before");
      put(store, "overwritten");
      put(store, "deleted");
      node.rest().awaitFullRedundancy();
      int files = new NodeShardFiles(data).sizes().size();
      outages.takeOffline("disk-2");
      outages.takeOffline("disk-7");
      assertReadable(store, "before");
      put(store, "during-two");
      assertThat(layouts("during-two")).isEqualTo("4+2");
      assertReadable(store, "during-two");
      var newContent = NodeS3Client.randomBytes(77, BYTES);
      store.put(BUCKET, "overwritten", newContent);
      store.client().deleteObject(b -> b.bucket(BUCKET).key("deleted"));

      outages.takeOffline("disk-4");
      assertThat(expectS3Error(() -> store.get(BUCKET, "before")).statusCode()).isEqualTo(503);
      put(store, "during-three");
      assertThat(layouts("during-three")).isEqualTo("3+2");
      assertReadable(store, "during-three");
      var body = NodeS3Client.randomBytes(1, BYTES);
      assertThat(expectS3Error(() -> store.put(STRICT, "k", body)).statusCode()).isEqualTo(503);

      outages.bringOnline("disk-2");
      outages.bringOnline("disk-4");
      outages.bringOnline("disk-7");
      assertReadable(store, "before");
      assertThat(new NodeShardFiles(data).sizes()).hasSizeGreaterThanOrEqualTo(files);
      await("the full layout")
          .atMost(OutageSimulator.TIMEOUT)
          .untilAsserted(() -> assertThat(layouts("during-%")).isEqualTo("6+2"));
      assertThat(store.get(BUCKET, "overwritten")).as("T12").isEqualTo(newContent);
      assertThat(store.find(BUCKET, "deleted")).as("T12").isNull();
      for (var key : new String[] {"before", "during-two", "during-three"}) {
        assertReadable(store, key);
      }
      outages.awaitZero("SELECT count(*) FROM heal_task WHERE state = 'open'");
      assertThat(node.rest().deepScanIssues()).isEmpty();
      assertThat(outages.count("SELECT count(*) FROM location WHERE state = 'missed'")).isZero();

      put(store, "during-two");
      store.client().deleteObject(b -> b.bucket(BUCKET).key("during-three"));
      assertThat(store.find(BUCKET, "during-three")).isNull();
      assertReadable(store, "during-two");
    }
  }
}
