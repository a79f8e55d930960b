package io.kintsugi.storage.driver.sftp;

import java.io.Closeable;
import java.io.IOException;
import org.apache.sshd.client.session.ClientSession;
import org.apache.sshd.sftp.client.SftpClient;
import org.apache.sshd.sftp.client.extensions.SftpClientExtension;
import org.apache.sshd.sftp.client.extensions.openssh.OpenSSHFsyncExtension;
import org.apache.sshd.sftp.client.extensions.openssh.OpenSSHLimitsExtension;
import org.apache.sshd.sftp.client.extensions.openssh.OpenSSHPosixRenameExtension;
import org.apache.sshd.sftp.client.extensions.openssh.OpenSSHStatPathExtension;
import org.jspecify.annotations.Nullable;

/// An SSH session with one SFTP channel. Each OpenSSH extension is null if the server lacks it.
///
/// @param chunkBytes the maximum payload of one read or write request
record SftpConnection(
    ClientSession session,
    SftpClient sftp,
    TimeoutSftpClientFactory.Client raw,
    @Nullable OpenSSHPosixRenameExtension posixRename,
    @Nullable OpenSSHFsyncExtension fsync,
    @Nullable OpenSSHStatPathExtension statVfs,
    int chunkBytes)
    implements Closeable {
  static SftpConnection of(ClientSession session, SftpClient sftp) throws IOException {
    if (!(sftp instanceof TimeoutSftpClientFactory.Client raw)) {
      throw new IOException("the SFTP client does not support raw requests");
    }
    int chunkBytes = chunkBytes(ifSupported(sftp.getExtension(OpenSSHLimitsExtension.class)));
    raw.setChunkBytes(chunkBytes);
    return new SftpConnection(
        session,
        sftp,
        raw,
        ifSupported(sftp.getExtension(OpenSSHPosixRenameExtension.class)),
        ifSupported(sftp.getExtension(OpenSSHFsyncExtension.class)),
        ifSupported(sftp.getExtension(OpenSSHStatPathExtension.class)),
        chunkBytes);
  }

  private static int chunkBytes(@Nullable OpenSSHLimitsExtension limits) throws IOException {
    if (limits == null) {
      return SftpRequestPipeline.CHUNK_BYTES;
    }
    var serverLimits = limits.limits();
    long maxBytes = Math.min(serverLimits.maxReadLength, serverLimits.maxWriteLength);
    return (int)
        Math.clamp(
            maxBytes, SftpRequestPipeline.CHUNK_BYTES, (long) SftpRequestPipeline.MAX_CHUNK_BYTES);
  }

  private static <E extends SftpClientExtension> @Nullable E ifSupported(@Nullable E extension) {
    return extension != null && extension.isSupported() ? extension : null;
  }

  boolean isUsable() {
    return session.isOpen() && !session.isClosing() && sftp.isOpen() && !sftp.isClosing();
  }

  /// Closes the session immediately, without waiting for the server.
  @Override
  public void close() {
    session.close(true);
  }
}
