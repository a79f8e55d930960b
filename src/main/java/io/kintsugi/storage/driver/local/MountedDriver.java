package io.kintsugi.storage.driver.local;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.ErrnoMapper;
import io.kintsugi.storage.driver.support.RecycleBinSearch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a mounted file system such as NFS. It checks the mount before every
/// access, so that the empty directory under a lost mount is never mistaken for the origin. Calls
/// may hang while the server is down.
public final class MountedDriver extends LocalDriver {
  private final @Nullable Path mountPoint;
  private final boolean mayHaveAcls;

  public MountedDriver(MountSettings settings) {
    this(settings, /* mayHaveAcls= */ true);
  }

  /// @param mayHaveAcls false if the operator has declared that the mount hides none
  public MountedDriver(MountSettings settings, boolean mayHaveAcls) {
    super(settings.path());
    this.mayHaveAcls = mayHaveAcls;
    var point = settings.mountPoint();
    mountPoint = point == null ? null : point.toAbsolutePath().normalize();
  }

  /// Not cached, because the mount can disappear at any time.
  @Override
  void requireMounted(String name) throws DriverException {
    if (mountPoint != null && !ErrnoMapper.callIo(name, () -> MountTable.isMounted(mountPoint))) {
      throw new DriverException(
          new DriverError.Disconnected(name, "nothing is mounted at " + mountPoint));
    }
  }

  /// The server controls the part of the root's path below the mount point, and could make it a
  /// link to a directory of this machine.
  @Override
  void requireAllowed(Path realPath) throws IOException, DriverException {
    if (mountPoint != null && root().startsWith(mountPoint) && !realPath.startsWith(mountPoint)) {
      throw new DriverException(
          new DriverError.Misconfigured("", "a link leads out of the mount at " + mountPoint));
    }
    super.requireAllowed(realPath);
  }

  /// Network mounts have no stable id or device number, so the mount source identifies them.
  @Override
  String identityKey(FileSystemIdentity identity) throws IOException {
    return identity.key(
        mountPoint == null
            ? Optional.empty()
            : MountTable.mountsAt(mountPoint).stream()
                .filter(mount -> !mount.type().equals("autofs"))
                .findFirst()
                .map(mount -> mount.type() + " " + mount.source() + " " + mount.root())
                .map(source ->
                    // FUSE assigns inode numbers in lookup order, so they are not stable.
                    source.startsWith("fuse")
                        ? "mount=" + source + ",path=" + mountPoint.relativize(root())
                        : "mount=" + source + ",ino=" + identity.inode()));
  }

  /// The NFS client gives each file system of the server a device number, anew for every mount.
  @Override
  public ServerFileSystem findServerFileSystem(String directory) throws DriverException {
    return callInDirectory(
        directory,
        handle ->
            new ServerFileSystem(
                "dev=" + Files.getAttribute(handle.path(), "unix:dev"), "", false));
  }

  /// Unsupported, because even opening a file takes a round trip.
  @Override
  public @Nullable CachedFile openCached(String name) {
    return null;
  }

  /// Unsupported, because only the server knows its disks.
  @Override
  public boolean canLocate() {
    return false;
  }

  /// Does not use direct I/O, whose support and semantics depend on the server.
  @Override
  boolean supportsDirectIo() {
    return false;
  }

  /// Requires NFS 4.2. On other mounts the kernel would read the data and write it back.
  @Override
  public RangeCopySupport rangeCopySupport() throws DriverException {
    boolean serverCopies =
        mountPoint != null
            && ErrnoMapper.callIo("", () -> MountTable.mountsAt(mountPoint)).stream()
                .anyMatch(MountTable.Mount::supportsServerSideCopy);
    return serverCopies
        ? LocalFileAssembler.RANGE_COPY
        : new RangeCopySupport.Unsupported("server-side range copies require an NFS 4.2 mount");
  }

  @Override
  public List<OriginFinding> inspectRetention(boolean mayWrite) throws DriverException {
    requireMounted("");
    return RecycleBinSearch.inspect(
        root().toString(),
        false,
        path -> ErrnoMapper.callIo("", () -> Files.getLastModifiedTime(Path.of(path))));
  }

  @Override
  boolean mayHideAcl(PathHandle file) throws IOException {
    return mayHaveAcls && super.mayHideAcl(file);
  }

  /// Some servers report times in whole seconds.
  @Override
  public Duration timestampGranularity() {
    return Duration.ofSeconds(2);
  }

  /// Server clocks differ, and some mounts renumber inodes on every mount.
  @Override
  boolean supportsTags() {
    return false;
  }

  /// Unsupported, because inotify does not see changes made by other clients.
  @Override
  public @Nullable WatchHandle watch(String directory, Consumer<Change> listener) {
    return null;
  }
}
