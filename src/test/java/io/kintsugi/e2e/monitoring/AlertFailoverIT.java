package io.kintsugi.e2e.monitoring;

import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import io.kintsugi.storage.driver.FaultyTcpProxy;
import io.kintsugi.storage.driver.FaultyTcpProxy.FaultMode;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Breaks real nodes and their database, and expects one notification per incident (D2, D7).
@Tag("long")
@ExtendWith(NodeLogs.class)
class AlertFailoverIT {
  private static final String BASE = "/api/v1/monitoring";

  @TempDir private Path root;

  private final Vertx vertx = Vertx.vertx();
  private final WebhookReceiver webhook = new WebhookReceiver();

  @AfterEach
  void close() {
    webhook.close();
    vertx.close().await();
  }

  /// Adds the webhook, and shortens the durations of the rules that fire within minutes.
  private void configure(RunningNode node) throws Exception {
    for (var rule :
        List.of("NodeDown", "OriginDown", "DatabaseDown", "CatalogFenced", "DataUnrecoverable")) {
      node.rest().patch(BASE + "/rules/" + rule, "{\"for\":\"8s\",\"resolve_after\":\"8s\"}");
    }
    // The test's origins share the host's file system, whose usage is unknown.
    for (var rule :
        List.of("StorageCapacityWarning", "StorageCapacityCritical", "OriginAlmostFull")) {
      node.rest().patch(BASE + "/rules/" + rule, "{\"enabled\":false}");
    }
    node.rest()
        .post(
            BASE + "/channels",
            JsonObject.of("name", "hook", "type", "webhook", "url", webhook.url()).encode());
  }

  @Test
  void deadEvaluatorAndDatabaseOutageAreEachNotifiedOnce() throws Exception {
    var database = TestPostgres.freshCatalog();
    var flags =
        List.of("--origins", "3", "--verticles", AlertsIT.writeFastVerticles(root).toString());
    try (var link = new FaultyTcpProxy(vertx, database.port());
        var cluster =
            new RunningCluster(
                root,
                new PgConnectionConfig(
                    "127.0.0.1",
                    link.endpoint().getPort(),
                    database.database(),
                    database.user(),
                    database.password()))) {
      cluster.start(flags, "n1", "n2", "n3");
      var evaluator = cluster.leaseHolder("alert");
      var node = cluster.node(evaluator);
      await()
          .atMost(Duration.ofSeconds(60))
          .until(() -> node.rest().get("/api/v1/origins").path("origins").size() == 9);
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket("bucket");
        store.put("bucket", "object", NodeS3Client.randomBytes(1, 1_000_000));
      }
      configure(node);

      var down = "Node " + evaluator + " is down";
      node.killJvm();
      webhook.awaitAccepted("firing: " + down);
      node.restart();
      webhook.awaitAccepted("firing: " + down, "resolved: " + down);

      // A notification whose delivery is not recorded before the outage is sent again.
      await()
          .until(
              () -> cluster.query("SELECT id FROM alert.outbox WHERE state = 'pending'").isEmpty());
      webhook.requests.clear();
      link.setMode(FaultMode.RESET);
      webhook.awaitAccepted("firing: The database is down");
      await().during(Duration.ofSeconds(3)).until(() -> webhook.requests.size() == 1);
      link.setMode(FaultMode.NONE);
      webhook.awaitAccepted("firing: The database is down", "resolved: The database is down");
    }
  }

  @Test
  void fencedCatalogIsOneAlert() throws Exception {
    var data = root.resolve("node");
    var verticles = AlertsIT.writeFastVerticles(root).toString();
    var database = TestPostgres.freshCatalog();
    var flags = new String[] {"--verticles", verticles, "--postgres", database.revealUri()};
    try (var node = RunningNode.start(data, flags);
        var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("bucket");
      store.put("bucket", "object", NodeS3Client.randomBytes(1, 1_000_000));
      configure(node);
    }
    try (var connection = database.connect();
        var statement = connection.createStatement()) {
      statement.execute(
          "DELETE FROM change WHERE seq >= (SELECT max(seq) FROM change WHERE body::text LIKE '%alert.channel%');"
              + " UPDATE change_sequence SET seq = (SELECT max(seq) FROM change)");
    }
    try (var node = RunningNode.start(data, flags)) {
      webhook.awaitAccepted("firing: The catalog is fenced");
      node.rest().post("/admin/catalog/rebuild", "{}");
      webhook.awaitAccepted("firing: The catalog is fenced", "resolved: The catalog is fenced");
    }
  }
}
