package io.kintsugi.driver.sftp;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import org.apache.sshd.client.session.ClientSession;
import org.apache.sshd.common.util.buffer.Buffer;
import org.apache.sshd.sftp.client.SftpErrorDataHandler;
import org.apache.sshd.sftp.client.SftpVersionSelector;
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

  private static final class Client extends DefaultSftpClient {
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
