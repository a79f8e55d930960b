package io.kintsugi.storage.driver.local;

import io.kintsugi.common.filesystem.MountTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/// Identifies what is mounted at a mount point, so that another disk in its place is noticed.
///
/// A local file system is asked for its id. Any other could hang, and is known by its source. Where
/// that is the name of a device, which a reboot can change, a lasting key precedes it.
final class MountIdentity {
  private static final String UNKNOWN = "";
  private static final String AUTOMOUNTER = "autofs";
  private static final Set<String> LOCAL_WITHOUT_DEVICE =
      Set.of("tmpfs", "zfs", "overlay", AUTOMOUNTER);

  private MountIdentity() {}

  /// Returns an empty string if the identity is unknown, or if only a file is mounted.
  static String of(Path mountPoint, List<MountTable.Entry> table, StatVfs statVfs)
      throws IOException {
    var visible = MountTable.findHolder(mountPoint, table);
    if (visible == null || visible.mount().type().equals(AUTOMOUNTER)) {
      return UNKNOWN;
    }
    var mount = visible.mount();
    var source = FileSystemIdentity.describe(mount);
    boolean mayHang =
        table.stream()
            .filter(entry -> entry.mountPoint().getParent() != null)
            .anyMatch(entry -> mountPoint.startsWith(entry.mountPoint()) && !isLocal(entry));
    if (mayHang) {
      var uuid = FileSystemIdentity.findUuidOfSource(mount);
      var key =
          uuid.map(id -> "fs=" + id + ",path=" + mount.root())
              .or(() -> MergerfsPools.findKey(visible, mountPoint, table));
      return join(MergerfsPools.findCapacity(visible, table), join(key, source));
    }
    if (!Files.isDirectory(mountPoint)) {
      return UNKNOWN;
    }
    try (var directory = PathHandle.openRoot(mountPoint)) {
      var identity = FileSystemIdentity.of(directory, statVfs, null);
      return join(identity.lastingKey(directory, table), identity.key(Optional.of(source)));
    } catch (IOException _) {
      // What cannot be opened cannot be listed as empty either.
      return UNKNOWN;
    }
  }

  private static String join(Optional<String> lastingKey, String key) {
    return lastingKey.filter(each -> !each.equals(key)).map(each -> each + "\n" + key).orElse(key);
  }

  private static boolean isLocal(MountTable.Entry entry) {
    var mount = entry.mount();
    return LOCAL_WITHOUT_DEVICE.contains(mount.type())
        || (mount.source().startsWith("/dev/") && !mount.type().startsWith("fuse"));
  }
}
