package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import io.kintsugi.tool.cli.connection.CliS3Client;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Grows a node into a cluster as `docs/how-to/run-a-cluster.md` describes, and then runs the
/// cluster behind the HAProxy configuration in `deploy/` (F12, G5).
@Tag("long")
@ExtendWith(NodeLogs.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class GrowIntoClusterIT {
  private static final List<String> NAMES = List.of("n1", "n2", "n3");
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final Map<String, byte[]> OBJECTS = new TreeMap<>();

  @TempDir static Path root;
  private static RunningCluster cluster;

  @BeforeAll
  static void grow() throws Exception {
    var database = TestPostgres.freshCatalog();
    cluster = new RunningCluster(root, database);
    try (var single = RunningNode.start(cluster.data("n1"), "--origins", "3")) {
      single.rest().post("/api/v1/origins", localOrigin("added", "node-1"));
      try (var s3 = new NodeS3Client(single.s3Url())) {
        s3.createBucket("old");
        for (int i = 0; i < 8; i++) {
          var body = NodeS3Client.randomBytes(i, i % 2 == 0 ? 1_000 * i : 200_000 * i);
          s3.put("old", "key-" + i, body);
          OBJECTS.put("key-" + i, body);
        }
      }
      single.terminate();
    }
    try (var single =
        RunningNode.start(
            cluster.data("n1"), "--origins", "3", "--postgres", database.revealUri())) {
      var rebuild = CliResult.run(Map.of("KINTSUGI_URL", single.httpUrl()), "rebuild-catalog");
      assertThat(rebuild.out()).contains("catalog: ready");
      single.terminate();
    }
    for (var name : List.of("n2", "n3")) {
      Files.createDirectories(cluster.data(name));
      Files.copy(
          cluster.data("n1").resolve("cluster.key"), cluster.data(name).resolve("cluster.key"));
    }
    Files.writeString(
        cluster.data("n3").resolve("kintsugi.toml"),
        "[shutdown]\ndelay = \"3s\"\n[cluster]\nzone = \"east\"\n");
    NAMES.forEach(cluster::membershipPort);
    cluster.add("n1", "--origins", "3");
    cluster.start(4, "n2", "n3");
    awaitWritableOrigins(12, NAMES);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static String localOrigin(String id, String node) {
    return new JsonObject()
        .put("id", id)
        .put("origin_type", "local")
        .put("path", root.resolve(id).toString())
        .put("node", node)
        .encode();
  }

  private static void awaitWritableOrigins(int count, List<String> names) {
    for (var name : names) {
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(cluster.node(name).rest().get("/api/v1/origins").path("origins"))
                  .filteredOn(origin ->
                      origin.path("role").asText().equals("shards")
                          && origin.path("writable").asBoolean())
                  .hasSize(count));
    }
  }

  @Test
  @Order(1)
  void existingDataAndJournalAreSpreadOverTheNodes() throws Exception {
    var rest = cluster.node("n2").rest();
    assertThat(rest.get("/api/v1/origins/disk-1").path("node").asText()).isEqualTo("n1");
    assertThat(rest.get("/api/v1/origins/added").path("node").asText()).isEqualTo("n1");
    assertThat(rest.get("/api/v1/origins/n3-disk-1").path("zone").asText()).isEqualTo("east");

    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(rest.get("/api/v1/durability").at("/buckets/0/survives_node_losses").asInt())
                .isPositive());
    await("a journal copy on a new node")
        .atMost(TIMEOUT)
        .until(() -> hasJournal("n2") || hasJournal("n3"));
  }

  private static boolean hasJournal(String name) throws IOException {
    try (var files = Files.walk(cluster.data(name).resolve("origins"))) {
      return files.anyMatch(file ->
          JournalFileName.parse(file.getFileName().toString()).isPresent()
              && file.toString().contains("/journal/"));
    }
  }

  @Test
  @Order(2)
  void originsAreAdministeredFromAnyNode() throws Exception {
    var rest = cluster.node("n2").rest();

    assertThat(rest.post("/api/v1/origins", localOrigin("extra", "n3")).path("node").asText())
        .isEqualTo("n3");
    awaitWritableOrigins(13, NAMES);
    var changed = rest.patch("/api/v1/origins/disk-1", "{\"priority\": 100, \"weight\": 2}");
    assertThat(changed.path("node").asText()).isEqualTo("n1");
    assertThat(rest.post("/api/v1/origins/disk-1/check", "").path("marker").asText())
        .isEqualTo("ours");
    rest.patch("/api/v1/origins/extra", "{\"enabled\": false}");
    assertThat(rest.post("/api/v1/origins/extra/replace", "").path("marker").asText())
        .isEqualTo("ours");
    rest.post("/api/v1/origins/extra/drain", "{}");
    await()
        .atMost(TIMEOUT)
        .until(
            () -> rest.get("/api/v1/origins/extra/drain").path("state").asText().equals("drained"));
    rest.delete("/api/v1/origins/extra");

    for (var name : NAMES) {
      await()
          .atMost(TIMEOUT)
          .until(
              () -> cluster.node(name).rest().get("/api/v1/origins").path("origins").size() == 12);
    }
  }

  @Test
  @Order(3)
  void clientsOfHaproxySeeNoErrorWhileANodeRestarts() throws Exception {
    var certificate = root.resolve("cert.pem");
    int s3Port = cluster.membershipPort("haproxy");
    var haproxy = startHaproxy(certificate, s3Port);
    try {
      var s3 =
          new CliS3Client(
              URI.create("https://127.0.0.1:" + s3Port),
              NodeS3Client.ACCESS_KEY,
              NodeS3Client.SECRET_KEY,
              certificate);
      await().atMost(TIMEOUT).ignoreExceptions().untilAsserted(() -> s3.createBucket("new"));
      var body = NodeS3Client.randomBytes(1, 300_000);
      var file = Files.write(root.resolve("body"), body);
      var sha256 = HexFormat.of().formatHex(Digests.newDigest("SHA-256").digest(body));
      var stopping = cluster.node("n3");

      for (int i = 0, afterExit = 0; afterExit < 6; i++) {
        if (i == 6) {
          stopping.requestStop();
        }
        afterExit += stopping.isAlive() ? 0 : 1;
        s3.put("new", "key " + i, file, sha256);
        assertThat(s3.get("new", "key " + i))
            .isEqualTo(new CliS3Client.ReadResult.Complete(body.length, sha256));
      }

      var bucket = cluster.node("n1").rest().get("/api/v1/durability").at("/buckets/0");
      assertThat(bucket.at("/layout/k").asInt() + "+" + bucket.at("/layout/m").asInt())
          .isEqualTo("6+3");
    } finally {
      haproxy.destroy();
      haproxy.waitFor();
    }
    cluster.node("n3").restart();
    awaitWritableOrigins(12, NAMES);
  }

  private static Process startHaproxy(Path certificate, int s3Port) throws Exception {
    var pem = root.resolve("haproxy.pem");
    new CommandRunner(root)
        .runChecked(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-subj",
            "/CN=test",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            pem.toString(),
            "-out",
            certificate.toString());
    Files.writeString(pem, Files.readString(certificate), StandardOpenOption.APPEND);
    var builder =
        new ProcessBuilder("haproxy", "-db", "-f", "deploy/cluster/haproxy.cfg")
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    var env = builder.environment();
    env.put("TLS_PEM", pem.toString());
    env.put("S3_BIND", "127.0.0.1:" + s3Port);
    env.put("REST_BIND", "127.0.0.1:" + (s3Port + 1));
    for (var name : NAMES) {
      var prefix = name.toUpperCase(Locale.ROOT);
      env.put(prefix + "_HOST", "127.0.0.1");
      env.put(
          prefix + "_S3_PORT", Integer.toString(URI.create(cluster.node(name).s3Url()).getPort()));
      env.put(
          prefix + "_REST_PORT",
          Integer.toString(URI.create(cluster.node(name).httpUrl()).getPort()));
    }
    return builder.start();
  }

  @Test
  @Order(4)
  void treeOfLocalAndSharedOriginsIsReadableFromEveryNode() throws Exception {
    Files.writeString(Files.createDirectories(root.resolve("files")).resolve("local.txt"), "local");
    var rest = cluster.node("n1").rest();
    rest.post(
        "/api/v1/origins",
        new JsonObject(localOrigin("files", "n2")).put("role", "files").encode());
    rest.post(
        "/api/v1/origins",
        """
        {"id": "cloud", "origin_type": "s3", "role": "files", "endpoint": "%s", "bucket": "old",
         "path_style": true, "credentials": {"access_key": "%s", "secret_key": "%s"}}
        """
            .formatted(
                cluster.node("n2").s3Url(), NodeS3Client.ACCESS_KEY, NodeS3Client.SECRET_KEY));
    rest.put(
        "/api/v1/trees/tree", "{\"sources\": [{\"origin\": \"files\"}, {\"origin\": \"cloud\"}]}");

    NAMES.forEach(GrowIntoClusterIT::awaitTreeReadable);
    assertThat(rest.get("/api/v1/origins/cloud").path("node").asText()).isEqualTo("n1");
  }

  @Test
  @Order(4)
  void treeOnASharedBucketIsWrittenAndEmptiedThroughAnotherNode() throws Exception {
    var rest = cluster.node("n1").rest();
    try (var s3 = new NodeS3Client(cluster.node("n2").s3Url())) {
      s3.createBucket("backing");
      s3.put("backing", "existing", new byte[1]);
    }
    rest.post(
        "/api/v1/origins",
        """
        {"id": "backing", "origin_type": "s3", "role": "files", "endpoint": "%s", "bucket": "backing",
         "path_style": true, "credentials": {"access_key": "%s", "secret_key": "%s"}}
        """
            .formatted(
                cluster.node("n2").s3Url(), NodeS3Client.ACCESS_KEY, NodeS3Client.SECRET_KEY));
    rest.put("/api/v1/trees/inbox", "{\"sources\": [{\"origin\": \"backing\"}], \"writes\": true}");

    try (var s3 = new NodeS3Client(cluster.node("n3").s3Url())) {
      await()
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .untilAsserted(() -> s3.put("inbox", "a/file", new byte[] {1}));
      s3.put("inbox", "a/file", new byte[] {2});
      assertThat(s3.get("backing", "a/file")).containsExactly(2);
      s3.put("inbox", "folder/", new byte[0]);
      assertThat(s3.get("inbox", "folder/")).isEmpty();

      for (var key : List.of("a/file", "folder/")) {
        s3.client().deleteObject(request -> request.bucket("inbox").key(key));
      }

      assertThat(s3.client().listObjectsV2(request -> request.bucket("backing")).contents())
          .map(object -> object.key())
          .containsExactly("existing");
    }
  }

  private static void awaitTreeReadable(String name) {
    try (var s3 = new NodeS3Client(cluster.node(name).s3Url())) {
      await()
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .untilAsserted(() -> {
            assertThat(s3.get("tree", "local.txt"))
                .asString(StandardCharsets.UTF_8)
                .isEqualTo("local");
            assertThat(s3.get("tree", "key-1")).isEqualTo(OBJECTS.get("key-1"));
          });
    }
  }

  @Test
  @Order(5)
  void existingDataSurvivesTheLossOfTheOriginalNode() throws Exception {
    cluster.node("n1").killJvm();
    awaitWritableOrigins(8, List.of("n2", "n3"));

    try (var s3 = new NodeS3Client(cluster.node("n3").s3Url())) {
      OBJECTS.forEach((key, body) -> assertThat(s3.get("old", key)).as(key).isEqualTo(body));
    }
    awaitTreeReadable("n3");
  }

  @Test
  @Order(6)
  void shardsOfALostNodeAreRebuiltAlthoughItHadMoreDisksThanTheParity() throws Exception {
    var rest = cluster.node("n2").rest();
    for (var id : List.of("disk-1", "disk-2", "disk-3", "added")) {
      // The planner may still be moving from the dead node.
      await()
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .untilAsserted(() -> rest.post("/api/v1/origins/" + id + "/mark-lost", ""));
    }

    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(rest.get("/api/v1/durability").path("buckets"))
                .filteredOn(bucket -> bucket.path("bucket").asText().equals("old"))
                .extracting(
                    bucket -> bucket.path("survives_losses").asInt(),
                    bucket -> bucket.path("survives_node_losses").asInt())
                .containsExactly(tuple(2, 1)));
  }
}
