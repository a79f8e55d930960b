package io.kintsugi.storage.driver.sftp;

import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXF_CREAT;
import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXF_EXCL;
import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXF_WRITE;
import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXP_MKDIR;
import static org.apache.sshd.sftp.common.SftpConstants.SSH_FXP_OPEN;

import io.kintsugi.common.network.ConnectionProgress;
import io.kintsugi.core.Secret;
import io.kintsugi.core.UntrustedText;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.sshd.client.session.ClientSession;
import org.apache.sshd.common.util.buffer.Buffer;
import org.apache.sshd.common.util.buffer.ByteArrayBuffer;
import org.apache.sshd.sftp.client.SftpErrorDataHandler;
import org.apache.sshd.sftp.client.SftpMessage;
import org.apache.sshd.sftp.client.SftpVersionSelector;
import org.apache.sshd.sftp.client.impl.DefaultCloseableHandle;
import org.apache.sshd.sftp.client.impl.DefaultSftpClient;
import org.apache.sshd.sftp.client.impl.DefaultSftpClientFactory;
import org.apache.sshd.sftp.client.impl.SftpStatus;
import org.apache.sshd.sftp.common.SftpException;
import org.jspecify.annotations.Nullable;

/// Creates SFTP clients that time out when their connection makes no progress. The default client
/// waits for the whole session idle timeout. They also limit the responses that wait in memory, and
/// clean up error texts.
final class TimeoutSftpClientFactory extends DefaultSftpClientFactory {
  private final Duration timeout;
  private final @Nullable Secret password;

  TimeoutSftpClientFactory(Duration timeout, @Nullable Secret password) {
    this.timeout = timeout;
    this.password = password;
  }

  @Override
  protected DefaultSftpClient createDefaultSftpClient(
      ClientSession session, SftpVersionSelector selector, SftpErrorDataHandler errors)
      throws IOException {
    return new Client(session, selector, errors, timeout, password);
  }

  /// Can also create private files and directories, for which the default client has no parameter.
  static final class Client extends DefaultSftpClient {
    /// Only a listing needs a response that is larger than a read, and a thread waits for each.
    private static final int MAX_LARGE_RESPONSES = 16;

    private static final int HEADER_BYTES = 1024;

    /// The position of the request id in a response, after its length and type.
    private static final int ID_OFFSET = 5;

    private final Duration timeout;
    private final @Nullable Secret password;

    /// The ids of the large responses that have not been collected.
    private final Set<Integer> largeResponses;

    /// Opens when a response has arrived, by request id. The superclass cannot be polled, because
    /// it forgets a request whose wait has timed out.
    private final Map<Integer, CountDownLatch> arrivals;

    private final ConnectionProgress progress;
    private final ReentrantLock writeLock;
    private @Nullable SftpMessage lastMessage;
    private volatile int chunkBytes;

    Client(
        ClientSession session,
        SftpVersionSelector selector,
        SftpErrorDataHandler errors,
        Duration timeout,
        @Nullable Secret password)
        throws IOException {
      // Assigned first, because the superclass constructor already talks to the server.
      this.timeout = timeout;
      this.password = password;
      largeResponses = ConcurrentHashMap.newKeySet();
      progress = ((BoundedClientSession) session).progress();
      writeLock = new ReentrantLock();
      arrivals = new ConcurrentHashMap<>();
      super(session, selector, errors);
      getClientChannel()
          .addCloseFutureListener(_ -> arrivals.values().forEach(CountDownLatch::countDown));
    }

    /// Sets the most data that a read asks for.
    void setChunkBytes(int bytes) {
      chunkBytes = bytes;
    }

    @Override
    protected void process(Buffer response) throws IOException {
      int id = ByteBuffer.wrap(response.array()).getInt(response.rpos() + ID_OFFSET);
      if (response.available() > chunkBytes + HEADER_BYTES) {
        largeResponses.add(id);
        if (largeResponses.size() > MAX_LARGE_RESPONSES) {
          getClientSession().close(true);
          throw new IOException("the server's responses are larger than requested");
        }
      }
      super.process(response);
      arrivalOf(id).countDown();
    }

    private CountDownLatch arrivalOf(int id) {
      return arrivals.computeIfAbsent(id, _ -> new CountDownLatch(1));
    }

    private @Nullable Buffer poll(int id, Duration maxWait) throws IOException {
      var arrival = arrivalOf(id);
      try {
        return isClosing() || !isOpen() || arrival.await(maxWait.toNanos(), TimeUnit.NANOSECONDS)
            ? super.receive(id, maxWait)
            : null;
      } catch (InterruptedException e) {
        throw (IOException) new InterruptedIOException("interrupted").initCause(e);
      }
    }

    /// Waits for the previous request first, which the superclass would do with a fixed timeout.
    @Override
    public SftpMessage write(int command, Buffer request) throws IOException {
      writeLock.lock();
      try {
        if (lastMessage != null) {
          awaitSent(lastMessage);
        }
        lastMessage = super.write(command, request);
        return lastMessage;
      } finally {
        writeLock.unlock();
      }
    }

    @Override
    public int send(int command, Buffer request) throws IOException {
      var message = write(command, request);
      awaitSent(message);
      return message.getId();
    }

    private void awaitSent(SftpMessage message) throws IOException {
      if (!message.getFuture().isDone()) {
        await(
            timeout, maxWait -> message.getFuture().await(maxWait.toMillis() + 1) ? message : null);
      }
      message.waitUntilSent();
    }

    private <T> T await(Duration maxIdle, ConnectionProgress.Poll<T, IOException> poll)
        throws IOException {
      try {
        return progress.await(maxIdle, poll);
      } catch (TimeoutException _) {
        throw new SocketTimeoutException("SFTP request timed out");
      }
    }

    @Override
    public Buffer receive(int id, Duration maxIdle) throws IOException {
      try {
        return await(maxIdle, maxWait -> poll(id, maxWait));
      } finally {
        arrivals.remove(id);
        largeResponses.remove(id);
      }
    }

    @Override
    protected void throwStatusException(int command, int id, SftpStatus status) throws IOException {
      throw statusException(status.getStatusCode(), String.valueOf(status.getMessage()));
    }

    SftpException statusException(int status, String message) {
      return new SftpException(status, UntrustedText.sanitize(message, password));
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
      return receive(id, timeout);
    }
  }
}
