package io.kintsugi.tool.cli.mount;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/// Finds and recognizes the mounts created by `kintsugi mount`.
final class ActiveMounts {
  private ActiveMounts() {}

  /// Returns the topmost mount at a directory.
  static Optional<MountTable.Mount> find(Path directory) {
    try {
      return MountTable.mountsAt(directory).stream().findFirst();
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot read the mount table: " + e.getMessage(), e);
    }
  }

  static boolean isKintsugi(MountTable.Mount mount) {
    return mount.type().equals("fuse.rclone")
        && mount.source().startsWith(RcloneOptions.REMOTE + ":");
  }
}
