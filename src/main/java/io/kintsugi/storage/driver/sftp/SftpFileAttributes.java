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

/// Reads and writes ownership and mode.
///
/// SFTP version 3 shows no ACLs. If a file has one, its group bits are the ACL's mask and not the
/// group's rights, and the ACL may exclude users that count as others. A new file also inherits its
/// directory's ACL, which the group bits bring into effect.
final class SftpFileAttributes {
  private static final Logger LOG = LoggerFactory.getLogger(SftpFileAttributes.class);

  private final boolean mayHaveAcls;

  SftpFileAttributes(boolean mayHaveAcls) {
    this.mayHaveAcls = mayHaveAcls;
  }

  @Nullable UserFileAttributes from(Attributes stat) {
    if (!stat.getFlags().contains(SftpClient.Attribute.Perms)) {
      return null;
    }
    int mode = stat.getPermissions() & UserFileAttributes.MODE_BITS;
    var attributes =
        stat.getFlags().contains(SftpClient.Attribute.UidGid)
            ? new UserFileAttributes(mode, stat.getUserId(), stat.getGroupId(), Map.of())
            : UserFileAttributes.ofMode(mode);
    return mayHaveAcls ? attributes.withPossibleAcl() : attributes;
  }

  void write(SftpClient client, String path, UserFileAttributes attributes) throws IOException {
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
    int mode = attributes.safeMode(sameOwner, sameGroup);
    if (mayHaveAcls) {
      mode = UserFileAttributes.limitMask(mode);
    }
    trySet(client, path, new Attributes().perms(mode));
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
