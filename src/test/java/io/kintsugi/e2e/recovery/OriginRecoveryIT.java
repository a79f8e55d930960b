package io.kintsugi.e2e.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.e2e.support.StoredText;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SshServer;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Loses the system disk, with the data directory, the configuration and the credential files, and
/// recovers the origins and the TLS identity from one local disk (G1). The journal is on SFTP
/// origins only.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@Tag("long")
class OriginRecoveryIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final String ORIGINS = "/api/v1/origins";
  private static final String ROTATED_PASSWORD = "rotated-password";
  private static final List<String> RECOVERED_IDS =
      List.of("box-1", "box-2", "box-3", "disk", "pictures");

  @TempDir private Path temp;
  private SshServer ssh;
  private Path system;
  private Path data;
  private Path disk;
  private Path clusterKey;
  private Path trusted;

  @BeforeEach
  void createOrigins() throws Exception {
    ssh = SshServer.start(Files.createDirectories(temp.resolve("ssh")));
    system = Files.createDirectory(temp.resolve("system"));
    data = system.resolve("data");
    disk = Files.createDirectory(temp.resolve("disk"));
    clusterKey = temp.resolve("cluster.key");
    trusted = temp.resolve("trusted.pem");
    Files.copy(ssh.file("user"), Files.createDirectory(system.resolve("keys")).resolve("user"));
    Files.copy(ssh.file("known_hosts"), system.resolve("known_hosts"));
    for (var id : List.of("box-1", "box-2", "box-3", "pictures", "dropped")) {
      Files.createDirectory(ssh.data().resolve(id));
    }
    Files.writeString(ssh.data().resolve("pictures/cat.jpg"), "a cat");
  }

  @AfterEach
  void stopServer() throws Exception {
    ssh.close();
  }

  @Test
  @DisplayName(
      "G1: remote origins, tree sources and the certificate return after the system disk is lost")
  void recoverCommandRestoresOriginsWithoutConfiguration() throws Exception {
    createStore("");
    loseSystemDisk();
    var lostAt = Instant.now();
    var moved = Files.move(disk, temp.resolve("moved"));

    var result =
        RunningNode.recover(data, List.of("--key-file", clusterKey.toString(), moved.toString()));

    assertThat(result.exitCode()).as("%s", result.lines()).isZero();
    assertThat(data.resolve("tls/cert.pem")).hasSameTextualContentAs(trusted);
    try (var node = RunningNode.start(data, "serve", "--listen", "127.0.0.1")) {
      var live = HttpRequest.newBuilder(URI.create(node.httpUrl() + "/livez")).build();
      try (var http = trusting(trusted).build()) {
        assertThat(http.send(live, BodyHandlers.discarding()).sslSession()).isPresent();
      }
      await("origins restored")
          .atMost(TIMEOUT)
          .until(() ->
              new NodeDatabase(data).query("SELECT origin_id FROM recovered_origin").isEmpty());
      var knownRoots = "SELECT origin_id FROM file_root WHERE detected_at < '%s'".formatted(lostAt);
      assertThat(new NodeDatabase(data).query(knownRoots)).contains("pictures");
    }
    // Development mode needs no token.
    var config = Files.writeString(system.resolve("new.toml"), diskTable("disk", moved));
    try (var node = start(config)) {
      var rest = client(node, trusted);
      assertRecovered(rest, RECOVERED_IDS);
      assertThat(rest.get(ORIGINS + "/disk").path("path").asText()).isEqualTo(moved.toString());
    }
  }

  @Test
  void rebuildOfRunningNodeRestoresOriginsAndReplacesProvisionalCertificate() throws Exception {
    try (var s3 = ExternalS3Server.startS3Proxy(Files.createDirectories(temp.resolve("s3")))) {
      createStore(
          """
          [[origins]]
          id = "cloud"
          kind = "s3"
          endpoint = "%s"
          bucket = "%s"
          access_key_file = "%s"
          secret_key_file = "%s"
          """
              .formatted(
                  s3.endpoint(),
                  ExternalS3Server.BUCKET,
                  Files.writeString(system.resolve("access"), ExternalS3Server.ACCESS_KEY),
                  Files.writeString(system.resolve("secret"), ExternalS3Server.SECRET_KEY)));
      assertNoFileContains(
          List.of(s3.bucketDirectory(), disk, ssh.data()), List.of(ExternalS3Server.SECRET_KEY));
      loseSystemDisk();
      Files.copy(clusterKey, Files.createDirectories(data).resolve("cluster.key"));
      // One origin is configured again, but its key is gone.
      var config =
          Files.writeString(
              system.resolve("new.toml"), diskTable("disk", disk) + sftpTable("box-1"));
      var certificate = data.resolve("tls/cert.pem");

      try (var node = start(config)) {
        assertThat(Files.readString(certificate)).isNotEqualTo(Files.readString(trusted));
        client(node, certificate).post("/admin/catalog/rebuild", "{}");

        var rest = client(node, trusted);
        var rebuild =
            await("rebuild ended, seen with the old certificate")
                .atMost(TIMEOUT)
                .ignoreExceptions()
                .until(
                    () -> rest.get("/admin/catalog").path("rebuild"),
                    state -> state.hasNonNull("ended"));
        assertThat(rebuild.path("phase").asText()).as("%s", rebuild).isEqualTo("done");
        assertThat(certificate).hasSameTextualContentAs(trusted);
        var ids = new ArrayList<>(RECOVERED_IDS);
        ids.add("cloud");
        assertRecovered(rest, ids);
      }

      // A deleted identity is replaced on purpose, and the new one is journaled.
      OwnerOnlyFiles.deleteRecursively(data.resolve("tls"));
      try (var node = start(config)) {
        assertThat(Files.readString(certificate)).isNotEqualTo(Files.readString(trusted));
        Files.copy(certificate, trusted, StandardCopyOption.REPLACE_EXISTING);
        node.killJvmAndPostgres();
      }
      loseSystemDisk();
      var result =
          RunningNode.recover(data, List.of("--key-file", clusterKey.toString(), disk.toString()));
      assertThat(result.exitCode()).as("%s", result.lines()).isZero();
      assertThat(certificate).hasSameTextualContentAs(trusted);
    }
  }

  /// Ends with a crash right after a credential was changed.
  private void createStore(String moreOrigins) throws Exception {
    var kept =
        "[origin_access]\ncredential_dirs = ['%s']\n".formatted(system.resolve("keys"))
            + diskTable("disk", disk)
            + "priority = 500\ndomain = 'shelf'\n"
            + sftpTable("box-1")
            + sftpTable("box-2")
            + sftpTable("pictures")
            + "role = 'files'\n"
            + moreOrigins;
    var config =
        Files.writeString(
            system.resolve("kintsugi.toml"), kept + sftpTable("dropped") + "role = 'files'\n");
    try (var node = start(config, "--watch")) {
      Files.copy(data.resolve("cluster.key"), clusterKey);
      Files.copy(data.resolve("tls/cert.pem"), trusted);
      var rest = client(node, trusted);
      rest.put("/api/v1/trees/family", "{\"sources\":[{\"origin\":\"pictures\"}]}");
      rest.post(
          ORIGINS,
          """
          {"id": "box-3", "origin_type": "sftp", "host": "127.0.0.1", "port": %d, "user": "%s",
           "path": "%s", "key_file": "%s", "known_hosts": "%s"}
          """
              .formatted(
                  ssh.port(),
                  SshServer.USER,
                  ssh.data().resolve("box-3"),
                  system.resolve("keys/user"),
                  system.resolve("known_hosts")));
      Files.writeString(config, kept);
      await("removed origin forgotten")
          .atMost(TIMEOUT)
          .until(() ->
              !new NodeDatabase(data)
                  .query("SELECT origin_id FROM recorded_origin")
                  .contains("dropped"));
      rest.patch(
          ORIGINS + "/box-2",
          "{\"credentials\":{\"password\":\"%s\"}}".formatted(ROTATED_PASSWORD));
      node.killJvmAndPostgres();
    }
    var secrets = new ArrayList<>(List.of(ROTATED_PASSWORD, "PRIVATE KEY"));
    secrets.add(Files.readAllLines(ssh.file("user")).get(3));
    secrets.add(Files.readAllLines(data.resolve("tls/key.pem")).get(1));
    assertNoFileContains(List.of(disk, ssh.data()), secrets);
    try (var files = Files.list(disk.resolve("journal"))) {
      for (var file : files.filter(file -> !file.endsWith("membership")).toList()) {
        Files.delete(file);
      }
    }
  }

  private void loseSystemDisk() throws Exception {
    OwnerOnlyFiles.deleteRecursively(system);
    Files.createDirectory(system);
  }

  private static void assertRecovered(NodeRestClient rest, List<String> ids) throws Exception {
    var origins = new TreeMap<String, JsonNode>();
    await("all origins healthy")
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          origins.clear();
          rest.get(ORIGINS)
              .path("origins")
              .forEach(origin -> origins.put(origin.path("id").asText(), origin));
          assertThat(origins.keySet()).containsExactlyInAnyOrderElementsOf(ids);
          assertThat(origins.values())
              .allSatisfy(origin ->
                  assertThat(origin.path("health").asText()).as("%s", origin).isEqualTo("healthy"));
        });
    for (var id : ids) {
      assertThat(rest.get(ORIGINS + "/" + id).findValuesAsText("source"))
          .containsExactly("runtime");
    }
    var disk = rest.get(ORIGINS + "/disk");
    assertThat(disk.path("priority").asInt()).isEqualTo(500);
    assertThat(disk.path("domain").asText()).isEqualTo("shelf");
    assertThat(rest.get(ORIGINS + "/box-2").toString())
        .contains("\"password\"", "private_key", "host_keys")
        .doesNotContain(ROTATED_PASSWORD, "key_file");
    assertThat(rest.get("/api/v1/trees/family/files").toString()).contains("cat.jpg");
  }

  private static void assertNoFileContains(List<Path> roots, List<String> secrets)
      throws Exception {
    for (var root : roots) {
      try (var files = Files.walk(root)) {
        for (var file : files.filter(Files::isRegularFile).toList()) {
          assertThat(StoredText.read(file)).as("%s", file).doesNotContain(secrets);
        }
      }
    }
  }

  private RunningNode start(Path config, String... moreFlags) {
    var flags = new ArrayList<>(List.of("--tls", "on", "--config", config.toString()));
    flags.addAll(List.of(moreFlags));
    return RunningNode.start(data, flags.toArray(String[]::new));
  }

  private static HttpClient.Builder trusting(Path certificate) throws Exception {
    return HttpClient.newBuilder().sslContext(TestCertificates.trusting(certificate));
  }

  private static NodeRestClient client(RunningNode node, Path certificate) throws Exception {
    return new NodeRestClient(node.httpUrl(), trusting(certificate));
  }

  private static String diskTable(String id, Path path) {
    return "[[origins]]\nid = '%s'\npath = '%s'\n".formatted(id, path);
  }

  private String sftpTable(String id) {
    return """
    [[origins]]
    id = "%s"
    kind = "sftp"
    host = "127.0.0.1"
    port = %d
    user = "%s"
    path = "%s"
    key_file = "%s"
    known_hosts = "%s"
    """
        .formatted(
            id,
            ssh.port(),
            SshServer.USER,
            ssh.data().resolve(id),
            system.resolve("keys/user"),
            system.resolve("known_hosts"));
  }
}
