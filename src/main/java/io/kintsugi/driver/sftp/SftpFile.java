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
final class SftpFile implements StorageDriver.Opened {
  interface Deed {
    void call() throws IOException;
  }

  private final String name;
  private final ConnectionPool<SftpConnection>.Lease lease;
  private final CloseableHandle handle;
  private final SftpRequestPipeline packets;

  SftpFile(
      String name,
      ConnectionPool<SftpConnection>.Lease lease,
      CloseableHandle handle,
      Duration timeout) {
    this.name = name;
    this.lease = lease;
    this.handle = handle;
    packets = new SftpRequestPipeline(lease.connection().raw(), handle.getIdentifier(), timeout);
  }

  SftpConnection link() {
    return lease.connection();
  }

  CloseableHandle handle() {
    return handle;
  }

  void perform(Deed deed) throws DriverException {
    try {
      deed.call();
    } catch (IOException e) {
      throw fault(e);
    }
  }

  private DriverException fault(IOException cause) {
    var exception = SftpErrorMapper.exception(name, cause);
    if (exception.fault() instanceof DriverError.Timeout && !lease.connection().isUsable()) {
      // Apache SSHD reports a send interrupted by a close as a timeout.
      exception = new DriverException(new DriverError.Disconnected(name, "closed"), cause);
    }
    if (ConnectionPool.isBroken(exception.fault())) {
      lease.discard();
    }
    return exception;
  }

  private int chunkBytes() {
    return lease.connection().chunkBytes();
  }

  private void sync() throws DriverException {
    var sync = lease.connection().sync();
    if (sync != null) {
      perform(() -> sync.fsync(handle));
    }
  }

  long sizeBytes() throws DriverException {
    try {
      return lease.connection().sftp().stat(handle).getSize();
    } catch (IOException e) {
      throw fault(e);
    }
  }

  @Override
  public void close() throws DriverException {
    try (lease) {
      if (lease.isTrusted()) {
        perform(handle::close);
      }
    }
  }

  /// Pipelines positional writes.
  static final class Writer {
    private final SftpFile file;
    private final SftpFaultWords words;
    private final Deque<Integer> requests = new ArrayDeque<>();

    Writer(SftpFile file, SftpFaultWords words) {
      this.file = file;
      this.words = words;
    }

    void write(ByteBuffer bytes, long position) throws DriverException {
      int chunk = file.chunkBytes();
      try {
        long at = position;
        while (bytes.hasRemaining()) {
          if (requests.size() >= SftpRequestPipeline.WINDOW_BYTES / chunk) {
            file.packets.awaitWrite(requests.remove());
          }
          int length = Math.min(chunk, bytes.remaining());
          requests.add(file.packets.sendWrite(at, bytes, length));
          at += length;
        }
      } catch (IOException e) {
        throw fail(e);
      }
    }

    /// Waits for all writes and fsyncs if the server supports it.
    void flush() throws DriverException {
      settle();
      file.sync();
    }

    /// SFTP version 3 has one-second precision and also requires an access time.
    void date(Instant modified) throws DriverException {
      settle();
      var time = FileTime.from(modified.truncatedTo(ChronoUnit.SECONDS));
      var told = new Attributes().accessTime(time).modifyTime(time);
      file.perform(() -> file.link().sftp().setStat(file.handle, told));
    }

    void settle() throws DriverException {
      try {
        while (!requests.isEmpty()) {
          file.packets.awaitWrite(requests.remove());
        }
      } catch (IOException e) {
        throw fail(e);
      }
    }

    private DriverException fail(IOException cause) {
      var exception = file.fault(cause);
      return exception.fault() instanceof DriverError.Io
          ? new DriverException(words.of(file.name, exception.fault()), cause)
          : exception;
    }

    void close() throws DriverException {
      try {
        if (file.lease.isTrusted()) {
          settle();
        }
      } finally {
        file.close();
      }
    }
  }

  /// Determines the cause of a generic `Failure` status.
  interface SftpFaultWords {
    DriverError of(String name, DriverError told);
  }

  static final class Sequential implements StorageDriver.Writing {
    private final Writer writer;
    private long position;

    Sequential(Writer writer) {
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

  record Random(Writer writer) implements StorageDriver.Appending {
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

  static final class Reader implements StorageDriver.Reading, ReadAheadBuffer.Server<Integer> {
    private final SftpFile file;
    private final ReadAheadBuffer<Integer> ahead;

    Reader(SftpFile file, Semaphore runs) {
      this.file = file;
      int piece = file.chunkBytes();
      var window = new ReadAheadBuffer.Window(piece, SftpRequestPipeline.WINDOW_BYTES / piece);
      ahead = new ReadAheadBuffer<>(this, window, runs);
    }

    @Override
    public long sizeBytes() throws DriverException {
      return file.sizeBytes();
    }

    @Override
    public void expect(long from, long to) {
      ahead.expect(from, to);
    }

    @Override
    public int read(ByteBuffer target, long position) throws DriverException {
      return ahead.read(target, position);
    }

    @Override
    public Integer ask(long position, int lengthBytes) throws DriverException {
      try {
        return file.packets.askRead(position, lengthBytes);
      } catch (IOException e) {
        throw file.fault(e);
      }
    }

    @Override
    public ByteBuffer answer(Integer request) throws DriverException {
      try {
        return file.packets.awaitRead(request);
      } catch (IOException e) {
        throw file.fault(e);
      }
    }

    /// Apache SSHD retains every response until it is received, so it must be drained.
    @Override
    public boolean drop(Integer request) {
      if (!file.lease.isTrusted()) {
        return false;
      }
      try {
        file.packets.awaitRead(request);
        return true;
      } catch (IOException e) {
        return !ConnectionPool.isBroken(file.fault(e).fault());
      }
    }

    @Override
    public void close() throws DriverException {
      ahead.close();
      file.close();
    }
  }
}
