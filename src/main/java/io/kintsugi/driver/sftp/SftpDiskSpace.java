package io.kintsugi.driver.sftp;

import io.kintsugi.driver.StorageDriver.Space;
import java.io.IOException;
import org.apache.sshd.sftp.client.extensions.openssh.OpenSSHStatExtensionInfo;
import org.jspecify.annotations.Nullable;

/// File system statistics from the `statvfs@openssh.com` extension.
///
/// @param stats null if the server lacks the extension
record SftpDiskSpace(@Nullable OpenSSHStatExtensionInfo told) {
  /// A file system with less free space counts as full.
  private static final long FULL_BYTES = 1L << 20;

  static SftpDiskSpace of(SftpConnection link, String path) throws IOException {
    var room = link.room();
    return new SftpDiskSpace(room == null ? null : room.stat(path));
  }

  Space space() {
    return told == null
        ? Space.UNTOLD
        : new Space(
            told.f_blocks * told.f_frsize,
            told.f_bavail * told.f_frsize,
            told.f_files > 0 ? told.f_favail : -1);
  }

  boolean isReadOnly() {
    return told != null && (told.f_flag & OpenSSHStatExtensionInfo.SSH_FXE_STATVFS_ST_RDONLY) != 0;
  }

  boolean isFull() {
    return told != null
        && ((told.f_files > 0 && told.f_favail == 0) || told.f_bavail * told.f_frsize < FULL_BYTES);
  }

  /// Returns an empty string if unknown.
  String fileSystem() {
    return told == null ? "" : Long.toHexString(told.f_fsid);
  }
}
