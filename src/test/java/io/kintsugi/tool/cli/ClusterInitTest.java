package io.kintsugi.tool.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.dataformat.toml.TomlMapper;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.NodeCommands;
import io.kintsugi.common.config.NodeOptions;
import io.kintsugi.common.config.SecretFile;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Checks the files that `kintsugi cluster init` writes, without starting their services.
class ClusterInitTest {
  private static final String THREE = "n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3";
  private static final String SERVER_AUTH = "1.3.6.1.5.5.7.3.1";

  @TempDir private static Path shared;
  private static CliResult firstRun;
  @TempDir private Path directory;

  @BeforeAll
  static void generate() {
    firstRun = init(shared, THREE + " --tls-names s3.example.org,10.0.0.100");
  }

  private static CliResult init(Path output, String arguments) {
    return CliResult.run(
        Map.of(), ("cluster init --output " + output + " " + arguments).split(" ", -1));
  }

  private static Map<String, String> readTree(Path root) throws IOException {
    var contents = new TreeMap<String, String>();
    try (var files = Files.walk(root)) {
      for (var file : files.filter(Files::isRegularFile).toList()) {
        contents.put(root.relativize(file).toString(), Files.readString(file));
      }
    }
    return contents;
  }

  private static X509Certificate certificate(String file) throws Exception {
    var pem = Files.readString(shared.resolve(file)).replaceAll("(?s)-----BEGIN PRIVATE.*", "");
    return (X509Certificate)
        CertificateFactory.getInstance("X.509")
            .generateCertificate(new ByteArrayInputStream(pem.getBytes(StandardCharsets.UTF_8)));
  }

  private static boolean trusts(String authority, String file) throws Exception {
    try {
      certificate(file).verify(certificate(authority).getPublicKey());
      return true;
    } catch (GeneralSecurityException _) {
      return false;
    }
  }

  private List<String> disksOf(String machine) throws IOException {
    var file = directory.resolve(machine + "/etc/kintsugi/kintsugi.toml");
    return new TomlMapper().readTree(file.toFile()).path("origins").findValuesAsText("path");
  }

  @Test
  void printsNextStepsAndNoSecret() throws IOException {
    assertThat(firstRun.code()).as(firstRun.err()).isZero();
    assertThat(firstRun.out()).contains("apt install", "install --new", "kintsugi cluster found");
    for (var secret : readTree(shared.resolve("secrets")).values()) {
      assertThat(firstRun.out() + firstRun.err()).doesNotContain(secret.strip());
    }
  }

  @Test
  void nodeAcceptsItsSettings() throws IOException {
    var etc = shared.resolve("n2/etc/kintsugi");
    var toml = directory.resolve("kintsugi.toml");
    Files.writeString(
        toml,
        Files.readString(etc.resolve("kintsugi.toml")).replace("/etc/kintsugi", etc.toString()));
    NodeOptions options = NodeCommands.parser("serve").getCommand();

    var config = options.resolve(Map.of("KINTSUGI_CONFIG", toml.toString()));

    assertThat(config.node()).isEqualTo("n2");
    assertThat(config.shardOrigins()).hasSize(4);
    assertThat(config.postgresUri())
        .contains("@10.0.0.1:5442,10.0.0.2:5442,10.0.0.3:5442/", "sslmode=verify-full");
    ClusterCertificates.load(Objects.requireNonNull(config.cluster()).certificatesDir());
    assertThat(shared.resolve("n2/etc/systemd/system/kintsugi.service"))
        .content()
        .startsWith(Files.readString(Path.of("deploy/kintsugi.service")));
  }

  @Test
  void commitsAreStrictlySynchronous() throws IOException {
    var file = shared.resolve("n1/etc/kintsugi/patroni/patroni.yml");
    var settings = new YAMLMapper().readTree(file.toFile()).at("/bootstrap/dcs");

    assertThat(settings.path("synchronous_mode").asBoolean()).isTrue();
    assertThat(settings.path("synchronous_mode_strict").asBoolean()).isTrue();
    // Patroni 4 would change other values.
    assertThat(settings.path("ttl").asInt())
        .isGreaterThanOrEqualTo(20)
        .isGreaterThanOrEqualTo(
            settings.path("loop_wait").asInt() + 2 * settings.path("retry_timeout").asInt());
  }

  @Test
  void servicesOfTheDatabaseAdmitOnlyAuthenticatedTls() throws IOException {
    var machine = shared.resolve("n1/etc/kintsugi");
    var patroni = new YAMLMapper().readTree(machine.resolve("patroni/patroni.yml").toFile());

    assertThat(patroni.at("/restapi/verify_client").asText()).isEqualTo("required");
    assertThat(patroni.findPath("pg_hba"))
        .isNotEmpty()
        .allMatch(line -> line.asText().matches("local .*|hostssl .* scram-sha-256"));
    assertThat(Files.readString(machine.resolve("bin/start-etcd")))
        .contains(" --client-cert-auth", " --peer-client-cert-auth");
  }

  @Test
  void patroniDoesNotDependOnEtcdMemberOfAnotherMachine() throws IOException {
    var file = shared.resolve("n2/etc/kintsugi/patroni/patroni.yml");
    var etcd = new YAMLMapper().readTree(file.toFile()).path("etcd3");

    assertThat(etcd.path("hosts").toString()).isEqualTo("[\"10.0.0.2:2479\"]");
    assertThat(etcd.path("use_proxies").asBoolean()).isTrue();
  }

  @Test
  void onlyOwnerCanReadSecretsAndAuthorityKeysStayBehind() throws IOException {
    assertThat(readTree(shared).keySet())
        .filteredOn(file -> SecretFile.isReadableByOthers(shared.resolve(file)))
        .containsExactly("ca.pem");
    var machineFiles = String.join("", readTree(shared.resolve("n1")).values());
    for (var authority : List.of("https", "bus", "database")) {
      assertThat(machineFiles)
          .doesNotContain(Files.readString(shared.resolve("secrets/" + authority + "/ca.key")));
    }
    assertThat(machineFiles).doesNotContain("{{");
  }

  @Test
  void clientsTrustEveryMachineWithOneFile() throws Exception {
    for (int i = 1; i <= 3; i++) {
      var file = "n" + i + "/etc/kintsugi/haproxy/https.pem";
      var proxy = certificate(file);
      assertThat(trusts("ca.pem", file)).isTrue();
      assertThat(trusts("ca.pem", "n" + i + "/etc/kintsugi/node/https.pem")).isTrue();
      assertThat(Files.readString(shared.resolve("n" + i + "/etc/kintsugi/node/https.pem")))
          .endsWith(Files.readString(shared.resolve("ca.pem")));
      assertThat(proxy.getSubjectAlternativeNames())
          .<Object>map(name -> name.get(1))
          .containsExactly("10.0.0." + i, "s3.example.org", "10.0.0.100");
      assertThat(
              Duration.between(proxy.getNotBefore().toInstant(), proxy.getNotAfter().toInstant()))
          .isEqualTo(Duration.ofDays(825));
      assertThat(certificate("n" + i + "/etc/kintsugi/node/https.pem").getNotAfter())
          .as("the date that the node warns of")
          .isEqualTo(proxy.getNotAfter());
      assertThat(proxy.getExtensionValue("2.5.29.35")).as("authority key identifier").isNotNull();
    }
  }

  @Test
  void certificatesWithoutAlertNeverExpire() throws Exception {
    var names =
        List.of("etcd/etcd", "etcd/ca", "patroni/patroni", "patroni/postgres", "haproxy/ca");
    for (var name : names) {
      assertThat(certificate("n1/etc/kintsugi/" + name + ".pem").getNotAfter())
          .as(name)
          .isEqualTo(ClusterCertificates.NO_EXPIRY);
    }
  }

  @Test
  void certificateOfOneServiceDoesNotOpenAnother() throws Exception {
    var etc = "n1/etc/kintsugi/";
    for (var other : List.of("haproxy/https", "node/https", "etcd/etcd", "patroni/patroni")) {
      assertThat(trusts(etc + "node/bus/ca.pem", etc + other + ".pem")).as(other).isFalse();
    }
    for (var other : List.of("haproxy/https", "node/https", "node/bus/node")) {
      for (var authority : List.of("etcd/ca.pem", "patroni/ca.pem", "node/database-ca.pem")) {
        assertThat(trusts(etc + authority, etc + other + ".pem")).as(other).isFalse();
      }
    }
    assertThat(trusts(etc + "node/database-ca.pem", etc + "patroni/postgres.pem")).isTrue();
    assertThat(certificate(etc + "patroni/postgres.pem").getExtendedKeyUsage())
        .containsExactly(SERVER_AUTH);
  }

  @Test
  void laterRunKeepsSecretsAndOptionsAndRenewsCertificates() throws IOException {
    init(directory, THREE + " --disks /srv/a,/srv/b --disks n2=/data");
    var secrets = readTree(directory.resolve("secrets"));
    var certificate = directory.resolve("n1/etc/kintsugi/haproxy/https.pem");
    var oldCertificate = Files.readString(certificate);

    var result = init(directory, "n1=10.0.0.1 n2=10.0.0.2 n4=10.0.0.4 n5=10.0.0.5");

    assertThat(result.out()).contains("Reused the secrets", "--replace").doesNotContain("found");
    assertThat(result.err()).contains("n3 is no longer listed", "4 survive no more losses than 3");
    assertThat(readTree(directory.resolve("secrets"))).isEqualTo(secrets);
    assertThat(certificate).content().isNotEqualTo(oldCertificate);
    assertThat(disksOf("n2")).containsExactly("/data");
    assertThat(disksOf("n4")).containsExactly("/srv/a", "/srv/b");
    assertThat(directory.resolve("n1/etc/kintsugi/node/postgres.uri"))
        .content()
        .contains("10.0.0.4")
        .doesNotContain("10.0.0.3");
  }

  @Test
  void everyLaterRunInstallsTheUsersOwnCertificate() throws IOException {
    init(directory, THREE);
    var own = directory.resolve("secrets/haproxy.pem");
    var pem = Files.readString(shared.resolve("n1/etc/kintsugi/haproxy/https.pem"));
    Files.writeString(own, pem.replaceAll("(?s)-----BEGIN PRIVATE.*", ""));
    assertThat(init(directory, THREE).err()).contains("haproxy.pem must contain");

    Files.writeString(own, pem);
    init(directory, "n1=10.0.0.1 n2=10.0.0.2 n4=10.0.0.4");

    assertThat(directory.resolve("n1/etc/kintsugi/haproxy/https.pem")).hasContent(pem);
    assertThat(directory.resolve("n4/etc/kintsugi/haproxy/https.pem")).hasContent(pem);
  }

  @ParameterizedTest
  @CsvSource({"secrets/cluster.key", "secrets/bus/ca.pem", "secrets/https/ca.key", "secrets"})
  void neverReplacesMissingSecret(String missing) throws IOException {
    init(directory, THREE);
    Files.move(directory.resolve(missing), directory.resolve("moved"));
    var before = readTree(directory);

    var result = init(directory, THREE);

    assertThat(result.code()).isEqualTo(2);
    assertThat(result.err()).contains(missing);
    assertThat(readTree(directory)).isEqualTo(before);
  }

  @Test
  void interruptedFirstRunCanBeRepeated() throws IOException {
    Files.createFile(
        Files.createDirectory(directory.resolve("secrets.draft")).resolve("s3.secret"));

    assertThat(init(directory, THREE + " --json").json().path("created").asBoolean()).isTrue();
  }

  @Test
  void refusesDirectoryOfAnotherCluster() {
    var result = init(shared, "n1=10.1.0.1 n2=10.1.0.2 n3=10.1.0.3");

    assertThat(result.err()).contains("secrets of the cluster at 10.0.0.1");
  }

  @Test
  void bracketsIpv6Addresses() {
    init(directory, "n1=fd00::1 n2=[fd00::2] n3=fd00::3");

    assertThat(directory.resolve("n1/etc/kintsugi/node/postgres.uri"))
        .content()
        .contains("@[fd00:0:0:0:0:0:0:1]:5442,[fd00:0:0:0:0:0:0:2]:5442,");
  }

  @Test
  void resolvesHostNameOnce() throws IOException {
    init(directory, "n1=localhost n2=127.0.0.2 n3=127.0.0.3");

    assertThat(directory.resolve("n2/etc/kintsugi/kintsugi.toml"))
        .content()
        .contains(InetAddress.getByName("localhost").getHostAddress() + ":5701")
        .doesNotContain("localhost");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "--json | at least three machines",
        "n3 | NAME=ADDRESS",
        "N3=10.0.0.3 | lower-case letters",
        "../x=10.0.0.3 | lower-case letters",
        "secrets=10.0.0.3 | cannot be named",
        "n2=10.0.0.3 | have the name n2",
        "n3=10.0.0.2 | have the address 10.0.0.2",
        "n3=10.0.3 | must be an IP address or a host name",
        "n3=10.0.0.300 | must be an IP address or a host name",
        "n3=10.0.0.3:5701 | without a port",
        "n3=8.8.8.8 | private network",
        "n3=0.0.0.0 | private network",
        "n3=127.0.1.1 | cannot reach n3",
        "n3=fd00::3 | all use IPv4",
        "n3=10.0.0.3 --disks mnt/a | absolute paths",
        "n3=10.0.0.3 --disks /mnt/$(id) | absolute paths",
        "n3=10.0.0.3 --disks /mnt/a,/mnt/a/b | overlap",
        "n3=10.0.0.3 --disks /mnt/a,/mnt-a | origin id mnt-a",
        "n3=10.0.0.3 --disks /var/lib/kintsugi/a | overlaps the data",
        "n3=10.0.0.3 --disks n4=/mnt/a | not listed",
        "n3=10.0.0.3 --tls-names a/b | --tls-names must list",
      })
  void invalidInputWritesNothing(String arguments, String message) {
    var result = init(directory, "n1=10.0.0.1 n2=10.0.0.2 " + arguments);

    assertThat(result.code()).isEqualTo(2);
    assertThat(result.err()).contains(message);
    assertThat(directory).isEmptyDirectory();
  }
}
