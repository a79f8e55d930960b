package io.kintsugi.driver.local;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.support.ErrnoMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a mounted file system such as NFS. It checks the mount before every
/// access, so that the empty directory under a lost mount is never mistaken for the origin. Calls
/// may hang while the server is down.
public final class MountedDriver extends LocalDriver {
  private final @Nullable Path mountPoint;

  public MountedDriver(MountSettings settings) {
    super(settings.path());
    var point = settings.mountPoint();
    mountPoint = point == null ? null : point.toAbsolutePath().normalize();
  }

  /// Not cached, because the mount can disappear at any time.
  @Override
  void requirePresent(String name) throws DriverException {
    if (mountPoint != null && !ErrnoMapper.attempt(name, () -> MountTable.has(mountPoint))) {
      throw new DriverException(
          new DriverError.Disconnected(name, "nothing is mounted at " + mountPoint));
    }
  }

  /// Network mounts have no stable id or device number, so the mount source identifies them.
  @Override
  String key(FileSystemIdentity found) throws IOException {
    return found.key(
        mountPoint == null
            ? Optional.empty()
            : MountTable.source(mountPoint)
                .map(source ->
                    // FUSE assigns inode numbers in lookup order, so they are not stable.
                    source.startsWith("fuse")
                        ? "mount=" + source + ",path=" + mountPoint.relativize(root())
                        : "mount=" + source + ",ino=" + found.inode()));
  }

  /// Does not use direct I/O, whose support and semantics depend on the server.
  @Override
  public Reading openUncached(String name) throws DriverException {
    return openRead(name);
  }

  /// Requires NFS 4.2. On other mounts the kernel would read the data and write it back.
  @Override
  public Copying copying() throws DriverException {
    boolean serverCopies =
        mountPoint != null && ErrnoMapper.attempt("", () -> MountTable.copiesAtServer(mountPoint));
    return serverCopies
        ? LocalFileAssembler.COPYING
        : new Copying.Never("server-side range copies require an NFS 4.2 mount");
  }

  /// Some servers report times in whole seconds.
  @Override
  public Duration timeGrain() {
    return Duration.ofSeconds(2);
  }

  /// Server clocks differ, and some mounts renumber inodes on every mount.
  @Override
  boolean tellsTags() {
    return false;
  }

  /// Unsupported, because inotify does not see changes made by other clients.
  @Override
  public @Nullable Watching watch(String directory, Consumer<Change> listener) {
    return null;
  }
}
