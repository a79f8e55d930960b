package io.kintsugi.driver.sftp;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.support.ConnectionPool;
import io.kintsugi.driver.support.ReadAheadBuffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Semaphore;
import org.apache.sshd.sftp.client.SftpClient.Attributes;
import org.apache.sshd.sftp.client.SftpClient.CloseableHandle;

/// An open SFTP file, bound to the connection that opened it. If the connection fails, the caller
/// must reopen the file.
final class SftpFile implements StorageDriver.Handle {
  interface IoAction {
    void call() throws IOException;
  }

  private final String name;
  private final ConnectionPool<SftpConnection>.Lease lease;
  private final CloseableHandle handle;
  private final SftpRequestPipeline pipeline;

  SftpFile(
      String name,
      ConnectionPool<SftpConnection>.Lease lease,
      CloseableHandle handle,
      Duration timeout) {
    this.name = name;
    this.lease = lease;
    this.handle = handle;
    pipeline = new SftpRequestPipeline(lease.connection().raw(), handle.getIdentifier(), timeout);
  }

  SftpConnection connection() {
    return lease.connection();
  }

  CloseableHandle handle() {
    return handle;
  }

  void perform(IoAction action) throws DriverException {
    try {
      action.call();
    } catch (IOException e) {
      throw mapFailure(e);
    }
  }

  private DriverException mapFailure(IOException cause) {
    var exception = SftpErrorMapper.toException(name, cause);
    if (exception.error() instanceof DriverError.Timeout && !lease.connection().isUsable()) {
      // Apache SSHD reports a send interrupted by a close as a timeout.
      exception = new DriverException(new DriverError.Disconnected(name, "closed"), cause);
    }
    if (ConnectionPool.isConnectionFailure(exception.error())) {
      lease.invalidate();
    }
    return exception;
  }

  private int chunkBytes() {
    return lease.connection().chunkBytes();
  }

  private void sync() throws DriverException {
    var sync = lease.connection().fsync();
    if (sync != null) {
      perform(() -> sync.fsync(handle));
    }
  }

  long sizeBytes() throws DriverException {
    try {
      return lease.connection().sftp().stat(handle).getSize();
    } catch (IOException e) {
      throw mapFailure(e);
    }
  }

  @Override
  public void close() throws DriverException {
    try (lease) {
      if (lease.isValid()) {
        perform(handle::close);
      }
    }
  }

  /// Pipelines positional writes.
  static final class Writer {
    private final SftpFile file;
    private final ErrorDiagnoser diagnoser;
    private final Deque<Integer> requests = new ArrayDeque<>();

    Writer(SftpFile file, ErrorDiagnoser diagnoser) {
      this.file = file;
      this.diagnoser = diagnoser;
    }

    void write(ByteBuffer bytes, long position) throws DriverException {
      int chunk = file.chunkBytes();
      try {
        long pos = position;
        while (bytes.hasRemaining()) {
          if (requests.size() >= SftpRequestPipeline.WINDOW_BYTES / chunk) {
            file.pipeline.awaitWrite(requests.remove());
          }
          int length = Math.min(chunk, bytes.remaining());
          requests.add(file.pipeline.sendWrite(pos, bytes, length));
          pos += length;
        }
      } catch (IOException e) {
        throw fail(e);
      }
    }

    /// Waits for all writes and fsyncs if the server supports it.
    void flush() throws DriverException {
      awaitWrites();
      file.sync();
    }

    /// SFTP version 3 has one-second precision and also requires an access time.
    void setModifiedTime(Instant modified) throws DriverException {
      awaitWrites();
      var time = FileTime.from(modified.truncatedTo(ChronoUnit.SECONDS));
      var attributes = new Attributes().accessTime(time).modifyTime(time);
      file.perform(() -> file.connection().sftp().setStat(file.handle, attributes));
    }

    void awaitWrites() throws DriverException {
      try {
        while (!requests.isEmpty()) {
          file.pipeline.awaitWrite(requests.remove());
        }
      } catch (IOException e) {
        throw fail(e);
      }
    }

    private DriverException fail(IOException cause) {
      var exception = file.mapFailure(cause);
      return exception.error() instanceof DriverError.Io
          ? new DriverException(diagnoser.diagnose(file.name, exception.error()), cause)
          : exception;
    }

    void close() throws DriverException {
      try {
        if (file.lease.isValid()) {
          awaitWrites();
        }
      } finally {
        file.close();
      }
    }
  }

  /// Determines the cause of a generic `Failure` status.
  interface ErrorDiagnoser {
    DriverError diagnose(String name, DriverError error);
  }

  static final class SequentialWriter implements StorageDriver.WriteHandle {
    private final Writer writer;
    private long position;

    SequentialWriter(Writer writer) {
      this.writer = writer;
    }

    @Override
    public void write(ByteBuffer bytes) throws DriverException {
      int length = bytes.remaining();
      writer.write(bytes, position);
      position += length;
    }

    @Override
    public void flush() throws DriverException {
      writer.flush();
    }

    @Override
    public void close() throws DriverException {
      writer.close();
    }
  }

  record PositionalWriter(Writer writer) implements StorageDriver.AppendHandle {
    @Override
    public void write(ByteBuffer bytes, long position) throws DriverException {
      writer.write(bytes, position);
    }

    @Override
    public void flush() throws DriverException {
      writer.flush();
    }

    @Override
    public void close() throws DriverException {
      writer.close();
    }
  }

  static final class Reader
      implements StorageDriver.ReadHandle, ReadAheadBuffer.AsyncSource<Integer> {
    private final SftpFile file;
    private final ReadAheadBuffer<Integer> readAhead;

    Reader(SftpFile file, Semaphore readAheadPermits) {
      this.file = file;
      int chunkBytes = file.chunkBytes();
      var window =
          new ReadAheadBuffer.Window(chunkBytes, SftpRequestPipeline.WINDOW_BYTES / chunkBytes);
      readAhead = new ReadAheadBuffer<>(this, window, readAheadPermits);
    }

    @Override
    public long sizeBytes() throws DriverException {
      return file.sizeBytes();
    }

    @Override
    public void adviseSequentialRead(long from, long to) {
      readAhead.adviseSequentialRead(from, to);
    }

    @Override
    public int read(ByteBuffer target, long position) throws DriverException {
      return readAhead.read(target, position);
    }

    @Override
    public Integer sendRead(long position, int lengthBytes) throws DriverException {
      try {
        return file.pipeline.sendRead(position, lengthBytes);
      } catch (IOException e) {
        throw file.mapFailure(e);
      }
    }

    @Override
    public ByteBuffer awaitRead(Integer request) throws DriverException {
      try {
        return file.pipeline.awaitRead(request);
      } catch (IOException e) {
        throw file.mapFailure(e);
      }
    }

    /// Apache SSHD retains every response until it is received, so it must be drained.
    @Override
    public boolean discard(Integer request) {
      if (!file.lease.isValid()) {
        return false;
      }
      try {
        file.pipeline.awaitRead(request);
        return true;
      } catch (IOException e) {
        return !ConnectionPool.isConnectionFailure(file.mapFailure(e).error());
      }
    }

    @Override
    public void close() throws DriverException {
      readAhead.close();
      file.close();
    }
  }
}
