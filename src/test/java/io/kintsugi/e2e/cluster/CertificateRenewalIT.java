package io.kintsugi.e2e.cluster;

import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.e2e.monitoring.AlertsIT;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Follows the guide that changes the certificate authority of the bus node by node (F3).
@Tag("long")
@ExtendWith(NodeLogs.class)
class CertificateRenewalIT {
  private static final List<String> NAMES = List.of("n1", "n2");
  private static final byte[] CONTENT = NodeS3Client.randomBytes(1, 500_000);

  @TempDir Path root;

  @Test
  void authorityChangesNodeByNodeAndItsExpiryIsAnnounced() throws Exception {
    var next = Files.createDirectory(root.resolve("next"));
    var createAuthority =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 10"
            + " -subj /CN=supplied -keyout ca.key -out ca.pem";
    new CommandRunner(next).runChecked(createAuthority.split(" ", -1));
    ClusterCertificates.issue(next, NAMES);
    var nextAuthority = Files.readString(next.resolve("ca.pem"));

    try (var cluster = new RunningCluster(root)) {
      var verticles = AlertsIT.writeFastVerticles(root).toString();
      cluster
          .start(List.of("--origins", "2", "--verticles", verticles), "n1", "n2")
          .awaitOriginsUp(4);
      try (var store = new NodeS3Client(cluster.node("n1").s3Url())) {
        store.createBucket("data");
        store.put("data", "object", CONTENT);
      }
      assertThat(cli(cluster, "nodes")).doesNotContain("expires", "Upgrade");

      var both = Files.readString(root.resolve("certs/ca.pem")) + nextAuthority;
      for (var name : NAMES) {
        Files.writeString(installed(name, "ca.pem"), both);
        restart(cluster, name);
      }
      installCertificate(next, "n1");
      Files.writeString(installed("n1", "ca.pem"), nextAuthority);
      assertThatThrownBy(() -> restart(cluster, "n1"))
          .hasMessageContaining("it does not trust the authority of node n2");
      Files.writeString(installed("n1", "ca.pem"), both);
      for (var name : NAMES) {
        installCertificate(next, name);
        restart(cluster, name);
      }
      for (var name : NAMES) {
        Files.writeString(installed(name, "ca.pem"), nextAuthority);
        restart(cluster, name);
      }

      assertThat(cli(cluster, "nodes")).contains("The bus certificate of n2 expires at");
      await()
          .atMost(Duration.ofMinutes(2))
          .pollInterval(Duration.ofSeconds(1))
          .untilAsserted(() ->
              assertThat(cli(cluster, "alerts"))
                  .contains("certificate of node n2 expires in 9 days"));
      var flags = cluster.flags("old", "--data", cluster.data("old").toString());
      assertThat(RunningNode.runExpectingFailure(root, flags).lines().getLast())
          .contains("from another authority");
    }
  }

  private Path installed(String node, String file) {
    return root.resolve("certs").resolve(node).resolve(file);
  }

  private void installCertificate(Path authority, String node) throws Exception {
    for (var file : List.of("node.pem", "node.key")) {
      Files.copy(authority.resolve(node).resolve(file), installed(node, file), REPLACE_EXISTING);
    }
  }

  private static void restart(RunningCluster cluster, String name) throws Exception {
    cluster.node(name).terminate();
    cluster.node(name).restart();
    cluster.awaitOriginsUp(4);
    try (var store = new NodeS3Client(cluster.node(name).s3Url())) {
      assertThat(store.get("data", "object")).isEqualTo(CONTENT);
    }
  }

  private static String cli(RunningCluster cluster, String command) {
    return CliResult.run(Map.of("KINTSUGI_URL", cluster.node("n1").httpUrl()), command).out();
  }
}
