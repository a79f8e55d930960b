package io.kintsugi.driver.sftp;

import java.io.Closeable;
import java.io.IOException;
import org.apache.sshd.client.session.ClientSession;
import org.apache.sshd.sftp.client.RawSftpClient;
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
    RawSftpClient raw,
    @Nullable OpenSSHPosixRenameExtension rename,
    @Nullable OpenSSHFsyncExtension sync,
    @Nullable OpenSSHStatPathExtension room,
    int chunkBytes)
    implements Closeable {
  static SftpConnection of(ClientSession session, SftpClient sftp) throws IOException {
    if (!(sftp instanceof RawSftpClient raw)) {
      throw new IOException("the SFTP client does not support raw requests");
    }
    return new SftpConnection(
        session,
        sftp,
        raw,
        offered(sftp.getExtension(OpenSSHPosixRenameExtension.class)),
        offered(sftp.getExtension(OpenSSHFsyncExtension.class)),
        offered(sftp.getExtension(OpenSSHStatPathExtension.class)),
        chunkBytes(offered(sftp.getExtension(OpenSSHLimitsExtension.class))));
  }

  private static int chunkBytes(@Nullable OpenSSHLimitsExtension limits) throws IOException {
    if (limits == null) {
      return SftpRequestPipeline.CHUNK_BYTES;
    }
    var told = limits.limits();
    long least = Math.min(told.maxReadLength, told.maxWriteLength);
    return (int)
        Math.clamp(
            least, SftpRequestPipeline.CHUNK_BYTES, (long) SftpRequestPipeline.CHUNK_BYTES_MAX);
  }

  private static <E extends SftpClientExtension> @Nullable E offered(@Nullable E extension) {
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
