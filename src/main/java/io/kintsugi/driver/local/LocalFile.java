package io.kintsugi.driver.local;

import static io.kintsugi.driver.support.ErrnoMapper.callIo;
import static io.kintsugi.driver.support.ErrnoMapper.runIo;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.support.OpenFileRegistry;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;

/// The file handles of [LocalDriver], implemented on [FileChannel].
final class LocalFile {
  private LocalFile() {}

  private static void write(String name, FileChannel channel, ByteBuffer bytes)
      throws DriverException {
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

  /// Writes a temporary file and renames it over the target.
  static final class AtomicWriter implements StorageDriver.ReplaceHandle {
    private final String name;
    private final FileChannel channel;
    private final OpenFileRegistry files;
    private final Path tempPath;
    private final Path target;
    private boolean published;

    AtomicWriter(
        String name, FileChannel channel, OpenFileRegistry files, Path tempPath, Path target) {
      this.name = name;
      this.channel = channel;
      this.files = files;
      this.tempPath = tempPath;
      this.target = target;
    }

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
    public void setModifiedTime(Instant modified) throws DriverException {
      runIo(name, () -> Files.setLastModifiedTime(tempPath, FileTime.from(modified)));
    }

    @Override
    public void publish() throws DriverException {
      flush();
      runIo(name, () -> Files.move(tempPath, target, ATOMIC_MOVE, REPLACE_EXISTING));
      published = true;
    }

    @Override
    public void close() throws DriverException {
      try {
        files.close(name, channel);
      } finally {
        if (!published) {
          runIo(name, () -> Files.deleteIfExists(tempPath));
        }
      }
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
    public void close() throws DriverException {
      files.close(name, channel);
    }
  }
}
