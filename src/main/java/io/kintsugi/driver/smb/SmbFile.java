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
final class SmbFile implements StorageDriver.Opened {
  interface Work<T> {
    T call(File file) throws DriverException;
  }

  private final String name;
  private final ConnectionPool<SmbConnection>.Lease lease;
  private final File file;

  private final SmbRequestPipeline packets;

  SmbFile(String name, ConnectionPool<SmbConnection>.Lease lease, File file, Duration timeout) {
    this.name = name;
    this.lease = lease;
    this.file = file;
    packets = new SmbRequestPipeline(lease.connection(), file, timeout);
  }

  DiskShare share() {
    return lease.connection().share();
  }

  <T> T perform(Work<T> work) throws DriverException {
    try {
      return work.call(file);
    } catch (RuntimeException e) {
      var exception = SmbErrorMapper.exception(name, e);
      if (ConnectionPool.isBroken(exception.fault())) {
        lease.discard();
      }
      throw exception;
    }
  }

  void flush() throws DriverException {
    perform(open -> {
      open.flush();
      return true;
    });
  }

  @Override
  public void close() throws DriverException {
    try (lease) {
      if (lease.isTrusted()) {
        perform(open -> {
          open.close();
          return true;
        });
      }
    }
  }

  /// Pipelines positional writes.
  static final class Writer {
    private final SmbFile file;
    private final Deque<SmbRequestPipeline.Sent> sent = new ArrayDeque<>();

    Writer(SmbFile file) {
      this.file = file;
    }

    SmbFile file() {
      return file;
    }

    void write(ByteBuffer bytes, long position) throws DriverException {
      file.perform(_ -> {
        long at = position;
        while (bytes.hasRemaining()) {
          if (sent.size() >= SmbRequestPipeline.CHUNKS) {
            file.packets.awaitWrite(sent.remove());
          }
          var piece = file.packets.sendWrite(at, bytes);
          sent.add(piece);
          at += piece.lengthBytes();
        }
        return true;
      });
    }

    void flush() throws DriverException {
      settle();
      file.flush();
    }

    /// Once the time is set explicitly, the server stops updating it for this handle.
    void date(Instant modified) throws DriverException {
      settle();
      var keep = FileBasicInformation.DONT_SET;
      var told = new FileBasicInformation(keep, keep, FileTime.fromInstant(modified), keep, 0);
      file.perform(open -> {
        open.setFileInformation(told);
        return true;
      });
    }

    private void settle() throws DriverException {
      file.perform(_ -> {
        while (!sent.isEmpty()) {
          file.packets.awaitWrite(sent.remove());
        }
        return true;
      });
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

  static final class Reader
      implements StorageDriver.Reading, ReadAheadBuffer.Server<Future<SMB2ReadResponse>> {
    private final SmbFile file;
    private final ReadAheadBuffer<Future<SMB2ReadResponse>> ahead;

    Reader(SmbFile file, Semaphore runs) {
      this.file = file;
      var window = new ReadAheadBuffer.Window(file.packets.readBytes(), SmbRequestPipeline.CHUNKS);
      ahead = new ReadAheadBuffer<>(this, window, runs);
    }

    @Override
    public long sizeBytes() throws DriverException {
      return file.perform(
          open -> open.getFileInformation().getStandardInformation().getEndOfFile());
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
    public Future<SMB2ReadResponse> ask(long position, int lengthBytes) throws DriverException {
      return file.perform(_ -> file.packets.askRead(position, lengthBytes));
    }

    @Override
    public ByteBuffer answer(Future<SMB2ReadResponse> request) throws DriverException {
      return file.perform(_ -> file.packets.awaitRead(request));
    }

    /// SMBJ discards unclaimed responses, so nothing needs draining.
    @Override
    public boolean drop(Future<SMB2ReadResponse> request) {
      return false;
    }

    @Override
    public void close() throws DriverException {
      ahead.close();
      file.close();
    }
  }
}
