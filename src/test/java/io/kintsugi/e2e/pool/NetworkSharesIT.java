package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.sshd.common.config.keys.KeyUtils;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.S3Object;

/// Adds an SFTP server and an SMB share to a running node with two disks (B1, B9).
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@Tag("long")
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
        var addBox =
            "origins add box sftp host=127.0.0.1 port=%d user=%s path=%s key_file=%s"
                .formatted(
                    ssh.port(), SshServer.USER, ssh.data().resolve("kintsugi"), ssh.file("user"));
        trustHostKey(node, addBox, ssh.file("host.pub"), "is unknown");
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
        ssh.kill();
        ssh.restartWithHostKey("other");
        trustHostKey(node, "origins set box", ssh.file("other.pub"), "has changed");
        assertThat(node.rest().deepScanIssues()).isEmpty();
        assertPasswordNotLeaked(node);
        assertTreeCopesWithItsShare(node, store, samba);
      }
      // Origins added at runtime, and their credentials, survive a restart.
      try (var node = RunningNode.start(data, "--origins", "2");
          var store = new NodeS3Client(node.s3Url())) {
        await("both shares healthy")
            .atMost(TIMEOUT)
            .until(() ->
                health(node, "nas").equals("healthy") && health(node, "box").equals("healthy"));
        assertAllReadable(store);
        assertThat(node.rest().deepScanIssues()).isEmpty();
        assertPasswordNotLeaked(node);
      }
    }
  }

  private void assertTreeCopesWithItsShare(RunningNode node, NodeS3Client store, SambaServer samba)
      throws Exception {
    var root = samba.data().resolve("album");
    var film = NodeS3Client.randomBytes(9, 40_000_000);
    for (var path : List.of("a/@eaDir/x", "a/x", "private/x", "z/#recycle/x", "z/x")) {
      Files.createDirectories(root.resolve(path).getParent());
      Files.write(root.resolve(path), path.equals("a/x") ? film : new byte[1]);
    }
    for (var path = root; path != null && path.startsWith(temp); path = path.getParent()) {
      Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    Files.setPosixFilePermissions(root.resolve("z"), PosixFilePermissions.fromString("rwxrwxrwx"));
    for (var path : List.of("a/@eaDir", "private")) {
      Files.setPosixFilePermissions(
          root.resolve(path), PosixFilePermissions.fromString("rwx------"));
    }
    node.rest()
        .post(
            "/api/v1/origins",
            smbDefinition(samba)
                .replace("\"nas\"", "\"album\", \"role\": \"files\"")
                .replace("\"data\"", "\"guarded\"")
                .replace("\"kintsugi\"", "\"album\""));
    var tree = "{\"sources\": [{\"origin\": \"album\"}], \"writes\": true, \"exclude\": [%s]}";
    node.rest().put("/api/v1/trees/album", tree.formatted(""));

    assertThat(listAlbum(store, "a/")).containsExactly("a/x");
    for (var prefix : List.of("", "private/x")) {
      assertThatThrownBy(() -> listAlbum(store, prefix))
          .hasMessageContainingAll("private/ is unreadable", "--exclude", "503");
    }
    node.rest().put("/api/v1/trees/album", tree.formatted("\"/private\""));
    assertThat(listAlbum(store, "")).containsExactly("a/x", "z/x");
    for (var key : List.of("private/x", "private/", "z/#recycle/x")) {
      assertThatThrownBy(() -> store.get("album", key)).isInstanceOf(NoSuchKeyException.class);
      assertThatThrownBy(() -> store.put("album", key, new byte[0]))
          .hasMessageContaining("excludes");
      assertThatThrownBy(() -> store.client().deleteObject(d -> d.bucket("album").key(key)))
          .hasMessageContaining("excludes");
    }
    for (var key : List.of("z/x", "z/")) {
      store.client().deleteObject(d -> d.bucket("album").key(key));
    }
    assertThat(listAlbum(store, "")).containsExactly("a/x");
    assertThat(root.resolve("z/#recycle/x")).exists();

    try (var download = store.client().getObject(g -> g.bucket("album").key("a/x"))) {
      download.skipNBytes(1);
      samba.kill();
      samba.restart();
      assertThat(Arrays.mismatch(download.readAllBytes(), Arrays.copyOfRange(film, 1, film.length)))
          .isEqualTo(-1);
    }
  }

  private static List<String> listAlbum(NodeS3Client store, String prefix) {
    return store.client().listObjectsV2(l -> l.bucket("album").prefix(prefix)).contents().stream()
        .map(S3Object::key)
        .toList();
  }

  private static void add(RunningNode node, String definition) throws Exception {
    var created = node.rest().post("/api/v1/origins", definition);
    assertThat(created.path("marker").asText()).as(created.toString()).isEqualTo("ours");
    assertThat(created.toString()).doesNotContain(SambaServer.PASSWORD);
  }

  /// The command must fail until it names the fingerprint of the server's key.
  private static void trustHostKey(RunningNode node, String command, Path key, String problem)
      throws Exception {
    var fingerprint = KeyUtils.getFingerPrint(KeyUtils.loadPublicKey(key));
    var option = " --trust-host-key ";
    var refused = cli(node, command);
    assertThat(refused.code()).isNotZero();
    assertThat(refused.err()).contains(problem, option + fingerprint);
    assertThat(cli(node, command + option + "SHA256:other").err()).contains("is not the key");
    var trusted = cli(node, command + option + fingerprint);
    assertThat(trusted.code()).as(trusted.err()).isZero();
    assertThat(trusted.out()).contains("ours");
  }

  private static CliResult cli(RunningNode node, String command) {
    return CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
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
