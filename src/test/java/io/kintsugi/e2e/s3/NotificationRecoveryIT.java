package io.kintsugi.e2e.s3;

import static io.kintsugi.e2e.support.BucketEvents.ROOT;
import static io.kintsugi.e2e.support.BucketEvents.TARGETS;
import static io.kintsugi.e2e.support.BucketEvents.TIMEOUT;
import static io.kintsugi.e2e.support.BucketEvents.accepted;
import static io.kintsugi.e2e.support.BucketEvents.awaitAccepted;
import static io.kintsugi.e2e.support.BucketEvents.subscribe;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.BucketEvents.Listener;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that bucket events and their settings survive kills, failovers and a lost database.
@ExtendWith(NodeLogs.class)
@Tag("long")
class NotificationRecoveryIT {
  private static final byte[] BODY = new byte[10];

  @TempDir private Path data;
  private final WebhookReceiver webhook = new WebhookReceiver();

  @AfterEach
  void stopWebhook() {
    webhook.close();
  }

  private void createBucket(RunningNode node) throws Exception {
    node.rest().put("/api/v1/buckets/bucket", "{}");
    subscribe(node, "bucket", webhook, "s3:ObjectCreated:*", "s3:ObjectRemoved:*");
  }

  private static void put(RunningNode node, String key) {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.put("bucket", key, BODY);
    }
  }

  private static void crashDuringDelete(RunningNode node, String point) throws Exception {
    assertThat(node.restartWithCrashPoint(point + ":1:serving")).isTrue();
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThatThrownBy(() -> store.client().deleteObject(b -> b.bucket("bucket").key("k")));
    }
    assertThat(node.awaitExit(TIMEOUT)).isTrue();
  }

  @Test
  void killBetweenCommitAndDeliveryLosesNothingAndKillBeforeCommitSendsNothing() throws Exception {
    try (var node = RunningNode.start(data)) {
      webhook.status = 503;
      createBucket(node);
      put(node, "k");
      await().atMost(TIMEOUT).until(() -> !webhook.requests.isEmpty());
      node.killJvm();
      crashDuringDelete(node, "delete.committing");
      crashDuringDelete(node, "delete.committed");

      webhook.status = 200;
      node.restart();
      awaitAccepted(webhook, "ObjectCreated:Put k", "ObjectRemoved:Delete k");
      put(node, "k");
      awaitAccepted(
          webhook, "ObjectCreated:Put k", "ObjectRemoved:Delete k", "ObjectCreated:Put k");
      assertThat(webhook.requests)
          .map(request -> request.headers().getFirst("Idempotency-Key"))
          .hasSizeGreaterThan(3)
          .satisfies(keys -> assertThat(Set.copyOf(keys)).hasSize(3));
    }
  }

  @Test
  void targetsAndRulesComeBackWithRecoverWhichReportsTheLostBacklog() throws Exception {
    try (var node = RunningNode.start(data)) {
      createBucket(node);
      put(node, "before");
      awaitAccepted(webhook, "ObjectCreated:Put before");
      try (var listener = new Listener(node, "bucket", ROOT)) {
        assertThat(listener.status()).isEqualTo(200);
        node.terminate();
      }
      TestPostgres.remove(data.resolve("postgres"));
      var flags = new ArrayList<String>();
      try (var disks = Files.list(data.resolve("origins"))) {
        disks.forEach(disk -> flags.add(disk.toString()));
      }
      var recovered = RunningNode.recover(data, flags);
      assertThat(recovered.exitCode()).as("%s", recovered.lines()).isZero();

      node.restart();
      put(node, "after");
      awaitAccepted(webhook, "ObjectCreated:Put before", "ObjectCreated:Put after");
      assertThat(webhook.requests.getLast().headers().getFirst("Authorization"))
          .isEqualTo("Bearer s3cret");
      assertThat(node.rest().get(TARGETS + "/bucket").path("last_drop_reason").asText())
          .contains("rebuilt");
    }
  }

  @Test
  void anotherNodeTakesOverTheBacklogAndListenersHearOfOtherNodes() throws Exception {
    try (var cluster = new RunningCluster(data)) {
      cluster.start(2, "n1", "n2", "n3");
      cluster.awaitOriginsUp(6);
      var holder = cluster.leaseHolder("alert");
      var others = cluster.nodesExcept(holder);
      webhook.status = 503;
      createBucket(others.getFirst());
      try (var listener = new Listener(others.getLast(), "bucket", ROOT)) {
        put(others.getFirst(), "queued");
        assertThat(listener.next()).isEqualTo("ObjectCreated:Put queued");
      }
      await().atMost(TIMEOUT).until(() -> !webhook.requests.isEmpty());

      put(cluster.node(holder), "last");
      cluster.node(holder).killJvm();
      webhook.status = 200;
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(accepted(webhook))
                  .containsOnly("ObjectCreated:Put queued", "ObjectCreated:Put last"));
    }
  }
}
