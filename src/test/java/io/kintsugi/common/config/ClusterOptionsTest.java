package io.kintsugi.common.config;

import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/// Tests the cluster settings and the certificates they refer to (F3).
class ClusterOptionsTest {
  @TempDir private Path directory;

  private static ClusterConfig resolve(String variable, String value) {
    var env =
        new HashMap<>(
            Map.of(
                "KINTSUGI_CLUSTER_ADDRESS", "10.0.0.1",
                "KINTSUGI_PEERS", "10.0.0.1, b:5801",
                "KINTSUGI_CLUSTER_CERTS", "/certs"));
    env.put("KINTSUGI_" + variable, value);
    return requireNonNull(new NodeOptions().resolve(env).cluster());
  }

  @Test
  void nodeWithoutSettingsIsNotClustered() {
    assertThat(new NodeOptions().resolve(Map.of()).cluster()).isNull();
  }

  @Test
  void resolvesDefaultsAndDiscovery() {
    var cluster = resolve("CLUSTER_ADDRESS", "[fd00::1]:6000");
    assertThat(cluster.endpoint()).isEqualTo("[fd00:0:0:0:0:0:0:1]:6000");
    assertThat(cluster.busPort()).isEqualTo(6001);
    assertThat(cluster.peerTimeout()).isEqualTo(Duration.ofSeconds(2));
    assertThat(cluster.peers())
        .isEqualTo(new ClusterConfig.StaticPeers(List.of("10.0.0.1", "b:5801")));
    assertThat(resolve("PEERS", "dns:s.local").peers())
        .isEqualTo(new ClusterConfig.DnsPeers("s.local"));
    assertThat(resolve("PEERS", "kubernetes:s").peers())
        .isEqualTo(new ClusterConfig.KubernetesPeers("s"));
  }

  @ParameterizedTest
  @CsvSource({
    "CLUSTER_ADDRESS, 0.0.0.0, must be a private address",
    "CLUSTER_ADDRESS, 8.8.8.8, must be a private address",
    "CLUSTER_ADDRESS, 100.128.0.1, must be a private address",
    "CLUSTER_ADDRESS, 10.0.0.1:70000, needs a port",
    "CLUSTER_CERTS, '', needs all of",
    "PEERS, http://a, must be a list",
    "PEER_TIMEOUT, 10ms, at least 1s",
    "NODE, a/b, lower-case letters"
  })
  void rejectsInvalidSetting(String variable, String value, String message) {
    assertThatThrownBy(() -> resolve(variable, value))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining(message);
  }

  private ClusterCertificates issue(String authority, String node) {
    var authorityDir = directory.resolve(authority);
    assertThat(new CommandLine(new CertsCommand()).execute(authorityDir.toString(), node)).isZero();
    return ClusterCertificates.load(authorityDir.resolve(node));
  }

  @Test
  void laterCertificatesUseTheSameAuthority() {
    assertThat(issue("one", "a").summarize().issuers())
        .isEqualTo(issue("one", "b").summarize().issuers())
        .isNotEqualTo(issue("two", "a").summarize().issuers());
    assertThat(directory.resolve("one/a/ca.key")).doesNotExist();
    assertThat(SecretFile.isReadableByOthers(directory.resolve("one/ca.key"))).isFalse();
  }

  @Test
  void rejectsCertificateFromAnotherAuthority() throws IOException {
    issue("one", "a");
    issue("two", "a");
    Files.copy(
        directory.resolve("two/ca.pem"), directory.resolve("one/a/ca.pem"), REPLACE_EXISTING);
    assertThatThrownBy(() -> ClusterCertificates.load(directory.resolve("one/a")))
        .hasMessageContaining("was not issued by");
  }
}
