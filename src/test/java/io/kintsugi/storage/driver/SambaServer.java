package io.kintsugi.storage.driver;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.smb.SmbSettings;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Runs Samba with the configuration that Debian ships, on loopback and with all its state in one
/// directory.
public final class SambaServer implements AutoCloseable {
  public static final String PASSWORD = "correct horse battery staple";

  private final Path directory;
  private final int port;
  private @Nullable ServerProcess process;

  private SambaServer(Path directory, int port) {
    this.directory = directory;
    this.port = port;
  }

  public static SambaServer start(Path directory) throws Exception {
    return start(directory, "");
  }

  /// Starts a server.
  ///
  /// @param protocols smb.conf lines that select the protocol versions
  public static SambaServer start(Path directory, String protocols) throws Exception {
    for (var name : new String[] {"data", "private", "lock", "state", "cache", "ncalrpc", "pid"}) {
      Files.createDirectories(directory.resolve(name));
    }
    var server = new SambaServer(directory, ServerProcess.freePort());
    Files.writeString(
        directory.resolve("smb.conf"),
        Files.readString(Path.of("/usr/share/samba/smb.conf"))
            + """
            [global]
            smb ports = %2$d
            interfaces = 127.0.0.1/8
            bind interfaces only = yes
            %3$s
            private dir = %1$s/private
            lock directory = %1$s/lock
            state directory = %1$s/state
            cache directory = %1$s/cache
            ncalrpc dir = %1$s/ncalrpc
            pid directory = %1$s/pid
            log file = %1$s/smbd.log
            [data]
            path = %1$s/data
            read only = no
            [unmangled]
            copy = data
            mangled names = no
            [recycling]
            copy = data
            vfs objects = recycle
            recycle:keeptree = yes
            [guarded]
            copy = data
            force user = nobody
            """
                .formatted(directory, server.port, protocols));
    ServerProcess.run(
        PASSWORD + "\n" + PASSWORD + "\n",
        "/usr/bin/smbpasswd",
        "-c",
        directory.resolve("smb.conf").toString(),
        "-a",
        "-s",
        SshServer.USER);
    server.restart();
    return server;
  }

  /// Starts the server again with the same port and data.
  public void restart() throws Exception {
    process =
        ServerProcess.start(
            directory.resolve("smbd.out"),
            "/usr/sbin/smbd",
            "-F",
            "--no-process-group",
            "-s",
            directory.resolve("smb.conf").toString());
    process.awaitPort(port);
  }

  public ServerProcess process() {
    return Objects.requireNonNull(process);
  }

  public int port() {
    return port;
  }

  public Path file(String name) {
    return directory.resolve(name);
  }

  public Path data() {
    return directory.resolve("data");
  }

  public SmbSettings settings(String root) {
    return settings("data", root, PASSWORD, ConnectionPoolSettings.DEFAULT.timeout());
  }

  public SmbSettings settings(String share, String root, String password, Duration timeout) {
    return new SmbSettings(
        "127.0.0.1",
        port,
        share,
        root,
        SshServer.USER,
        null,
        new Secret(password),
        false,
        ConnectionPoolSettings.DEFAULT.withTimeout(timeout));
  }

  public void kill() {
    process().kill();
  }

  @Override
  public void close() {
    kill();
  }
}
