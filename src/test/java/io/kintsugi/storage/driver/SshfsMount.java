package io.kintsugi.storage.driver;

import io.kintsugi.common.filesystem.MountTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// An sshfs mount. Freezing its process simulates a hung network mount.
public final class SshfsMount implements AutoCloseable {
  private final Path mountPoint;
  private final ServerProcess process;

  private SshfsMount(Path mountPoint, ServerProcess process) {
    this.mountPoint = mountPoint;
    this.process = process;
  }

  public static SshfsMount start(SshServer server, Path mountPoint) throws Exception {
    Files.createDirectories(mountPoint);
    var process =
        ServerProcess.start(
            server.file("sshfs.log"),
            "/usr/bin/sshfs",
            "-f",
            "-p",
            String.valueOf(server.port()),
            "-o",
            "IdentityFile="
                + server.file("user")
                + ",UserKnownHostsFile="
                + server.file("known_hosts")
                + ",StrictHostKeyChecking=yes,PasswordAuthentication=no"
                + ",dir_cache=no,attr_timeout=0,entry_timeout=0",
            SshServer.USER + "@127.0.0.1:" + server.data(),
            mountPoint.toString());
    process.await("nothing is mounted at " + mountPoint, () -> MountTable.isMounted(mountPoint));
    return new SshfsMount(mountPoint, process);
  }

  public Path mountPoint() {
    return mountPoint;
  }

  public ServerProcess process() {
    return process;
  }

  public void unmount() throws IOException, InterruptedException {
    ServerProcess.run("", "/usr/bin/fusermount", "-u", "-z", mountPoint.toString());
  }

  @Override
  public void close() throws IOException {
    try {
      process.thaw();
      if (MountTable.isMounted(mountPoint)) {
        unmount();
      }
      if (!process.awaitExit()) {
        process.kill();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
