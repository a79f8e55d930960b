package io.kintsugi.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Adds an SFTP server and an SMB share to a running node with two disks (B1, B9).
@ExtendWith(NodeLogs.class)
class NetworkSharesIT {
  private static final String BUCKET = "shares";
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final int OBJECTS = 4;
  private static final int BYTES = 1_500_000;

  @TempDir private Path temp;

  @Test
  @DisplayName("B1: network shares store shards and recover from outages")
  void sharesStoreShardsAndRecoverFromOutage() throws Exception {
    var data = temp.resolve("data");
    try (var ssh = SshServer.start(Files.createDirectories(temp.resolve("ssh")));
        var samba = SambaServer.start(Files.createDirectories(temp.resolve("smb")))) {
      Files.createDirectory(ssh.data().resolve("kintsugi"));
      Files.createDirectory(samba.data().resolve("kintsugi"));
      try (var node = RunningNode.start(data, "--origins", "2", "--config", ssh.writeNodeConfig());
          var store = new NodeS3Client(node.s3Url())) {
        add(node, sftpDefinition(ssh));
        add(node, smbDefinition(samba));
        node.rest().put("/api/v1/buckets/" + BUCKET, "{\"layout\":{\"k\":2,\"m\":2}}");
        for (int i = 0; i < OBJECTS; i++) {
          store.put(BUCKET, "object-" + i, NodeS3Client.randomBytes(i, BYTES));
        }
        node.rest().awaitFullRedundancy();
        assertThat(countShards(ssh.data()))
            .as("on the SFTP server")
            .isGreaterThanOrEqualTo(OBJECTS);
        assertThat(countShards(samba.data()))
            .as("on the SMB share")
            .isGreaterThanOrEqualTo(OBJECTS);
        assertAllReadable(store);
        assertThat(node.rest().deepScanIssues()).isEmpty();

        ssh.kill();
        assertAllReadable(store);
        ssh.restart();
        await("SFTP origin recovered")
            .atMost(TIMEOUT)
            .until(() -> health(node, "box").equals("healthy"));
        assertThat(node.rest().deepScanIssues()).isEmpty();
        assertPasswordNotLeaked(node);
      }
      // Origins added at runtime, and their credentials, survive a restart.
      try (var node = RunningNode.start(data, "--origins", "2");
          var store = new NodeS3Client(node.s3Url())) {
        await("SMB origin healthy")
            .atMost(TIMEOUT)
            .until(() -> health(node, "nas").equals("healthy"));
        assertAllReadable(store);
        assertThat(node.rest().deepScanIssues()).isEmpty();
        assertPasswordNotLeaked(node);
      }
    }
  }

  private static void add(RunningNode node, String definition) throws Exception {
    var created = node.rest().post("/api/v1/origins", definition);
    assertThat(created.path("marker").asText()).as(created.toString()).isEqualTo("ours");
    assertThat(created.toString()).doesNotContain(SambaServer.PASSWORD);
  }

  private static String sftpDefinition(SshServer server) {
    return """
    {"id": "box", "origin_type": "sftp", "host": "127.0.0.1", "port": %d, "user": "%s",
     "path": "%s", "key_file": "%s", "known_hosts": "%s"}
    """
        .formatted(
            server.port(),
            SshServer.USER,
            server.data().resolve("kintsugi"),
            server.file("user"),
            server.file("known_hosts"));
  }

  private static String smbDefinition(SambaServer server) {
    return """
    {"id": "nas", "origin_type": "smb", "host": "127.0.0.1", "port": %d, "share": "data",
     "user": "%s", "path": "kintsugi", "credentials": {"password": "%s"}}
    """
        .formatted(server.port(), SshServer.USER, SambaServer.PASSWORD);
  }

  private static String health(RunningNode node, String id) throws Exception {
    return node.rest().get("/api/v1/origins/" + id).path("health").asText();
  }

  private static long countShards(Path directory) throws Exception {
    try (var files = Files.walk(directory)) {
      return files
          .filter(path -> path.getFileName().toString().matches("[0-9a-f]{32}\\.[0-9]{2}\\..*"))
          .count();
    }
  }

  private static void assertPasswordNotLeaked(RunningNode node) throws Exception {
    assertThat(node.logTail()).doesNotContain(SambaServer.PASSWORD);
    assertThat(node.rest().get("/api/v1/origins").toString()).doesNotContain(SambaServer.PASSWORD);
  }

  private static void assertAllReadable(NodeS3Client store) {
    for (int i = 0; i < OBJECTS; i++) {
      assertThat(store.get(BUCKET, "object-" + i)).isEqualTo(NodeS3Client.randomBytes(i, BYTES));
    }
  }
}
