package io.kintsugi.driver.smb;

import com.hierynomus.msdtyp.FileTime;
import com.hierynomus.msfscc.fileinformation.FileBasicInformation;
import com.hierynomus.mssmb2.messages.SMB2ReadResponse;
import com.hierynomus.smbj.share.DiskShare;
import com.hierynomus.smbj.share.File;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.support.ConnectionPool;
import io.kintsugi.driver.support.ReadAheadBuffer;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;

/// An open SMB file, bound to the connection that opened it. If the connection fails, the caller
/// must reopen the file.
final class SmbFile implements StorageDriver.Handle {
  interface Operation<T> {
    T call(File file) throws DriverException;
  }

  private final String name;
  private final ConnectionPool<SmbConnection>.Lease lease;
  private final File file;

  private final SmbRequestPipeline pipeline;

  SmbFile(String name, ConnectionPool<SmbConnection>.Lease lease, File file, Duration timeout) {
    this.name = name;
    this.lease = lease;
    this.file = file;
    pipeline = new SmbRequestPipeline(lease.connection(), file, timeout);
  }

  DiskShare share() {
    return lease.connection().share();
  }

  <T> T perform(Operation<T> operation) throws DriverException {
    try {
      return operation.call(file);
    } catch (RuntimeException e) {
      var exception = SmbErrorMapper.toException(name, e);
      if (ConnectionPool.isConnectionFailure(exception.error())) {
        lease.invalidate();
      }
      throw exception;
    }
  }

  void flush() throws DriverException {
    perform(handle -> {
      handle.flush();
      return true;
    });
  }

  @Override
  public void close() throws DriverException {
    try (lease) {
      if (lease.isValid()) {
        perform(handle -> {
          handle.close();
          return true;
        });
      }
    }
  }

  /// Pipelines positional writes.
  static final class Writer {
    private final SmbFile file;
    private final Deque<SmbRequestPipeline.PendingWrite> pending = new ArrayDeque<>();

    Writer(SmbFile file) {
      this.file = file;
    }

    SmbFile file() {
      return file;
    }

    void write(ByteBuffer bytes, long position) throws DriverException {
      file.perform(_ -> {
        long pos = position;
        while (bytes.hasRemaining()) {
          if (pending.size() >= SmbRequestPipeline.MAX_IN_FLIGHT) {
            file.pipeline.awaitWrite(pending.remove());
          }
          var write = file.pipeline.sendWrite(pos, bytes);
          pending.add(write);
          pos += write.lengthBytes();
        }
        return true;
      });
    }

    void flush() throws DriverException {
      awaitWrites();
      file.flush();
    }

    /// Once the time is set explicitly, the server stops updating it for this handle.
    void setModifiedTime(Instant modified) throws DriverException {
      awaitWrites();
      var unchanged = FileBasicInformation.DONT_SET;
      var info =
          new FileBasicInformation(
              unchanged, unchanged, FileTime.fromInstant(modified), unchanged, 0);
      file.perform(handle -> {
        handle.setFileInformation(info);
        return true;
      });
    }

    private void awaitWrites() throws DriverException {
      file.perform(_ -> {
        while (!pending.isEmpty()) {
          file.pipeline.awaitWrite(pending.remove());
        }
        return true;
      });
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
      implements StorageDriver.ReadHandle, ReadAheadBuffer.AsyncSource<Future<SMB2ReadResponse>> {
    private final SmbFile file;
    private final ReadAheadBuffer<Future<SMB2ReadResponse>> readAhead;

    Reader(SmbFile file, Semaphore readAheadPermits) {
      this.file = file;
      var window =
          new ReadAheadBuffer.Window(
              file.pipeline.maxReadBytes(), SmbRequestPipeline.MAX_IN_FLIGHT);
      readAhead = new ReadAheadBuffer<>(this, window, readAheadPermits);
    }

    @Override
    public long sizeBytes() throws DriverException {
      return file.perform(
          handle -> handle.getFileInformation().getStandardInformation().getEndOfFile());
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
    public Future<SMB2ReadResponse> sendRead(long position, int lengthBytes)
        throws DriverException {
      return file.perform(_ -> file.pipeline.sendRead(position, lengthBytes));
    }

    @Override
    public ByteBuffer awaitRead(Future<SMB2ReadResponse> request) throws DriverException {
      return file.perform(_ -> file.pipeline.awaitRead(request));
    }

    /// SMBJ discards unclaimed responses, so nothing needs draining.
    @Override
    public boolean discard(Future<SMB2ReadResponse> request) {
      return false;
    }

    @Override
    public void close() throws DriverException {
      readAhead.close();
      file.close();
    }
  }
}
