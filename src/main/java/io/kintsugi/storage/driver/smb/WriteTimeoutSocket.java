package io.kintsugi.storage.driver.smb;

import io.kintsugi.common.network.ConnectionProgress;
import io.kintsugi.storage.driver.support.Closeables;
import java.io.FilterInputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;

/// A socket that counts its traffic, and closes itself when a write makes no progress. Socket
/// writes have no timeout, and during one SMBJ holds a lock that blocks all other use of the
/// connection, including closing it.
final class WriteTimeoutSocket extends Socket {
  private final Duration timeout;
  private final ConnectionProgress progress;

  WriteTimeoutSocket(Duration timeout, ConnectionProgress progress) {
    this.timeout = timeout;
    this.progress = progress;
  }

  @Override
  public InputStream getInputStream() throws IOException {
    return new FilterInputStream(super.getInputStream()) {
      @Override
      public int read(byte[] bytes, int offset, int length) throws IOException {
        int count = in.read(bytes, offset, length);
        progress.count(Math.max(0, count));
        return count;
      }
    };
  }

  @Override
  public OutputStream getOutputStream() throws IOException {
    progress.onConnected(getLocalPort(), getPort());
    return new FilterOutputStream(super.getOutputStream()) {
      // Writes on another thread, so that this one can watch the progress.
      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        var sent =
            new FutureTask<>(() -> {
              for (int done = 0; done < length; done += ConnectionProgress.WRITE_BYTES) {
                int count = Math.min(length - done, ConnectionProgress.WRITE_BYTES);
                out.write(bytes, offset + done, count);
                progress.count(count);
              }
              return length;
            });
        Thread.startVirtualThread(sent);
        try {
          progress.awaitFuture(timeout, sent);
        } catch (ExecutionException | InterruptedException | TimeoutException e) {
          if (e instanceof InterruptedException) {
            Thread.currentThread().interrupt();
          }
          Closeables.closeQuietly(WriteTimeoutSocket.this);
          throw e.getCause() instanceof IOException cause
              ? cause
              : new SocketException("the server accepts no data");
        }
      }
    };
  }
}
