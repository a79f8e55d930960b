package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.e2e.support.ClusterClients;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.net.NetClientOptions;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;

/// Runs three nodes with four disks each and takes away the one that runs the journal (F3).
class ClusterIT {
  private static final List<String> NAMES = List.of("n1", "n2", "n3");
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @TempDir static Path root;
  private static RunningCluster cluster;

  @BeforeAll
  static void start() {
    cluster = new RunningCluster(root);
    cluster.start(4, NAMES.toArray(String[]::new));
    cluster.awaitOriginsUp(12);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Test
  @Tag("smoke")
  void policyChangeReachesEveryNode() throws Exception {
    for (int limit : List.of(71, 72)) {
      var change = "{\"bandwidth_limit_mbps\":" + limit + "}";
      cluster.node(NAMES.get(limit % 2)).rest().put("/admin/policy/scan", change);
      for (var node : cluster.nodesExcept()) {
        await("policy")
            .atMost(TIMEOUT)
            .until(() ->
                node.rest().get("/admin/policy/scan").findPath("bandwidth_limit_mbps").asInt()
                    == limit);
      }
    }
  }

  @Test
  @Tag("long")
  void scanStrategiesAndRetentionWorkFromEveryNode() throws Exception {
    for (var name : NAMES) {
      var node = cluster.node(name);
      var bucket = "expiring-" + name;
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(bucket);
        store.put(bucket, "tmp/small", NodeS3Client.randomBytes(1, 1_000));
        store.put(bucket, "kept", NodeS3Client.randomBytes(2, 1_000_000));
        for (var strategy :
            List.of(
                "\"type\":\"Targeted\",\"targets\":[{\"bucket\":\"" + bucket + "\"}]",
                "\"type\":\"Incremental\",\"since\":\"2020-01-01T00:00:00Z\"",
                "\"type\":\"Smart\",\"sample_rate\":1")) {
          var body = "{\"strategy\":{\"mode\":\"Deep\"," + strategy + "}}";
          var id = node.rest().post("/admin/scan/start", body).required("scan_id").asText();
          var scan = node.rest().awaitScan(id);
          assertThat(scan.path("status").asText()).as("%s", scan).isEqualTo("Completed");
          assertThat(scan.at("/progress/physical_bytes").asLong()).as("%s", scan).isPositive();
        }
        runCli(node, "buckets explain " + bucket + "/kept");
        runCli(node, "expiry add tmp --prefix tmp/ --set expire_after=1s --bucket " + bucket);
        await("expiry")
            .atMost(TIMEOUT)
            .pollInterval(Duration.ofSeconds(1))
            .until(() -> {
              var sweep = node.rest().get("/admin/policy/retention/sweep");
              if (!sweep.path("state").asText().equals("running")) {
                runCli(node, "expiry run");
              }
              return store.find(bucket, "tmp/small") == null;
            });
        assertThat(store.find(bucket, "kept")).isNotNull();
        runCli(node, "tasks");
      }
    }
  }

  @Test
  @Tag("smoke")
  void newKeyWorksAtOnceOnNodesThatHaveJustRefusedAMadeUpOne() throws Exception {
    for (var node : cluster.nodesExcept()) {
      assertThatThrownBy(() -> listBuckets(node, "KSMADEUP", "secret")).hasMessageContaining("403");
    }
    var key = cluster.node("n1").rest().post("/api/v1/keys", "{\"grants\":{\"*\":\"read\"}}");
    for (var node : cluster.nodesExcept()) {
      listBuckets(node, key.findPath("access_key").asText(), key.findPath("secret_key").asText());
    }
  }

  private static void listBuckets(RunningNode node, String accessKey, String secretKey) {
    var key = StaticCredentialsProvider.create(AwsBasicCredentials.create(accessKey, secretKey));
    try (var s3 = new NodeS3Client(node.s3Url(), key)) {
      s3.client().listBuckets();
    }
  }

  private static void runCli(RunningNode node, String command) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
    assertThat(result.code()).as("%s: %s", command, result).isZero();
  }

  @Test
  @Tag("smoke")
  void busAcceptsOnlyTheClustersCertificates() throws Exception {
    ClusterCertificates.issue(root.resolve("foreign"), List.of("n1"));
    var own = ClusterCertificates.load(root.resolve("certs/n1"));
    var foreign = ClusterCertificates.load(root.resolve("foreign/n1"));
    var vertx = Vertx.vertx();
    try {
      assertThat(answersPing(vertx, tls().setKeyCertOptions(own.node().toKeyCertOptions())))
          .isTrue();
      assertThat(answersPing(vertx, tls().setKeyCertOptions(foreign.node().toKeyCertOptions())))
          .isFalse();
      assertThat(answersPing(vertx, tls())).isFalse();
      assertThat(answersPing(vertx, new NetClientOptions())).isFalse();
    } finally {
      vertx.close().await();
    }
  }

  private static NetClientOptions tls() {
    return new NetClientOptions()
        .setSsl(true)
        .setTrustAll(true)
        .setHostnameVerificationAlgorithm("");
  }

  /// Sends the ping of the Vert.x wire protocol, which is answered with the single byte 1.
  private static boolean answersPing(Vertx vertx, NetClientOptions options) throws Exception {
    var ping =
        Buffer.buffer(new byte[] {2, 1, 0}).appendInt(0).appendInt(0).appendInt(0).appendInt(4);
    var answered = Promise.<Boolean>promise();
    var client = vertx.createNetClient(options);
    client
        .connect(cluster.membershipPort("n1") + 1, "127.0.0.1")
        .onFailure(_ -> answered.tryComplete(false))
        .onSuccess(socket ->
            socket
                .handler(response ->
                    answered.tryComplete(response.equals(Buffer.buffer(new byte[] {1}))))
                .exceptionHandler(_ -> answered.tryComplete(false))
                .closeHandler(_ -> answered.tryComplete(false))
                .write(Buffer.buffer().appendInt(ping.length()).appendBuffer(ping)));
    try {
      return answered.future().await(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } finally {
      client.close().await();
    }
  }

  @Test
  @Tag("smoke")
  void clusterPortsListenOnlyOnTheConfiguredAddress() {
    for (int port : List.of(cluster.membershipPort("n1"), cluster.membershipPort("n1") + 1)) {
      assertThatThrownBy(() -> new Socket(InetAddress.ofLiteral("127.0.0.2"), port).close())
          .isInstanceOf(ConnectException.class);
    }
  }

  @Test
  @Tag("smoke")
  void killedNodeLosesNothingAndIsHealedAfterItsReturn() throws Exception {
    var victim = cluster.leaseHolder("journal");
    var survivors = cluster.nodesExcept(victim);
    try (var clients = ClusterClients.start("killed", cluster.nodesExcept())) {
      cluster.node(victim).killJvm();
      for (var survivor : survivors) {
        await("node unreachable")
            .atMost(TIMEOUT)
            .until(() ->
                survivor.rest().get("/api/v1/nodes").findValuesAsText("state").stream()
                        .filter("up"::equals)
                        .count()
                    == 2);
        assertThat(survivor.rest().text("/readyz"))
            .as("while the journal moves")
            .contains("\"ready\"");
      }
      cluster.awaitTakeoverFrom(victim);
      clients.awaitProgress();
      clients.stopAndVerify("kill -9", survivors);
      cluster.node(victim).restart();
      cluster.awaitOriginsUp(12);
      clients.stopAndVerify("after restart", List.of(cluster.node(victim)));
    }
    assertThat(cluster.node(victim).rest().deepScanIssues()).isEmpty();
  }

  @Test
  @Tag("long")
  void pausedNodeLosesItsLeasesAndRejoins() throws Exception {
    var victim = cluster.leaseHolder("journal");
    try (var clients = ClusterClients.start("paused", cluster.nodesExcept())) {
      cluster.node(victim).freeze();
      try {
        cluster.awaitTakeoverFrom(victim);
        clients.awaitProgress();
      } finally {
        cluster.node(victim).thaw();
      }
      cluster.awaitOriginsUp(12);
      clients.awaitProgress();
      clients.stopAndVerify("SIGSTOP", cluster.nodesExcept());
    }
    assertThat(cluster.leaseHolder("journal")).isNotEqualTo(victim);
  }
}
