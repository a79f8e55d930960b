package io.kintsugi.storage.driver;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.sftp.SftpSettings;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Runs OpenSSH on loopback with Debian's shipped configuration and all its state in one directory.
/// It has the three usual host keys, and `known_hosts` lists the Ed25519 one, as after a first
/// `ssh`.
public final class SshServer implements AutoCloseable {
  public static final String USER = System.getProperty("user.name");

  private final Path directory;
  private final int port;
  private @Nullable ServerProcess process;

  private SshServer(Path directory, int port) {
    this.directory = directory;
    this.port = port;
  }

  public static SshServer start(Path directory, String... options) throws Exception {
    Files.createDirectories(directory.resolve("data"));
    if (USER.equals("root")) {
      // As root, sshd requires its privilege separation directory.
      Files.createDirectories(Path.of("/run/sshd"));
    }
    var server = new SshServer(directory, ServerProcess.freePort());
    for (var key : new String[] {"host", "user", "other"}) {
      generateKey(directory.resolve(key), "-t", "ed25519");
    }
    generateKey(directory.resolve("host_ecdsa"), "-t", "ecdsa");
    generateKey(directory.resolve("host_rsa"), "-t", "rsa", "-b", "2048");
    Files.copy(directory.resolve("user.pub"), directory.resolve("authorized_keys"));
    Files.writeString(directory.resolve("known_hosts"), server.knownHost("host.pub"));
    Files.writeString(directory.resolve("wrong_hosts"), server.knownHost("other.pub"));
    server.configure(options);
    server.restart();
    return server;
  }

  /// Writes an unencrypted key, unless the options include `-N`.
  public static void generateKey(Path file, String... options) throws Exception {
    var command = new ArrayList<>(List.of("/usr/bin/ssh-keygen", "-q", "-N", "", "-f", "" + file));
    command.addAll(List.of(options));
    ServerProcess.run("", command.toArray(String[]::new));
  }

  /// Takes effect with the next [#restart]. The user's keys come from a command, because
  /// `StrictModes` refuses a file below `/tmp`. `HOME` keeps the shell that starts the SFTP server
  /// from reading the user's own scripts. Only root can use PAM.
  ///
  /// @param options lines of `sshd_config` that take precedence over the shipped ones
  public void configure(String... options) throws IOException {
    Files.writeString(
        file("sshd_config"),
        """
        Port %1$d
        ListenAddress 127.0.0.1
        HostKey %2$s/host
        HostKey %2$s/host_ecdsa
        HostKey %2$s/host_rsa
        PidFile %2$s/sshd.pid
        SetEnv HOME=%2$s
        AuthorizedKeysFile none
        AuthorizedKeysCommand /bin/cat %2$s/authorized_keys
        AuthorizedKeysCommandUser %3$s
        %4$s
        %5$s
        Include /usr/share/openssh/sshd_config
        """
            .formatted(
                port,
                directory,
                USER,
                USER.equals("root") ? "" : "UsePAM no",
                String.join("\n", options)));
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
        ConnectionPoolSettings.DEFAULT,
        null,
        null);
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
        defaults.pool().withTimeout(timeout),
        null,
        null);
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
        defaults.pool(),
        null,
        null);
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
        defaults.pool(),
        null,
        null);
  }

  public void kill() {
    process().kill();
  }

  @Override
  public void close() {
    process().kill();
  }
}
