package io.kintsugi.common.filesystem;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Queries `/proc/self/mountinfo`, which does not touch the mounts and so cannot hang on them.
/// Paths must be absolute and free of symlinks.
public final class MountTable {
  private static final Path MOUNTINFO = Path.of("/proc/self/mountinfo");
  private static final int DEVICE_FIELD = 2;
  private static final int ROOT_FIELD = 3;
  private static final int MOUNT_POINT_FIELD = 4;

  /// A mounted file system.
  ///
  /// @param source for example `nas:/export`
  /// @param root the directory within the source that is mounted
  /// @param options the comma-separated options of the file system
  public record Mount(String type, String source, String root, String options) {
    /// Returns true for the root file system of a typical container.
    public boolean isOverlay() {
      return type.equals("overlay") || type.equals("fuse.fuse-overlayfs");
    }

    /// Returns true for NFS 4.2 and later.
    public boolean supportsServerSideCopy() {
      return type.equals("nfs4") && options.matches("(.*,)?vers=4\\.[2-9](,.*)?");
    }
  }

  /// A mount and its place.
  ///
  /// @param device `major:minor`, the same for all mounts of one file system
  public record Entry(Path mountPoint, String device, Mount mount) {}

  private MountTable() {}

  /// Returns all mounts. Of several at one path, the last is visible.
  public static List<Entry> entries() throws IOException {
    // A mount point need not be valid UTF-8.
    return parseEntries(new String(Files.readAllBytes(MOUNTINFO), StandardCharsets.UTF_8));
  }

  public static List<Entry> parseEntries(String mountInfo) {
    var entries = new ArrayList<Entry>();
    for (var line : mountInfo.lines().toList()) {
      var fields = List.of(line.split(" ", -1));
      if (fields.size() > MOUNT_POINT_FIELD) {
        try {
          var mountPoint = Path.of(unescape(fields.get(MOUNT_POINT_FIELD)));
          entries.add(new Entry(mountPoint, fields.get(DEVICE_FIELD), toMount(fields)));
        } catch (InvalidPathException _) {
          // No path of this process can name it in the current locale.
        }
      }
    }
    return entries;
  }

  /// Returns the visible mount that contains the path, or null if none of the entries does.
  public static @Nullable Entry findHolder(Path path, List<Entry> entries) {
    return entries.stream()
        .filter(entry -> path.startsWith(entry.mountPoint()))
        .reduce((holder, next) -> next.mountPoint().startsWith(holder.mountPoint()) ? next : holder)
        .orElse(null);
  }

  /// Returns the mount points below a directory, relative to it. It leaves out the mounts that come
  /// and go on demand: snapshots of ZFS, and those inside a directory of the automounter.
  public static Set<String> findBelow(Path directory, List<Entry> entries) {
    var found = new HashSet<String>();
    for (var entry : entries) {
      var point = entry.mountPoint();
      var parent = point.getParent();
      if (parent != null && parent.startsWith(directory) && !point.toString().contains("/.zfs/")) {
        var holder = findHolder(parent, entries);
        if (holder == null || !holder.mount().type().equals("autofs")) {
          found.add(directory.relativize(point).toString());
        }
      }
    }
    return found;
  }

  public static boolean isMounted(Path mountPoint) throws IOException {
    return !mountsAt(mountPoint).isEmpty();
  }

  /// Returns the mounts at exactly this path, topmost first.
  public static List<Mount> mountsAt(Path mountPoint) throws IOException {
    return parse(Files.readString(MOUNTINFO), mountPoint.toString());
  }

  static List<Mount> parse(String mountInfo, String mountPoint) {
    return mountInfo
        .lines()
        .map(line -> List.of(line.split(" ", -1)))
        .filter(fields -> fields.size() > MOUNT_POINT_FIELD)
        .filter(fields -> unescape(fields.get(MOUNT_POINT_FIELD)).equals(mountPoint))
        .map(MountTable::toMount)
        .toList()
        .reversed();
  }

  /// Type, source and options follow a dash that ends a variable number of optional fields.
  private static Mount toMount(List<String> fields) {
    int dash = fields.indexOf("-");
    var root = unescape(fields.get(ROOT_FIELD));
    return dash < 0 || dash + 3 >= fields.size()
        ? new Mount("unknown", "unknown", root, "")
        : new Mount(
            fields.get(dash + 1), unescape(fields.get(dash + 2)), root, fields.get(dash + 3));
  }

  /// The kernel escapes whitespace and backslashes as three octal digits.
  static String unescape(String field) {
    return field
        .replace("\\040", " ")
        .replace("\\011", "\t")
        .replace("\\012", "\n")
        .replace("\\134", "\\");
  }
}
