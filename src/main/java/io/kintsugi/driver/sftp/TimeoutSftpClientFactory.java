package io.kintsugi.driver.sftp;

import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXF_CREAT;
import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXF_EXCL;
import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXF_WRITE;
import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXP_MKDIR;
import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXP_OPEN;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import org.apache.sshd.client.session.ClientSession;
import org.apache.sshd.common.util.buffer.Buffer;
import org.apache.sshd.common.util.buffer.ByteArrayBuffer;
import org.apache.sshd.sftp.client.SftpErrorDataHandler;
import org.apache.sshd.sftp.client.SftpVersionSelector;
import org.apache.sshd.sftp.client.impl.DefaultCloseableHandle;
import org.apache.sshd.sftp.client.impl.DefaultSftpClient;
import org.apache.sshd.sftp.client.impl.DefaultSftpClientFactory;

/// Creates SFTP clients with a per-response timeout. The default client waits for the whole session
/// idle timeout.
final class TimeoutSftpClientFactory extends DefaultSftpClientFactory {
  private final Duration timeout;

  TimeoutSftpClientFactory(Duration timeout) {
    this.timeout = timeout;
  }

  @Override
  protected DefaultSftpClient createDefaultSftpClient(
      ClientSession session, SftpVersionSelector selector, SftpErrorDataHandler errors)
      throws IOException {
    return new Client(session, selector, errors, timeout);
  }

  /// Can also create private files and directories, for which the default client has no parameter.
  static final class Client extends DefaultSftpClient {
    private final Duration timeout;

    Client(
        ClientSession session,
        SftpVersionSelector selector,
        SftpErrorDataHandler errors,
        Duration timeout)
        throws IOException {
      // Assigned first, because the superclass constructor already talks to the server.
      this.timeout = timeout;
      super(session, selector, errors);
    }

    /// Creates a new file with mode 0600 and opens it for writing.
    CloseableHandle createPrivateFile(String path) throws IOException {
      var request = putReferencedName(SSH_FXP_OPEN, new ByteArrayBuffer(), path, 0);
      request.putInt(SSH_FXF_WRITE | SSH_FXF_CREAT | SSH_FXF_EXCL);
      writeAttributes(SSH_FXP_OPEN, request, new Attributes().perms(0600));
      return new DefaultCloseableHandle(this, path, checkHandle(SSH_FXP_OPEN, request));
    }

    /// Creates a directory with mode 0700.
    void createPrivateDirectory(String path) throws IOException {
      var request = putReferencedName(SSH_FXP_MKDIR, new ByteArrayBuffer(), path, 0);
      writeAttributes(SSH_FXP_MKDIR, request, new Attributes().perms(0700));
      checkCommandStatus(SSH_FXP_MKDIR, request);
    }

    @Override
    public Buffer receive(int id) throws IOException {
      var response = receive(id, timeout);
      if (response == null) {
        throw new SocketTimeoutException("SFTP request timed out");
      }
      return response;
    }
  }
}
