package io.kintsugi.storage.origin.config;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.common.filesystem.RealPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Where a path of this machine really is, so that two spellings of one place can be recognized.
///
/// @param path absolute and free of links
/// @param type the type of its file system
/// @param subtrees the parts of file systems that are visible at or below the path; they reveal
///   bind mounts and second mounts
/// @param key device and inode, or null if the path does not exist
/// @param ancestorKeys those of the path and all its ancestors; they reveal spellings that differ
///   in case on a case-insensitive file system
record DiskLocation(
    Path path,
    String type,
    List<Subtree> subtrees,
    @Nullable Object key,
    Set<Object> ancestorKeys) {
  private static final Set<String> PSEUDO_TYPES =
      Set.of(
          "proc",
          "sysfs",
          "devtmpfs",
          "devpts",
          "cgroup",
          "cgroup2",
          "debugfs",
          "tracefs",
          "securityfs",
          "configfs",
          "efivarfs",
          "mqueue",
          "bpf");

  /// A directory, by its path from the root of its file system.
  record Subtree(String volume, Path path) {
    /// All NFS mounts of a server may share a device number. Their sources tell them apart.
    static Subtree of(MountTable.Entry entry, Path below) {
      var mount = entry.mount();
      int separator = mount.type().startsWith("nfs") ? mount.source().indexOf(":/") : -1;
      return separator < 0
          ? new Subtree(entry.device(), Path.of(mount.root()).resolve(below))
          : new Subtree(
              mount.source().substring(0, separator),
              Path.of(mount.source().substring(separator + 1), mount.root()).resolve(below));
    }

    boolean contains(Subtree other) {
      return volume.equals(other.volume) && other.path.startsWith(path);
    }
  }

  /// Follows the links in a path, which need not exist. Blocks.
  static DiskLocation resolve(Path spelled, List<MountTable.Entry> mounts) {
    var path = RealPaths.resolve(spelled);
    var ownKey = readKey(path);
    var keys = new HashSet<Object>();
    for (var ancestor = path; ancestor != null; ancestor = ancestor.getParent()) {
      var key = ancestor.equals(path) ? ownKey : readKey(ancestor);
      if (key != null) {
        keys.add(key);
      }
    }
    var location = asWritten(path, mounts);
    return new DiskLocation(path, location.type, location.subtrees, ownKey, keys);
  }

  /// Assumes that an absolute path contains no links, and does not touch it.
  static DiskLocation asWritten(Path path, List<MountTable.Entry> mounts) {
    var holder = MountTable.findHolder(path, mounts);
    var subtrees = new ArrayList<Subtree>();
    for (var entry : mounts) {
      if (entry.mountPoint().startsWith(path) && !entry.mountPoint().equals(path)) {
        subtrees.add(Subtree.of(entry, Path.of("")));
      }
    }
    if (holder != null) {
      subtrees.add(Subtree.of(holder, holder.mountPoint().relativize(path)));
    }
    return new DiskLocation(
        path, holder == null ? "" : holder.mount().type(), subtrees, null, Set.of());
  }

  private static @Nullable Object readKey(Path path) {
    try {
      return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
    } catch (IOException _) {
      return null;
    }
  }

  /// Returns whether the other location, or a part of it, can be reached through this one.
  boolean contains(DiskLocation other) {
    return other.path.startsWith(path)
        || (key != null && other.ancestorKeys.contains(key))
        || subtrees.stream().anyMatch(outer -> other.subtrees.stream().anyMatch(outer::contains));
  }

  boolean overlaps(DiskLocation other) {
    return contains(other) || other.contains(this);
  }

  /// Returns whether this is an interface of the kernel instead of storage.
  boolean isPseudo() {
    return isPseudo(path) || PSEUDO_TYPES.contains(type);
  }

  static boolean isPseudo(Path path) {
    return path.startsWith("/proc")
        || path.startsWith("/sys")
        || (path.startsWith("/dev") && !path.startsWith("/dev/shm"));
  }
}
