package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OutageSimulator;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SlowHttpProxy;
import io.kintsugi.storage.driver.SshServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Runs the pool of the guide to mixed storage: two unequal disks, an SMB share and a slow S3
/// server behind a proxy that counts requests.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@Tag("long")
class MixedPoolIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String BUCKET = "photos";
  private static final int LARGE_BYTES = 1_500_000;
  private static final int SMALL_BYTES = 20_000;
  private static final String SHARD_DATA =
      " /origin/pool/(objects/.../[0-9a-f]{32}|packs/[0-9a-f])";
  private static final String DOWNLOADS = "GET" + SHARD_DATA;
  private static final String UPLOADS = "PUT" + SHARD_DATA;

  @TempDir private Path temp;
  private final Deque<AutoCloseable> started = new ArrayDeque<>();

  /// The content of every acknowledged object, by key.
  private final Map<String, byte[]> objects = new LinkedHashMap<>();

  private SambaServer samba;
  private SlowHttpProxy cloud;
  private RunningNode node;
  private OutageSimulator outages;

  private <T extends AutoCloseable> T closeLater(T resource) {
    started.push(resource);
    return resource;
  }

  @BeforeEach
  void startPool() throws Exception {
    var server = closeLater(ExternalS3Server.startS3Proxy(directory("s3")));
    cloud = closeLater(new SlowHttpProxy(server.port(), Duration.ofMillis(20), 2_500_000));
    samba = closeLater(SambaServer.start(directory("smb")));
    Files.createDirectory(samba.data().resolve("pool"));
    var data = directory("data");
    var config =
        """
        [[origins]]
        id = "small"
        path = "%s"
        capacity = "500MB"

        [[origins]]
        id = "large"
        path = "%s"
        capacity = "2GB"

        [[origins]]
        id = "nas"
        kind = "smb"
        host = "127.0.0.1"
        port = %d
        share = "data"
        path = "pool"
        user = "%s"
        password_file = "%s"

        [[origins]]
        id = "cloud"
        kind = "s3"
        endpoint = "%s"
        bucket = "%s"
        prefix = "pool"
        access_key_file = "%s"
        secret_key_file = "%s"
        """
            .formatted(
                data.resolve("origins/small"),
                data.resolve("origins/large"),
                samba.port(),
                SshServer.USER,
                Files.writeString(temp.resolve("password"), SambaServer.PASSWORD),
                cloud.endpoint(),
                ExternalS3Server.BUCKET,
                Files.writeString(temp.resolve("access"), ExternalS3Server.ACCESS_KEY),
                Files.writeString(temp.resolve("secret"), ExternalS3Server.SECRET_KEY));
    var file = Files.writeString(temp.resolve("kintsugi.toml"), config);
    node = closeLater(RunningNode.start(data, "--config", file.toString()));
    outages = new OutageSimulator(node);
    outages.awaitHealthy();
    assertThat(configure("{}").at("/remote_writes/effect").asText()).contains("afterwards");
  }

  private Path directory(String name) throws Exception {
    return Files.createDirectories(temp.resolve(name));
  }

  @AfterEach
  void stopPool() throws Exception {
    for (var resource : started) {
      resource.close();
    }
  }

  @Test
  void parityIsUploadedAfterTheWriteAndReadOnlyWhenBothDisksAreLost() throws Exception {
    setUploading(false);
    put("large", 2, LARGE_BYTES);

    assertThat(cloud.requests(UPLOADS)).isEmpty();
    assertThat(node.rest().get("/api/v1/durability").at("/upload_backlog/shards").asInt())
        .isEqualTo(2);
    assertThat(durability().path("survives_losses").asInt()).isEqualTo(1);
    assertThat(durability().at("/awaiting_upload/otherwise_intact").asInt()).isEqualTo(2);

    setUploading(true);
    awaitUploaded();
    assertThat(node.rest().get("/api/v1/durability").at("/upload_backlog/shards").asInt()).isZero();
    assertAllReadable();
    assertThat(cloud.requests(DOWNLOADS)).isEmpty();

    outages.takeOffline("small");
    outages.takeOffline("large");
    assertAllReadable();
    assertThat(cloud.requests(DOWNLOADS)).isNotEmpty();
  }

  @Test
  void survivesTheLossOfEachOriginAndOfBothDisks() throws Exception {
    put("large", 3, LARGE_BYTES);
    put("small", 10, SMALL_BYTES);
    awaitUploaded();

    for (var disk : List.of("small", "large")) {
      outages.takeOffline(disk);
      assertAllReadable();
      outages.bringOnline(disk);
      outages.awaitHealthy();
    }
    samba.kill();
    assertAllReadable();
    assertThat(cloud.requests(DOWNLOADS)).as("Two local shards were always left").isEmpty();
    samba.restart();
    outages.awaitHealthy();

    cloud.setDown(true);
    put("offline", 1, LARGE_BYTES);
    assertAllReadable();
    cloud.setDown(false);
    outages.awaitHealthy();
    awaitUploaded();

    outages.takeOffline("small");
    outages.takeOffline("large");
    assertAllReadable();
  }

  @Test
  void backlogIsBoundedIsNoDamageAndOutlastsACrashAndARebuild() throws Exception {
    setUploading(false);
    put("large", 2, LARGE_BYTES);
    put("small", 60, SMALL_BYTES);
    int backlog = durability().at("/awaiting_upload/objects").asInt();
    assertThat(backlog).as("Some small objects have only local copies").isBetween(3, 62);
    var scan = node.rest().awaitScan(node.rest().startScan("Deep"));
    assertThat(scan.path("status").asText()).isEqualTo("Completed");
    assertThat(scan.path("issues")).isEmpty();
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(node.rest().text("/metrics/prometheus"))
                .containsPattern("kintsugi_objects_awaiting_upload\\S* " + backlog)
                .containsPattern("kintsugi_objects_degraded\\S* 0"));

    configure("{\"remote_writes\": {\"max_backlog_bytes\": \"1MB\"}}");
    node.killJvm();
    node.restart();
    outages.awaitHealthy();
    put("waited", 1, LARGE_BYTES);
    assertThat(cloud.requests(UPLOADS)).hasSize(1);
    assertThat(durability().at("/awaiting_upload/objects").asInt()).isEqualTo(backlog);

    node.terminate();
    Files.move(node.data().resolve("postgres"), temp.resolve("lost-database"));
    node.restart();
    node.rest().post("/admin/catalog/rebuild", "{}");
    await()
        .atMost(TIMEOUT)
        .until(() -> node.rest().get("/admin/catalog").path("state").asText().equals("ready"));
    assertThat(configure("{}").at("/remote_writes/max_backlog_bytes").asInt()).isEqualTo(1_000_000);
    assertThat(outages.count("SELECT count(*) FROM heal_task WHERE mode = 'Background'"))
        .isEqualTo(backlog);

    cloud.clear();
    setUploading(true);
    awaitUploaded();
    assertThat(cloud.requests("PUT /origin/pool/packs/[0-9a-f]")).hasSizeBetween(1, 3);
    assertThat(cloud.requests(DOWNLOADS)).isEmpty();
    assertThat(node.rest().deepScanIssues()).isEmpty();
    outages.takeOffline("small");
    outages.takeOffline("large");
    assertAllReadable();
  }

  @Test
  void uploadsOutlastACrashAtEachStep() throws Exception {
    setUploading(false);
    put("small", 60, SMALL_BYTES);
    put("large", 30, LARGE_BYTES);
    node.killJvm();
    assertThat(node.restartWithCrashPoint("pack.written:1")).isTrue();
    setUploading(true);
    assertThat(node.awaitExit(TIMEOUT)).isTrue();
    for (var point : List.of("shard.written", "shard.durable", "move.committing", "heal.moved")) {
      node.restartWithCrashPoint(point + ":1");
      assertThat(node.awaitExit(TIMEOUT)).as("node reached %s", point).isTrue();
    }

    node.restart();
    outages.awaitHealthy();
    awaitUploaded();
    assertThat(node.rest().deepScanIssues()).isEmpty();
    outages.takeOffline("small");
    outages.takeOffline("large");
    assertAllReadable();
  }

  @Test
  void restripesAndDrainsDoNotReadTheCloudAndNoSpareIsGivenUpWithoutRequest() throws Exception {
    put("large", 2, LARGE_BYTES);
    awaitUploaded();
    var oldWriteIds =
        String.join(
            "|",
            new NodeDatabase(node.data())
                .query("SELECT replace(write_id::text, '-', '') FROM segment"));
    var bucket =
        configure("{\"layout\": {\"k\": 3, \"m\": 1}, \"confirm_lower_protection\": true}");
    assertThat(bucket.at("/remote_writes/effect").asText()).contains("wait for cloud", "2+2");
    outages.awaitZero("SELECT count(*) FROM segment WHERE live AND k = 2");
    assertThat(cloud.requests("GET .*/(" + oldWriteIds + ")")).isEmpty();
    put("waited", 1, LARGE_BYTES);
    assertThat(durability().path("survives_losses").asInt()).isEqualTo(1);

    setUploading(false);
    configure("{\"remote_writes\": {\"mode\": \"defer-without-spare\"}}");
    await()
        .atMost(TIMEOUT)
        .until(() -> {
          put("unprotected", 1, LARGE_BYTES);
          return durability().path("survives_losses").asInt() == 0;
        });
    setUploading(true);
    awaitUploaded();

    cloud.clear();
    var spare = directory("spare");
    node.rest()
        .post(
            "/api/v1/origins",
            "{\"id\": \"spare\", \"origin_type\": \"local\", \"path\": \"%s\"}".formatted(spare));
    node.rest().post("/api/v1/origins/cloud/drain", "");
    outages.awaitZero(
        "SELECT count(*) FROM location JOIN segment USING (write_id)"
            + " WHERE live AND origin_id = 'cloud'");
    assertThat(cloud.requests(DOWNLOADS)).isEmpty();
    outages.takeOffline("small");
    assertAllReadable();
  }

  private JsonNode configure(String settings) throws Exception {
    return node.rest().put("/api/v1/buckets/" + BUCKET, settings);
  }

  private void setUploading(boolean enabled) throws Exception {
    node.rest().put("/admin/policy/heal", "{\"auto_heal_enabled\": " + enabled + "}");
  }

  private JsonNode durability() throws Exception {
    return node.rest()
        .get("/api/v1/durability")
        .path("buckets")
        .valueStream()
        .filter(bucket -> bucket.path("bucket").asText().equals(BUCKET))
        .findFirst()
        .orElseThrow();
  }

  private void awaitUploaded() throws Exception {
    node.rest().awaitFullRedundancy(TIMEOUT);
    assertThat(durability().at("/awaiting_upload/objects").asInt()).isZero();
  }

  private void put(String prefix, int count, int sizeBytes) {
    try (var store = node.openClient()) {
      for (int i = 0; i < count; i++) {
        var content = NodeS3Client.randomBytes(objects.size(), sizeBytes);
        store.put(BUCKET, prefix + "-" + i, content);
        objects.put(prefix + "-" + i, content);
      }
    }
  }

  /// The offline cache must not stand in for the lost origins.
  private void assertAllReadable() {
    try (var store = node.openClient()) {
      objects.forEach((key, content) -> {
        var object = store.client().getObjectAsBytes(get -> get.bucket(BUCKET).key(key));
        assertThat(object.asByteArray()).as(key).isEqualTo(content);
        assertThat(
                object.response().sdkHttpResponse().firstMatchingHeader("x-kintsugi-served-from"))
            .isEmpty();
      });
    }
  }
}
