package io.kintsugi.storage.driver.sftp;

import io.kintsugi.storage.driver.StorageDriver.ServerFileSystem;
import io.kintsugi.storage.driver.StorageDriver.Space;
import io.kintsugi.storage.driver.support.RemoteValues;
import java.io.IOException;
import org.apache.sshd.sftp.client.extensions.openssh.OpenSSHStatExtensionInfo;
import org.jspecify.annotations.Nullable;

/// File system statistics from the `statvfs@openssh.com` extension.
///
/// @param stats null if the server lacks the extension
record SftpDiskSpace(@Nullable OpenSSHStatExtensionInfo stats) {
  /// A file system with less free space counts as full.
  private static final long MIN_FREE_BYTES = 1L << 20;

  static SftpDiskSpace query(SftpConnection connection, String path) throws IOException {
    var statVfs = connection.statVfs();
    return new SftpDiskSpace(statVfs == null ? null : statVfs.stat(path));
  }

  Space space() {
    return stats == null
        ? Space.UNKNOWN
        : RemoteValues.space(
            toBytes(stats.f_blocks, stats),
            toBytes(stats.f_bavail, stats),
            stats.f_files > 0 ? stats.f_favail : -1);
  }

  /// Saturates instead of overflowing.
  private static long toBytes(long blocks, OpenSSHStatExtensionInfo stats) {
    return (long) ((double) blocks * stats.f_frsize);
  }

  boolean isReadOnly() {
    return stats != null
        && (stats.f_flag & OpenSSHStatExtensionInfo.SSH_FXE_STATVFS_ST_RDONLY) != 0;
  }

  boolean isFull() {
    return stats != null
        && ((stats.f_files > 0 && stats.f_favail == 0)
            || toBytes(stats.f_bavail, stats) < MIN_FREE_BYTES);
  }

  /// Btrfs, which counts no inodes, has an id for each subvolume. These come and go with snapshots
  /// and are no disks, so the size tells such file systems apart, as it does those without an id.
  @Nullable ServerFileSystem toFileSystem() {
    if (stats == null) {
      return null;
    }
    return stats.f_fsid == 0 || stats.f_files == 0
        ? new ServerFileSystem("size=" + toBytes(stats.f_blocks, stats), "", false)
        : new ServerFileSystem(fileSystemId(), fileSystemId(), true);
  }

  /// Returns an empty string if unknown.
  String fileSystemId() {
    return stats == null ? "" : Long.toHexString(stats.f_fsid);
  }
}
