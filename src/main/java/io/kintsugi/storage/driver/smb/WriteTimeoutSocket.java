package io.kintsugi.storage.driver.smb;

import io.kintsugi.storage.driver.support.Closeables;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// A socket that closes itself when a write blocks for too long. Socket writes have no timeout, and
/// during one SMBJ holds a lock that blocks all other use of the connection, including closing it.
final class WriteTimeoutSocket extends Socket {
  private final Duration timeout;

  WriteTimeoutSocket(Duration timeout) {
    this.timeout = timeout;
  }

  @Override
  public OutputStream getOutputStream() throws IOException {
    return new FilterOutputStream(super.getOutputStream()) {
      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        var sent = new CompletableFuture<@Nullable Void>();
        var _ =
            sent.orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
                .exceptionally(_ -> {
                  Closeables.closeQuietly(WriteTimeoutSocket.this);
                  return null;
                });
        try {
          out.write(bytes, offset, length);
        } finally {
          sent.complete(null);
        }
      }
    };
  }
}
