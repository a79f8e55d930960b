package io.kintsugi.storage.driver.smb;

import com.hierynomus.msdtyp.FileTime;
import com.hierynomus.msfscc.fileinformation.FileBasicInformation;
import com.hierynomus.mssmb2.messages.SMB2ReadResponse;
import com.hierynomus.smbj.share.DiskShare;
import com.hierynomus.smbj.share.File;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.Closeables;
import io.kintsugi.storage.driver.support.ConnectionPool;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.driver.support.ReadAheadBuffer;
import io.kintsugi.storage.driver.support.RemoteFile;
import io.kintsugi.storage.driver.support.RemoteValues;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// An open SMB file with pipelined reads and writes. Holds a connection lease until closed.
final class SmbFile implements RemoteFile, ReadAheadBuffer.AsyncSource<Future<SMB2ReadResponse>> {
  interface Operation<T> {
    T call(File file) throws DriverException;
  }

  private final String name;
  private final ConnectionPool<SmbConnection>.Lease lease;
  private final File file;
  private final SmbRequestPipeline pipeline;
  private final Deque<SmbRequestPipeline.PendingWrite> pending = new ArrayDeque<>();

  SmbFile(String name, ConnectionPool<SmbConnection>.Lease lease, File file, Duration timeout) {
    this.name = name;
    this.lease = lease;
    this.file = file;
    pipeline = new SmbRequestPipeline(lease.connection(), file, timeout);
  }

  DiskShare share() {
    return lease.connection().share();
  }

  /// Runs an operation in which SMBJ repeats a request for as long as the server asks it to, and
  /// closes the connection if that takes too long.
  <T> T performWithDeadline(Operation<T> operation) throws DriverException {
    var done = new CompletableFuture<@Nullable Void>();
    var _ =
        done.orTimeout(OperationBudget.MAX_DURATION.toNanos(), TimeUnit.NANOSECONDS)
            .exceptionally(_ -> {
              Closeables.closeQuietly(lease.connection().socket());
              return null;
            });
    try {
      return perform(operation);
    } finally {
      done.complete(null);
    }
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

  @Override
  public void write(ByteBuffer bytes, long position) throws DriverException {
    perform(_ -> {
      long pos = position;
      while (bytes.hasRemaining()) {
        if (pending.size() >= SmbRequestPipeline.MAX_IN_FLIGHT) {
          pipeline.awaitWrite(pending.remove());
        }
        var write = pipeline.sendWrite(pos, bytes);
        pending.add(write);
        pos += write.lengthBytes();
      }
      return true;
    });
  }

  @Override
  public void flush() throws DriverException {
    awaitWrites();
    perform(handle -> {
      handle.flush();
      return true;
    });
  }

  /// Once the time is set explicitly, the server stops updating it for this handle.
  @Override
  public void setModifiedTime(Instant modified) throws DriverException {
    awaitWrites();
    var unchanged = FileBasicInformation.DONT_SET;
    var info =
        new FileBasicInformation(
            unchanged, unchanged, FileTime.fromInstant(modified), unchanged, 0);
    perform(handle -> {
      handle.setFileInformation(info);
      return true;
    });
  }

  private void awaitWrites() throws DriverException {
    perform(_ -> {
      while (!pending.isEmpty()) {
        pipeline.awaitWrite(pending.remove());
      }
      return true;
    });
  }

  @Override
  public long sizeBytes() throws DriverException {
    return RemoteValues.requireSize(
        name,
        perform(handle -> handle.getFileInformation().getStandardInformation().getEndOfFile()));
  }

  StorageDriver.ReadHandle newReader(Semaphore readAheadPermits) {
    var window =
        new ReadAheadBuffer.Window(pipeline.maxReadBytes(), SmbRequestPipeline.MAX_IN_FLIGHT);
    return new ReadAheadBuffer<>(name, this, window, readAheadPermits);
  }

  @Override
  public Future<SMB2ReadResponse> sendRead(long position, int lengthBytes) throws DriverException {
    return perform(_ -> pipeline.sendRead(position, lengthBytes));
  }

  @Override
  public ByteBuffer awaitRead(Future<SMB2ReadResponse> request) throws DriverException {
    return perform(_ -> pipeline.awaitRead(request));
  }

  /// SMBJ discards unclaimed responses, so nothing needs draining.
  @Override
  public boolean discard(Future<SMB2ReadResponse> request) {
    return false;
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
        perform(handle -> {
          handle.close();
          return true;
        });
      }
    }
  }
}
