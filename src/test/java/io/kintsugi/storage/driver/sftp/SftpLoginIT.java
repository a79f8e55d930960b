package io.kintsugi.storage.driver.sftp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ServerProcess;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.storage.driver.support.ConnectionPool;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Checks that host keys, user keys and certificates work as they do with OpenSSH's own client.
class SftpLoginIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /// The default one takes most of the time of these many logins.
  private static final String CHEAP_KEY_EXCHANGE = "KexAlgorithms curve25519-sha256";

  @TempDir private Path directory;
  private SshServer server;
  private String name;

  @BeforeEach
  void start() throws Exception {
    server = SshServer.start(directory, CHEAP_KEY_EXCHANGE);
    name = "[127.0.0.1]:" + server.port();
  }

  @AfterEach
  void stop() {
    server.close();
  }

  @Test
  void acceptsAnyOneListedKey() throws Exception {
    for (var key : List.of("host", "host_ecdsa", "host_rsa")) {
      assertAccepted(line(name, key));
    }
    ServerProcess.run("", "/usr/bin/ssh-keygen", "-H", "-f", "" + server.file("hosts"));
    assertThat(server.file("hosts")).content().startsWith("|1|");
    assertAccepted(Files.readString(server.file("hosts")));
    assertAccepted(
        "# a comment\n\nnonsense\n|1|x y z\n%s ssh-ed25519 AAAAC3Nz\n%s ssh-future AAAA\n  %s"
            .formatted(name, name, line(name, "host_rsa").replace(' ', '\t')));
  }

  @Test
  void matchesNamesAndPortsLikeOpenSsh() throws Exception {
    for (var hosts : List.of("127.0.0.1", "*", "[127.0.0.?]:*", "box," + name + ",!127.0.0.2")) {
      assertAccepted(line(hosts, "host_rsa"));
    }
    for (var hosts : List.of("127.0.0.2", "[127.0.0.1]:1", "[*]:*,!" + name, "#x,*")) {
      assertRefused(line(hosts, "host"), "is unknown");
    }
    assertRefused(line("127.0.0.1", "other"), "is unknown");
    assertRefused(line("127.0.0.1", "host") + line(name, "other"), "has changed");
  }

  @Test
  void offersUnknownAndChangedKeysButNotRevokedOnes() throws Exception {
    var offer = name + " " + Files.readString(server.file("host.pub")).split(" ", -1)[0];
    assertThat(assertRefused("", "is unknown")).startsWith(offer);
    assertAccepted(Objects.requireNonNull(assertRefused(line(name, "other"), "has changed")));
    assertThat(assertRefused(line(name, "host") + line("@revoked *", "host"), "revoked")).isNull();
  }

  @Test
  void acceptsValidHostCertificateOfListedAuthority() throws Exception {
    var authority = line("@cert-authority *", "other");
    certifyHost("", "-n", "127.0.0.1");
    assertAccepted(authority);
    assertAccepted(line(name, "host"));
    assertAccepted(line("@cert-authority *", "user") + line(name, "host_rsa"));
    assertRefused(line("@cert-authority *", "user"), "is unknown");
    assertRefused(line(name, "other"), "has changed");
    assertRefused(authority + line("@revoked *", "other"), "revoked");
    assertRefused(authority + line("@revoked *", "host_rsa"), "revoked");
    certifyHost("");
    assertAccepted(authority);
    certifyHost("", "-V", "-2d:-1d");
    assertAccepted(authority + line(name, "host_rsa"));
    assertRefused(authority, "is unknown");
    certifyHost("", "-n", "elsewhere");
    assertRefused(authority, "is unknown");
    certifyHost("KexAlgorithms diffie-hellman-group-exchange-sha256", "-n", "elsewhere");
    // Apache SSHD cannot use any certificate in a group exchange, so the handshake itself fails.
    assertThatThrownBy(() -> assertAccepted(authority)).isInstanceOf(DriverException.class);
  }

  @Test
  void logsInWithEncryptedKeysOfEveryTypeAndFormat() throws Exception {
    for (var kind :
        List.of(
            "ed25519 -a 1",
            "ed25519 -a 1 -Z aes256-gcm@openssh.com",
            "ecdsa -a 1 -b 521",
            "ecdsa -m PEM",
            "ecdsa -m PKCS8",
            "rsa -b 2048 -a 1",
            "rsa -b 2048 -m PEM",
            "rsa -b 2048 -m PKCS8")) {
      var key = server.file(kind.replace(" ", ""));
      SshServer.generateKey(key, ("-N s3cr3t -t " + kind).split(" ", -1));
      Files.write(
          server.file("authorized_keys"),
          Files.readAllBytes(Path.of(key + ".pub")),
          StandardOpenOption.APPEND);
      logIn(settings(key, "s3cr3t", "known_hosts"));
      assertThatThrownBy(() -> logIn(settings(key, "wrong", "known_hosts")))
          .hasMessageContaining("the passphrase does not decrypt");
      assertThatThrownBy(() -> logIn(settings(key, null, "known_hosts")))
          .hasMessageContaining("needs the credential passphrase");
    }
  }

  @Test
  void logsInWithCertificateBesideTheKey() throws Exception {
    restartWith("TrustedUserCAKeys " + server.file("other.pub"));
    for (var key : List.of("host", "host_ecdsa", "host_rsa")) {
      sign(key, "-n", SshServer.USER);
      logIn(settings(server.file(key), null, "known_hosts"));
    }
  }

  @Test
  void resolvesRelativePathsInChroot() throws Exception {
    // Only root can change the root directory, and only to one that nobody else can write to.
    restartWith(
        SshServer.USER.equals("root") ? "ChrootDirectory /usr" : "",
        "ForceCommand internal-sftp -d " + (SshServer.USER.equals("root") ? "/" : "/usr"));
    for (var root : List.of("share", "share/", "~/share")) {
      try (var driver = new SftpDriver(settings(root, server.file("user"), null, "known_hosts"))) {
        assertThat(driver.identity().key()).contains("/share#");
        assertThat(driver.list("openssh")).contains("sshd_config");
      }
    }
  }

  private void certifyHost(String serverOption, String... options) throws Exception {
    var arguments = new ArrayList<>(List.of(options));
    arguments.add("-h");
    sign("host_rsa", arguments.toArray(String[]::new));
    restartWith("HostCertificate " + server.file("host_rsa-cert.pub"), serverOption);
  }

  /// Certifies a key, with `other` as the authority.
  private void sign(String key, String... options) throws Exception {
    var command = new ArrayList<>(List.of("/usr/bin/ssh-keygen", "-I", "test"));
    command.addAll(List.of(options));
    command.addAll(List.of("-s", "" + server.file("other"), "" + server.file(key + ".pub")));
    ServerProcess.run("", command.toArray(String[]::new));
  }

  private void restartWith(String... options) throws Exception {
    server.kill();
    server.configure(String.join("\n", options), CHEAP_KEY_EXCHANGE);
    server.restart();
  }

  private String line(String hosts, String key) throws Exception {
    return hosts + " " + Files.readString(server.file(key + ".pub"));
  }

  private SftpSettings settings(Path key, @Nullable String passphrase, String knownHosts) {
    return settings("", key, passphrase, knownHosts);
  }

  private SftpSettings settings(
      String root, Path key, @Nullable String passphrase, String knownHosts) {
    return new SftpSettings(
        "127.0.0.1",
        server.port(),
        SshServer.USER,
        root,
        null,
        key,
        passphrase == null ? null : new Secret(passphrase),
        server.file(knownHosts),
        ConnectionPoolSettings.DEFAULT,
        null,
        null);
  }

  /// Also repeats the key exchange, as a connection does after an hour or a gigabyte.
  private static void logIn(SftpSettings settings) throws Exception {
    try (var factory = new SftpConnectionFactory(settings)) {
      var connection = new ConnectionPool<>(settings.pool(), factory).run("", false, open -> open);
      connection.session().reExchangeKeys().verify(TIMEOUT);
      assertThat(connection.sftp().stat(".").isDirectory()).isTrue();
    }
  }

  private void assertAccepted(String knownHosts) throws Exception {
    Files.writeString(server.file("hosts"), knownHosts);
    logIn(settings(server.file("user"), null, "hosts"));
  }

  /// Returns the line that is offered for trusting the key.
  private @Nullable String assertRefused(String knownHosts, String reason) throws Exception {
    Files.writeString(server.file("hosts"), knownHosts);
    try (var driver = new SftpDriver(settings(server.file("user"), null, "hosts"))) {
      assertThatThrownBy(driver::identity, "%s", knownHosts)
          .isInstanceOf(DriverException.class)
          .hasMessageContainingAll(reason, "SHA256:");
      var offer = driver.untrustedHostKey();
      return offer == null ? null : offer.knownHostsLine();
    }
  }
}
