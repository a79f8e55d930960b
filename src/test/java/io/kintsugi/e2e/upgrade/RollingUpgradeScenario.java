package io.kintsugi.e2e.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.ClusterClients;
import io.kintsugi.e2e.support.ExpectedCredentials;
import io.kintsugi.e2e.support.ExpectedVersions;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeSet;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Upgrades a cluster of the previous build node by node to this build plus a trial migration, and
/// rolls it back, under concurrent clients (F3). `bin/torture upgrade` runs this class.
@ExtendWith(NodeLogs.class)
class RollingUpgradeScenario {
  private static final List<String> NAMES = List.of("n1", "n2", "n3");
  private static final int DISKS = 3;
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final String BUCKET = ExpectedVersions.BUCKET;
  private static final List<Integer> SIZES = List.of(1_000, 900_000);

  /// These collect their answer from several nodes, the holder of a lease or a migrated table.
  private static final List<String> REPORTS =
      List.of(
          "status",
          "nodes",
          "origins",
          "tasks",
          "alerts",
          "metrics workers",
          "durability",
          "users policies list");

  @TempDir Path root;
  private final NodeBuild previous = NodeBuild.findPrevious();
  private final NodeBuild current = NodeBuild.withTrialMigration();
  private final ExpectedCredentials credentials = new ExpectedCredentials();
  private final Random random = new Random(1);
  private final List<String> keys = new ArrayList<>();
  private int samples;

  @Test
  void upgradesNodeByNodeAndRollsBack() throws Exception {
    var database = TestPostgres.freshDatabase();
    try (var cluster = new RunningCluster(root, database)) {
      start(cluster, previous);
      cluster.awaitOriginsUp(DISKS * NAMES.size());
      try (var store = new NodeS3Client(cluster.node("n1").s3Url())) {
        store.createBucket(BUCKET);
      }
      try (var clients = ClusterClients.start("load", cluster.nodesExcept())) {
        exercise("previous build", cluster, clients);
        var last = awaitJournalHolder(cluster);
        var others = NAMES.stream().filter(name -> !name.equals(last)).toList();

        NodeBuild.assertTrialMigration(false, cluster::query);
        replace(cluster, others.getFirst(), current);
        NodeBuild.assertTrialMigration(true, cluster::query);
        moveJournalTo(cluster, List.of(last, others.getLast()));
        exercise("journal on an old node", cluster, clients);
        assertUnfinishedUpgradeIsShown(cluster, others.getFirst());

        replace(cluster, others.getFirst(), previous);
        exercise("rolled back", cluster, clients);
        replace(cluster, others.getFirst(), current);
        replace(cluster, others.getLast(), current);
        moveJournalTo(cluster, others);
        exercise("journal on a new node", cluster, clients);

        replace(cluster, last, previous);
        exercise("old node restarted", cluster, clients);
        replace(cluster, last, current);
        exercise("current build", cluster, clients);
        assertThat(cluster.node(last).rest().get("/api/v1/nodes").required("outdated")).isEmpty();

        for (var name : NAMES) {
          replace(cluster, name, previous);
        }
        exercise("all rolled back", cluster, clients);
        NodeBuild.assertTrialMigration(true, cluster::query);
        clients.stopAndVerify("upgrade", cluster.nodesExcept());
        cluster.node(last).rest().awaitFullRedundancy(TIMEOUT);
        assertThat(cluster.node(last).rest().deepScanIssues()).isEmpty();

        for (var node : cluster.nodesExcept()) {
          node.terminate();
        }
        try (var connection = database.connect();
            var sql = connection.createStatement()) {
          sql.execute("DROP SCHEMA public, access, alert CASCADE; CREATE SCHEMA public");
        }
        rebuild(cluster);
        clients.stopAndVerify("rebuild", cluster.nodesExcept());
        assertStoredState(cluster);
        assertNoBuildMisreadTheOther(cluster);
      }
    }
  }

  private void start(RunningCluster cluster, NodeBuild build) throws IOException {
    var flags =
        List.of("--origins", "" + DISKS, "--verticles", build.installVerticles(root).toString());
    cluster.withJvmOptions(build.jvmOptions()).start(flags, NAMES.toArray(String[]::new));
  }

  private void replace(RunningCluster cluster, String name, NodeBuild build) throws Exception {
    cluster.node(name).terminate();
    build.installVerticles(root);
    cluster.node(name).restartWithJvmOptions(build.jvmOptions());
    cluster.awaitOriginsUp(DISKS * NAMES.size());
  }

  /// Pauses any other holder of the lease until one of these nodes has taken over.
  private static void moveJournalTo(RunningCluster cluster, List<String> names) throws Exception {
    var holder = awaitJournalHolder(cluster);
    if (!names.contains(holder)) {
      cluster.node(holder).freeze();
      try {
        cluster.awaitTakeoverFrom(holder);
      } finally {
        cluster.node(holder).thaw();
      }
      cluster.awaitOriginsUp(DISKS * NAMES.size());
    }
    assertThat(awaitJournalHolder(cluster)).isIn(names);
  }

  private static String awaitJournalHolder(RunningCluster cluster) {
    return await().atMost(TIMEOUT).until(() -> cluster.leaseHolder("journal"), NAMES::contains);
  }

  /// Writes through every node, and reads what any build has written so far through every node.
  private void exercise(String phase, RunningCluster cluster, ClusterClients clients)
      throws Exception {
    long startNanos = System.nanoTime();
    clients.useNewKeys();
    for (var node : cluster.nodesExcept()) {
      try (var store = new NodeS3Client(node.s3Url())) {
        for (int i = 0; i < SIZES.size(); i++) {
          var key = "object-" + keys.size();
          var content = contentOf(keys.size());
          retry(() -> store.put(BUCKET, key, content));
          keys.add(key);
        }
      }
      addSample(node);
      for (var report : REPORTS) {
        // A degraded cluster has its own exit code, but a failed request prints an error.
        retry(() -> assertThat(cli(node, report).err()).as("%s: %s", phase, report).isEmpty());
      }
    }
    credentials.change(cluster.node(NAMES.get(random.nextInt(NAMES.size()))), random);
    assertStoredState(cluster);
    for (var node : cluster.nodesExcept()) {
      retry(() -> assertThat(countSamples(node)).as("analytics samples").isEqualTo(samples));
    }
    var rest = cluster.node("n1").rest();
    assertThat(rest.awaitScan(rest.startScan("Deep")).path("status").asText())
        .isEqualTo("Completed");
    clients.awaitProgress();
    System.out.println(phase + ": " + clients.describeSince(startNanos, ""));
  }

  private static byte[] contentOf(int index) {
    return NodeS3Client.randomBytes(index, SIZES.get(index % SIZES.size()));
  }

  /// Waits for leaders and caches, which follow a restart or a change with some delay.
  private static void retry(ThrowingRunnable check) {
    await()
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofSeconds(1))
        .ignoreExceptions()
        .untilAsserted(check);
  }

  private void addSample(RunningNode node) {
    var body =
        JsonObject.of("key", "upgrade", "value", 1, "tags", JsonObject.of("n", "" + ++samples));
    retry(() -> {
      try (var client = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
        var response =
            client.call("POST", "/metrics", body.encode(), "Idempotency-Key", "s" + samples);
        assertThat(response.status()).isEqualTo(200);
      }
    });
  }

  private static int countSamples(RunningNode node) throws Exception {
    return new JsonObject(node.rest().text("/aggregate?agg=count&metric=upgrade"))
        .getJsonObject("aggregations")
        .getInteger("count");
  }

  private void assertStoredState(RunningCluster cluster) {
    for (var node : cluster.nodesExcept()) {
      try (var store = new NodeS3Client(node.s3Url())) {
        for (int i = 0; i < keys.size(); i++) {
          assertThat(store.get(BUCKET, keys.get(i))).isEqualTo(contentOf(i));
        }
      }
      retry(() -> credentials.assertMatches(node));
    }
  }

  private static CliResult cli(RunningNode node, String command) {
    return CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
  }

  /// Two commits between releases have the same version and level, so nothing tells them apart.
  private static void assertUnfinishedUpgradeIsShown(RunningCluster cluster, String upgraded)
      throws Exception {
    if (cluster.query("SELECT DISTINCT (version, level)::text FROM node").size() > 1) {
      var outdated = new TreeSet<>(NAMES);
      outdated.remove(upgraded);
      assertThat(cli(cluster.node(upgraded), "nodes").out())
          .contains("Upgrade unfinished. Still on an older build: " + String.join(", ", outdated));
    }
  }

  private static void assertNoBuildMisreadTheOther(RunningCluster cluster) {
    assertThat(cluster.nodesExcept().stream().flatMap(node -> node.outputLines().stream()))
        .filteredOn(line -> line.matches(".*(Cannot decode|\\((42...|23502|23514)\\)).*"))
        .as("undecodable messages, and statements that do not fit the schema")
        .isEmpty();
  }

  /// Only the newest build knows all columns that the journal has.
  private void rebuild(RunningCluster cluster) throws Exception {
    current.installVerticles(root);
    cluster.nodesExcept().forEach(node -> node.beginRestartWithJvmOptions(current.jvmOptions()));
    cluster.nodesExcept().forEach(RunningNode::awaitReady);
    var rest = cluster.node("n1").rest();
    retry(() -> assertThat(rest.get("/admin/catalog").path("state").asText()).isEqualTo("lost"));
    rest.post("/admin/catalog/rebuild", "{}");
    for (var node : cluster.nodesExcept()) {
      retry(() -> assertThat(node.rest().text("/readyz")).contains("\"ready\""));
    }
    cluster.awaitOriginsUp(DISKS * NAMES.size());
  }
}
