package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.e2e.fault.PowerCutDisks.FileSystem;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.RunningNode;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Cuts the power during and right after the first `serve`, when the node creates its key, its
/// database and its credentials. See docs/design/fault-testing.md.
@ExtendWith(NodeLogs.class)
class FirstStartPowerLossScenario {
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final String FIRST_MARKER = "origins/disk-1/" + OriginMarker.FILE_NAME;

  /// Files whose appearance marks the steps of a first start.
  private static final List<String> MILESTONES =
      List.of(
          "postgres/password",
          "postgres/data",
          "postgres/data/postmaster.pid",
          "cluster.key",
          FIRST_MARKER,
          "store-id");

  private static final List<String> IDENTITY_FILES =
      List.of("cluster.key", "store-id", "tls/cert.pem", "tls/key.pem", FIRST_MARKER);

  @TempDir private Path directory;

  @ParameterizedTest(name = "data directory on {0}, interrupted: {1}")
  @CsvSource({"EXT4,false", "XFS,false", "EXT4,true", "XFS,true"})
  void storeKeepsItsKeyAndCredentials(FileSystem dataFileSystem, boolean interrupted)
      throws Exception {
    var random = new Random(Long.getLong("kintsugi.seed", 1) + dataFileSystem.name().hashCode());
    try (var disks = new PowerCutDisks(directory, dataFileSystem);
        var node = RunningNode.beginFirstStart(disks.data(), serveFlags(disks))) {
      for (var milestone : interrupted ? MILESTONES : List.<String>of()) {
        var file = disks.data().resolve(milestone);
        await(milestone)
            .atMost(TIMEOUT)
            .pollInterval(Duration.ofMillis(5))
            .failFast("The node has exited", () -> !node.isAlive())
            .until(() -> Files.exists(file));
        disks.cut(node, random);
        System.out.printf("%s cut when %s appeared%n", dataFileSystem, milestone);
        node.beginRestart();
      }
      node.awaitReady();
      var identity = readIdentity(disks.data());
      disks.cut(node, random);
      System.out.printf("%s cut when the first start was complete%n", dataFileSystem);

      node.restart();

      assertThat(readIdentity(disks.data())).isEqualTo(identity);
      var trust = TestCertificates.trusting(disks.data().resolve("tls/cert.pem"));
      var rest =
          new NodeRestClient(
              node.httpUrl(),
              HttpClient.newBuilder().sslContext(trust),
              printedOnce(node, "KINTSUGI_TOKEN"));
      assertThat(rest.get("/api/v1/keys").toString())
          .contains(printedOnce(node, "AWS_ACCESS_KEY_ID"));
      await("a healthy node")
          .atMost(TIMEOUT)
          .untilAsserted(() -> {
            var health = new JsonObject(rest.text("/api/v1/health"));
            assertThat(health.getString("status")).as("%s", health).isEqualTo("healthy");
          });
      assertThat(rest.get("/api/v1/origins").findValuesAsText("id")).hasSize(PowerCutDisks.ORIGINS);
    }
  }

  private static String[] serveFlags(PowerCutDisks disks) {
    var flags = new ArrayList<>(List.of("serve", "--listen", "127.0.0.1", "--grpc-port", "0"));
    flags.addAll(List.of("--verticles", Path.of("verticles.json").toAbsolutePath().toString()));
    for (int number = 1; number <= PowerCutDisks.ORIGINS; number++) {
      flags.add(disks.origin(number).toString());
    }
    return flags.toArray(String[]::new);
  }

  private static Map<String, String> readIdentity(Path data) throws IOException {
    var contents = new TreeMap<String, String>();
    for (var name : IDENTITY_FILES) {
      contents.put(name, Files.readString(data.resolve(name)));
    }
    return contents;
  }

  private static String printedOnce(RunningNode node, String name) {
    var lines = node.outputLines().stream().filter(line -> line.contains(name + "=")).toList();
    assertThat(lines).hasSize(1);
    return lines.getFirst().split("=", 2)[1];
  }
}
