package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SshServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Changes an origin's identity under client load: its SSH host key, its disk and, with
/// `-Dkintsugi.long=true`, its S3 secret (B9).
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@Tag("long")
class MisconfiguredOriginIT {
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String BUCKET = "drills";
  private static final int READS = LONG ? 1_000 : 15;
  private static final int WRITES = LONG ? 200 : 3;

  @TempDir private Path temp;
  private SshServer ssh;
  private RunningNode node;
  private ClientTraffic traffic;

  @BeforeEach
  void start() throws Exception {
    ssh = SshServer.start(Files.createDirectories(temp.resolve("ssh")));
    Files.createDirectory(ssh.data().resolve("kintsugi"));
    node =
        RunningNode.start(
            temp.resolve("data"), "--origins", "6", "--config", ssh.writeNodeConfig());
    traffic = new ClientTraffic(node, BUCKET, 60, 600_000, 20_000);
  }

  @AfterEach
  void stop() {
    traffic.close();
    node.close();
    ssh.close();
  }

  private JsonNode origin(String id) throws Exception {
    return node.rest().get("/api/v1/origins/" + id);
  }

  private boolean hasFlag(String id, String name) throws Exception {
    for (var flag : origin(id).path("flags")) {
      if (flag.asText().equals(name)) {
        return true;
      }
    }
    return false;
  }

  private void check(String id) throws Exception {
    node.rest().post("/api/v1/origins/" + id + "/check", "");
  }

  private void awaitFlag(String id, String name) {
    await(id + " is flagged as " + name)
        .atMost(TIMEOUT)
        .until(() -> {
          if (!LONG) {
            check(id);
          }
          return hasFlag(id, name);
        });
  }

  private void awaitHealthy(String id) {
    await(id + " is healthy")
        .atMost(TIMEOUT)
        .until(() -> {
          check(id);
          // The origin becomes healthy only after it has been stable for a while.
          boolean healthy = !LONG || origin(id).path("health").asText().equals("healthy");
          return healthy && !hasFlag(id, "misconfigured") && !hasFlag(id, "credential-refused");
        });
  }

  @Test
  @DisplayName(
      "An origin with a wrong host key or disk receives no writes and causes no client errors")
  void misconfiguredOriginIsIsolated() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      node.rest().post("/api/v1/origins", sftpDefinition());
      node.rest().put("/api/v1/buckets/" + BUCKET, "{\"layout\":{\"k\":4,\"m\":2}}");
      traffic.prepare(store, 12);
      traffic.start(1, 2);
      traffic.await(READS, WRITES);
      traffic.endPhase("baseline");
      changeHostKey();
      swapDisk(node.data());
      if (LONG) {
        changeS3Secret();
      }
      traffic.stopAndVerify(store);
      assertThat(node.rest().deepScanIssues()).isEmpty();
    }
  }

  private String sftpDefinition() {
    return """
    {"id": "box", "origin_type": "sftp", "host": "127.0.0.1", "port": %d, "user": "%s",
     "path": "%s", "key_file": "%s", "known_hosts": "%s"}
    """
        .formatted(
            ssh.port(),
            SshServer.USER,
            ssh.data().resolve("kintsugi"),
            ssh.file("user"),
            ssh.file("known_hosts"));
  }

  private void changeHostKey() throws Exception {
    ssh.kill();
    ssh.restartWithHostKey("other");
    awaitFlag("box", "misconfigured");
    assertThat(origin("box").path("writable").asBoolean()).isFalse();
    traffic.await(READS, WRITES);
    traffic.endPhase("another host key");
    ssh.kill();
    ssh.restartWithHostKey("host");
    awaitHealthy("box");
    traffic.await(READS, WRITES);
    traffic.endPhase("the right host key again");
  }

  private void swapDisk(Path data) throws Exception {
    var originDir = data.resolve("origins/disk-2");
    var originalDir = data.resolve("disk-2.right");
    var foreignDir = Files.createDirectory(data.resolve("disk-2.strange"));
    Files.copy(
        data.resolve("origins/disk-3").resolve(OriginMarker.FILE_NAME),
        foreignDir.resolve(OriginMarker.FILE_NAME));
    Files.move(originDir, originalDir);
    Files.move(foreignDir, originDir);
    awaitFlag("disk-2", "misconfigured");
    assertThat(origin("disk-2").path("marker").asText()).isEqualTo("foreign");
    traffic.await(READS, WRITES);
    traffic.endPhase("another disk");
    try (var names = Files.list(originDir)) {
      assertThat(names.map(name -> name.getFileName().toString()))
          .as("files on the foreign disk")
          .containsExactly(OriginMarker.FILE_NAME);
    }
    Files.move(originDir, data.resolve("disk-2.strange"));
    Files.move(originalDir, originDir);
    awaitHealthy("disk-2");
    traffic.await(READS, WRITES);
    traffic.endPhase("the right disk again");
  }

  private void changeS3Secret() throws Exception {
    var directory = Files.createDirectories(temp.resolve("s3"));
    try (var server = ExternalS3Server.startS3Proxy(directory)) {
      node.rest()
          .post(
              "/api/v1/origins",
              """
              {"id": "cloud", "origin_type": "s3", "endpoint": "%s", "bucket": "%s",
               "prefix": "kintsugi", "path_style": true,
               "credentials": {"access_key": "%s", "secret_key": "%s"}}
              """
                  .formatted(
                      server.endpoint(),
                      ExternalS3Server.BUCKET,
                      ExternalS3Server.ACCESS_KEY,
                      ExternalS3Server.SECRET_KEY));
      traffic.await(READS, WRITES);
      traffic.endPhase("S3 origin added");
      try (var rekeyedServer = server.restartWithSecret("another")) {
        awaitFlag("cloud", "credential-refused");
        traffic.await(READS, WRITES);
        traffic.endPhase("another secret");
        assertThat(node.logTail()).doesNotContain(ExternalS3Server.SECRET_KEY + "/");
        try (var restoredServer = rekeyedServer.restartWithSecret(ExternalS3Server.SECRET_KEY)) {
          awaitHealthy("cloud");
          traffic.await(READS, WRITES);
          traffic.endPhase("the right secret again");
          assertThat(restoredServer.isAlive()).isTrue();
          // While clients write, some shards are always waiting for their upload.
          traffic.close();
          assertThat(node.rest().deepScanIssues()).isEmpty();
        }
      }
    }
    // The server is gone, so its shards must be rebuilt.
    node.rest().delete("/api/v1/origins/cloud?force=true");
  }
}
