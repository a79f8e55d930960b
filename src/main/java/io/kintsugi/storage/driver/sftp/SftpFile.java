package io.kintsugi.storage.driver.sftp;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.ConnectionPool;
import io.kintsugi.storage.driver.support.ReadAheadBuffer;
import io.kintsugi.storage.driver.support.RemoteFile;
import io.kintsugi.storage.driver.support.RemoteValues;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Semaphore;
import org.apache.sshd.sftp.client.SftpClient.Attributes;
import org.apache.sshd.sftp.client.SftpClient.CloseableHandle;

/// An open SFTP file with pipelined reads and writes. Holds a connection lease until closed.
final class SftpFile implements RemoteFile, ReadAheadBuffer.AsyncSource<Integer> {
  interface IoAction {
    void call() throws IOException;
  }

  /// Determines the cause of a generic `Failure` status.
  interface ErrorDiagnoser {
    DriverError diagnose(String name, IOException cause);
  }

  private final String name;
  private final ConnectionPool<SftpConnection>.Lease lease;
  private final CloseableHandle handle;
  private final SftpRequestPipeline pipeline;
  private final ErrorDiagnoser diagnoser;
  private final Deque<Integer> pendingWrites = new ArrayDeque<>();

  SftpFile(
      String name,
      ConnectionPool<SftpConnection>.Lease lease,
      CloseableHandle handle,
      ErrorDiagnoser diagnoser) {
    this.diagnoser = diagnoser;
    this.name = name;
    this.lease = lease;
    this.handle = handle;
    pipeline = new SftpRequestPipeline(lease.connection().raw(), handle.getIdentifier());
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
    } catch (RuntimeException e) {
      throw mapFailure(SftpErrorMapper.malformed(e));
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

  /// Copies a range server-side from another file that is open on the same connection.
  void copyFrom(CloseableHandle source, long sourcePosition, long lengthBytes, long position)
      throws DriverException {
    var sourceId = source.getIdentifier();
    perform(() ->
        pipeline.awaitWrite(pipeline.sendCopy(sourceId, sourcePosition, lengthBytes, position)));
  }

  private int chunkBytes() {
    return lease.connection().chunkBytes();
  }

  @Override
  public void write(ByteBuffer bytes, long position) throws DriverException {
    int chunk = chunkBytes();
    try {
      long pos = position;
      while (bytes.hasRemaining()) {
        if (pendingWrites.size() >= SftpRequestPipeline.WINDOW_BYTES / chunk) {
          pipeline.awaitWrite(pendingWrites.remove());
        }
        int length = Math.min(chunk, bytes.remaining());
        pendingWrites.add(pipeline.sendWrite(pos, bytes, length));
        pos += length;
      }
    } catch (IOException e) {
      throw writeFailure(e);
    }
  }

  /// Waits for all writes and fsyncs if the server supports it.
  @Override
  public void flush() throws DriverException {
    awaitWrites();
    var extension = connection().fsync();
    if (extension != null) {
      perform(() -> extension.fsync(handle));
    }
  }

  /// SFTP version 3 has one-second precision and also requires an access time.
  @Override
  public void setModifiedTime(Instant modified) throws DriverException {
    awaitWrites();
    var time = FileTime.from(modified.truncatedTo(ChronoUnit.SECONDS));
    var attributes = new Attributes().accessTime(time).modifyTime(time);
    perform(() -> connection().sftp().setStat(handle, attributes));
  }

  void awaitWrites() throws DriverException {
    try {
      while (!pendingWrites.isEmpty()) {
        pipeline.awaitWrite(pendingWrites.remove());
      }
    } catch (IOException e) {
      throw writeFailure(e);
    }
  }

  private DriverException writeFailure(IOException cause) {
    var exception = mapFailure(cause);
    return exception.error() instanceof DriverError.Io
        ? new DriverException(diagnoser.diagnose(name, cause), cause)
        : exception;
  }

  @Override
  public long sizeBytes() throws DriverException {
    try {
      return RemoteValues.requireSize(name, lease.connection().sftp().stat(handle).getSize());
    } catch (IOException e) {
      throw mapFailure(e);
    } catch (RuntimeException e) {
      throw mapFailure(SftpErrorMapper.malformed(e));
    }
  }

  StorageDriver.ReadHandle newReader(Semaphore readAheadPermits) {
    var window =
        new ReadAheadBuffer.Window(chunkBytes(), SftpRequestPipeline.WINDOW_BYTES / chunkBytes());
    return new ReadAheadBuffer<>(name, this, window, readAheadPermits);
  }

  @Override
  public Integer sendRead(long position, int lengthBytes) throws DriverException {
    try {
      return pipeline.sendRead(position, lengthBytes);
    } catch (IOException e) {
      throw mapFailure(e);
    }
  }

  @Override
  public ByteBuffer awaitRead(Integer request) throws DriverException {
    try {
      return pipeline.awaitRead(request);
    } catch (IOException e) {
      throw mapFailure(e);
    }
  }

  /// Apache SSHD retains every response until it is received, so it must be drained.
  @Override
  public boolean discard(Integer request) {
    if (!lease.isValid()) {
      return false;
    }
    try {
      pipeline.awaitRead(request);
      return true;
    } catch (IOException e) {
      return !ConnectionPool.isConnectionFailure(mapFailure(e).error());
    }
  }

  @Override
  public void close() throws DriverException {
    try {
      if (lease.isValid()) {
        awaitWrites();
      }
    } finally {
      closeHandle();
    }
  }

  private void closeHandle() throws DriverException {
    try (lease) {
      if (lease.isValid()) {
        perform(handle::close);
      }
    }
  }
}
