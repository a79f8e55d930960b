package io.kintsugi.storage.driver;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.sftp.SftpSettings;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Runs OpenSSH on loopback with all its state in one directory.
public final class SshServer implements AutoCloseable {
  public static final String USER = System.getProperty("user.name");

  private final Path directory;
  private final int port;
  private @Nullable ServerProcess process;

  private SshServer(Path directory, int port) {
    this.directory = directory;
    this.port = port;
  }

  public static SshServer start(Path directory) throws Exception {
    Files.createDirectories(directory.resolve("data"));
    if (USER.equals("root")) {
      // As root, sshd requires its privilege separation directory.
      Files.createDirectories(Path.of("/run/sshd"));
    }
    var server = new SshServer(directory, ServerProcess.freePort());
    for (var key : new String[] {"host", "user", "other"}) {
      ServerProcess.run(
          "", "/usr/bin/ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory + "/" + key);
    }
    Files.copy(directory.resolve("user.pub"), directory.resolve("authorized_keys"));
    Files.writeString(directory.resolve("known_hosts"), server.knownHost("host.pub"));
    Files.writeString(directory.resolve("wrong_hosts"), server.knownHost("other.pub"));
    Files.writeString(
        directory.resolve("sshd_config"),
        """
        Port %d
        ListenAddress 127.0.0.1
        HostKey %s/host
        AuthorizedKeysFile %s/authorized_keys
        PidFile %s/sshd.pid
        StrictModes no
        UsePAM no
        PasswordAuthentication yes
        PermitRootLogin yes
        MaxStartups 100
        Subsystem sftp internal-sftp
        """
            .formatted(server.port, directory, directory, directory));
    server.restart();
    return server;
  }

  private String knownHost(String publicKey) throws IOException {
    var fields = Files.readString(directory.resolve(publicKey)).split(" ", -1);
    return "[127.0.0.1]:%d %s %s%n".formatted(port, fields[0], fields[1]);
  }

  /// Restarts the server with the given host key.
  ///
  /// @param key `host` or `other`
  public void restartWithHostKey(String key) throws Exception {
    var file = directory.resolve("sshd_config");
    var lines = Files.readString(file);
    Files.writeString(
        file, lines.replaceFirst("(?m)^HostKey .*$", "HostKey " + directory.resolve(key)));
    restart();
  }

  /// Starts the server again with the same port and data.
  public void restart() throws Exception {
    process =
        ServerProcess.start(
            directory.resolve("sshd.log"),
            "/usr/sbin/sshd",
            "-D",
            "-e",
            "-f",
            directory.resolve("sshd_config").toString());
    process.awaitPort(port);
  }

  public ServerProcess process() {
    return Objects.requireNonNull(process);
  }

  public int port() {
    return port;
  }

  /// Writes a node configuration that lets the API use this server's keys, and returns its path.
  public String writeNodeConfig() throws IOException {
    var toml = "[origin_access]\ncredential_dirs = [\"" + directory + "\"]\n";
    return Files.writeString(file("kintsugi.toml"), toml).toString();
  }

  /// Returns a generated file, such as a key or known_hosts.
  public Path file(String name) {
    return directory.resolve(name);
  }

  /// Returns the parent directory for origin roots.
  public Path data() {
    return directory.resolve("data");
  }

  public SftpSettings settings(String root) {
    return new SftpSettings(
        "127.0.0.1",
        port,
        USER,
        data() + "/" + root,
        null,
        file("user"),
        null,
        file("known_hosts"),
        ConnectionPoolSettings.DEFAULT);
  }

  public SftpSettings settings(String root, Duration timeout) {
    var defaults = settings(root);
    return new SftpSettings(
        defaults.host(),
        defaults.port(),
        defaults.user(),
        defaults.root(),
        null,
        defaults.keyFile(),
        null,
        defaults.knownHosts(),
        defaults.pool().withTimeout(timeout));
  }

  public SftpSettings withPassword(String root, String password) {
    var defaults = settings(root);
    return new SftpSettings(
        defaults.host(),
        defaults.port(),
        defaults.user(),
        defaults.root(),
        new Secret(password),
        null,
        null,
        defaults.knownHosts(),
        defaults.pool());
  }

  public SftpSettings withFiles(String root, Path keyFile, Path knownHosts) {
    var defaults = settings(root);
    return new SftpSettings(
        defaults.host(),
        defaults.port(),
        defaults.user(),
        defaults.root(),
        null,
        keyFile,
        null,
        knownHosts,
        defaults.pool());
  }

  public void kill() {
    process().kill();
  }

  @Override
  public void close() {
    process().kill();
  }
}
