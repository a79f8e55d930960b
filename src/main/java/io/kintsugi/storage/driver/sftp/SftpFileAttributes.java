package io.kintsugi.storage.driver.sftp;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.support.ConnectionPool;
import java.io.IOException;
import java.util.Map;
import org.apache.sshd.sftp.client.SftpClient;
import org.apache.sshd.sftp.client.SftpClient.Attributes;
import org.apache.sshd.sftp.common.SftpException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads and writes ownership and mode. SFTP version 3 has no ACLs or extended attributes.
final class SftpFileAttributes {
  private static final Logger LOG = LoggerFactory.getLogger(SftpFileAttributes.class);

  private SftpFileAttributes() {}

  static @Nullable UserFileAttributes from(Attributes stat) {
    if (!stat.getFlags().contains(SftpClient.Attribute.Perms)) {
      return null;
    }
    int mode = stat.getPermissions() & UserFileAttributes.MODE_BITS;
    return stat.getFlags().contains(SftpClient.Attribute.UidGid)
        ? new UserFileAttributes(mode, stat.getUserId(), stat.getGroupId(), Map.of())
        : UserFileAttributes.ofMode(mode);
  }

  static void write(SftpClient client, String path, UserFileAttributes attributes)
      throws IOException {
    var current = client.lstat(path);
    if (current.isSymbolicLink()) {
      // The server would change the link's target.
      return;
    }
    var uid = attributes.uid();
    var gid = attributes.gid();
    boolean sameOwner =
        uid != null && gid != null && trySet(client, path, new Attributes().owner(uid, gid));
    boolean sameGroup =
        sameOwner
            || (gid != null
                && trySet(client, path, new Attributes().owner(current.getUserId(), gid)));
    trySet(client, path, new Attributes().perms(attributes.safeMode(sameOwner, sameGroup)));
  }

  /// Returns false if the server refuses the change. Connection failures are thrown.
  private static boolean trySet(SftpClient client, String path, Attributes attributes)
      throws IOException {
    try {
      client.setStat(path, attributes);
      return true;
    } catch (SftpException e) {
      if (ConnectionPool.isConnectionFailure(SftpErrorMapper.classify("", e))) {
        throw e;
      }
      LOG.debug("Failed to set file attributes error={}", e.getMessage());
      return false;
    }
  }
}
