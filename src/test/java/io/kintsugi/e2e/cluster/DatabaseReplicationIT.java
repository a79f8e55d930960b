package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.e2e.monitoring.AlertsIT;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Follows a replicated database through its faults with `nodes`, `config check`, the gauges and
/// the alerts. The node's role is no superuser.
@Tag("long")
class DatabaseReplicationIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String MONITORING = "/api/v1/monitoring";

  @TempDir private Path root;
  @TempDir private Path primaryData;
  @TempDir private Path standbyData;

  @Test
  void everyStateOfReplicationIsShownAndAlerted() throws Exception {
    try (var database = new ReplicatedPostgres(primaryData, standbyData);
        var webhook = new WebhookReceiver();
        var cluster = new RunningCluster(root, createStore(database))) {
      var verticles = AlertsIT.writeFastVerticles(root).toString();
      var node = cluster.add("n1", "--origins", "3", "--verticles", verticles);
      awaitNodes(node, "commits: unknown", "GRANT pg_read_all_stats TO store;");
      awaitGauges(node, "commits_synchronous 0");

      database.executeOnPrimary("store", "GRANT pg_read_all_stats TO store");
      awaitNodes(node, "primary", "standby", "streaming  sync", "commits: synchronous");
      awaitGauges(node, "commits_synchronous 1", "standbys 1", "standby_lag_bytes ");
      configureAlerts(node, webhook);
      checkSecondNode(cluster, node);

      database.stopStandby();
      awaitNodes(node, "n1    up", "unreachable", "commits: blocked", "not connected: 1");
      awaitGauges(node, "commits_blocked 1", "standbys_missing 1");
      awaitAlert(webhook, "firing: Database commits are waiting for a standby");

      database.executeOnPrimary("store", "ALTER SYSTEM RESET synchronous_standby_names");
      database.executeOnPrimary("store", "SELECT pg_reload_conf()");
      awaitNodes(node, "commits: asynchronous (synchronous_standby_names is empty)");
      awaitAlert(webhook, "resolved: Database commits are waiting for a standby");
      awaitAlert(webhook, "firing: The database is not known to have a synchronous standby");
      awaitAlert(webhook, "firing: Database standbys that are not connected: 1");

      database.killPrimary();
      awaitNodes(node, "n1    up", "registered last", "commits: unknown (no primary is reachable)");
    }
  }

  private static PgConnectionConfig createStore(ReplicatedPostgres database) throws Exception {
    database.executeOnPrimary("postgres", "CREATE ROLE store LOGIN PASSWORD 'open-sesame'");
    database.executeOnPrimary("postgres", "CREATE DATABASE store OWNER store");
    var uri = database.address().withDatabase("store").revealUri();
    return PgConnectionConfig.parse(uri.replaceFirst("//.*@", "//store:open-sesame@"));
  }

  /// Checks the settings of a node that has not been started, beside another such node.
  private void checkSecondNode(RunningCluster cluster, RunningNode running) throws Exception {
    var peer = "peer 127.0.0.1:" + cluster.membershipPort("n1");
    var absent = "peer 127.0.0.1:" + cluster.membershipPort("n3");
    var restPort = "--http-port=" + URI.create(running.httpUrl()).getPort();
    assertThat(checkConfig(0, cluster.flags("n2", restPort)))
        .contains(
            "database commits: synchronous",
            peer + ": accepts this node's certificate",
            "clock of " + peer + ": in step",
            "warning: Cannot reach " + absent,
            "configuration is valid")
        .doesNotContain("event bus", "open-sesame");

    ClusterCertificates.issue(root.resolve("foreign"), List.of("n2"));
    var foreign = root.resolve("foreign/n2").toString();
    assertThat(checkConfig(1, cluster.flags("n2", "--cluster-certs", foreign)))
        .contains("error: The TLS handshake with " + peer);
    assertThat(checkConfig(0, cluster.flags("n2", "--cluster-certs", foreign, "--offline")))
        .doesNotContain("peer ", "primary");
  }

  private String checkConfig(int exitCode, String... flags) throws Exception {
    var all = new ArrayList<>(List.of("--data", root.resolve("n2").toString()));
    all.addAll(List.of("--tls", "off", "--listen", "127.0.0.1"));
    all.addAll(List.of(flags));
    var result = RunningNode.checkConfig(root, all);
    var output = String.join("\n", result.lines());
    assertThat(result.exitCode()).as(output).isEqualTo(exitCode);
    return output;
  }

  private static void configureAlerts(RunningNode node, WebhookReceiver webhook) throws Exception {
    for (var rule :
        List.of("DatabaseCommitsBlocked", "DatabaseNotSynchronous", "DatabaseStandbyMissing")) {
      node.rest().patch(MONITORING + "/rules/" + rule, "{\"for\":\"1s\",\"resolve_after\":\"1s\"}");
    }
    var channel = JsonObject.of("name", "hook", "type", "webhook", "url", webhook.url());
    node.rest().post(MONITORING + "/channels", channel.encode());
  }

  private static void awaitNodes(RunningNode node, String... expected) {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(500))
        .untilAsserted(() -> {
          var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), "nodes");
          assertThat(result.out()).as(result.err()).contains(expected);
        });
  }

  private static void awaitGauges(RunningNode node, String... expected) {
    for (var sample : expected) {
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(node.rest().text("/metrics")).contains("\nkintsugi_database_" + sample));
    }
  }

  private static void awaitAlert(WebhookReceiver webhook, String expected) {
    await().atMost(TIMEOUT).untilAsserted(() -> assertThat(webhook.accepted()).contains(expected));
  }
}
