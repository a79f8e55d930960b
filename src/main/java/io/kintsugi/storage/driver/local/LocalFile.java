package io.kintsugi.storage.driver.local;

import static io.kintsugi.storage.driver.support.ErrnoMapper.callIo;
import static io.kintsugi.storage.driver.support.ErrnoMapper.runIo;

import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.core.stream.OffHeapPool;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.OpenFileRegistry;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import org.jspecify.annotations.Nullable;

/// The file handles of [LocalDriver], implemented on [FileChannel].
final class LocalFile {
  private LocalFile() {}

  static void write(String name, FileChannel channel, ByteBuffer bytes) throws DriverException {
    runIo(
        name,
        () -> {
          while (bytes.hasRemaining()) {
            channel.write(bytes);
          }
        });
  }

  record SequentialWriter(String name, FileChannel channel, OpenFileRegistry files)
      implements StorageDriver.WriteHandle {
    @Override
    public void write(ByteBuffer bytes) throws DriverException {
      LocalFile.write(name, channel, bytes);
    }

    @Override
    public void flushAhead() throws DriverException {
      flush();
    }

    @Override
    public void flush() throws DriverException {
      runIo(name, () -> channel.force(true));
    }

    @Override
    public void close() throws DriverException {
      files.close(name, channel);
    }
  }

  record PositionalWriter(String name, FileChannel channel, OpenFileRegistry files)
      implements StorageDriver.AppendHandle {
    @Override
    public void write(ByteBuffer bytes, long position) throws DriverException {
      runIo(
          name,
          () -> {
            long pos = position;
            while (bytes.hasRemaining()) {
              pos += channel.write(bytes, pos);
            }
          });
    }

    /// Uses fdatasync, which persists the length but not the timestamps.
    @Override
    public void flush() throws DriverException {
      runIo(name, () -> channel.force(false));
    }

    @Override
    public void close() throws DriverException {
      files.close(name, channel);
    }
  }

  record Reader(String name, FileChannel channel, OpenFileRegistry files)
      implements StorageDriver.ReadHandle {
    @Override
    public long sizeBytes() throws DriverException {
      return callIo(name, channel::size);
    }

    @Override
    public int read(ByteBuffer target, long position) throws DriverException {
      return callIo(
          name,
          () -> {
            int start = target.position();
            int read = 0;
            while (target.hasRemaining() && read >= 0) {
              read = channel.read(target, position + target.position() - start);
            }
            return target.position() - start;
          });
    }

    @Override
    public @Nullable BorrowedBuffer readPooled(long position, int lengthBytes)
        throws DriverException {
      var lease = lengthBytes <= BlockBufferPool.BLOCK_BYTES ? OffHeapPool.BLOCKS.tryLease() : null;
      if (lease == null) {
        return null;
      }
      try {
        var bytes = lease.bytes().clear().limit(lengthBytes);
        read(bytes, position);
        return new BorrowedBuffer(bytes.flip().slice(), lease.release());
      } catch (DriverException e) {
        lease.release().run();
        throw e;
      }
    }

    @Override
    public void close() throws DriverException {
      files.close(name, channel);
    }
  }
}
