package io.kintsugi.driver.local;

import static io.kintsugi.driver.support.ErrnoMapper.attempt;
import static io.kintsugi.driver.support.ErrnoMapper.perform;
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
    perform(
        name,
        () -> {
          while (bytes.hasRemaining()) {
            channel.write(bytes);
          }
        });
  }

  record Sequential(String name, FileChannel channel, OpenFileRegistry files)
      implements StorageDriver.Writing {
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
      perform(name, () -> channel.force(true));
    }

    @Override
    public void close() throws DriverException {
      files.close(name, channel);
    }
  }

  /// Writes a temporary file and renames it over the target.
  static final class Replacing implements StorageDriver.Publishing {
    private final String name;
    private final FileChannel channel;
    private final OpenFileRegistry files;
    private final Path passing;
    private final Path target;
    private boolean published;

    Replacing(String name, FileChannel channel, OpenFileRegistry files, Path passing, Path target) {
      this.name = name;
      this.channel = channel;
      this.files = files;
      this.passing = passing;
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
      perform(name, () -> channel.force(true));
    }

    @Override
    public void date(Instant modified) throws DriverException {
      perform(name, () -> Files.setLastModifiedTime(passing, FileTime.from(modified)));
    }

    @Override
    public void publish() throws DriverException {
      flush();
      perform(name, () -> Files.move(passing, target, ATOMIC_MOVE, REPLACE_EXISTING));
      published = true;
    }

    @Override
    public void close() throws DriverException {
      try {
        files.close(name, channel);
      } finally {
        if (!published) {
          perform(name, () -> Files.deleteIfExists(passing));
        }
      }
    }
  }

  record Random(String name, FileChannel channel, OpenFileRegistry files)
      implements StorageDriver.Appending {
    @Override
    public void write(ByteBuffer bytes, long position) throws DriverException {
      perform(
          name,
          () -> {
            long at = position;
            while (bytes.hasRemaining()) {
              at += channel.write(bytes, at);
            }
          });
    }

    /// Uses fdatasync, which persists the length but not the timestamps.
    @Override
    public void flush() throws DriverException {
      perform(name, () -> channel.force(false));
    }

    @Override
    public void close() throws DriverException {
      files.close(name, channel);
    }
  }

  record Reader(String name, FileChannel channel, OpenFileRegistry files)
      implements StorageDriver.Reading {
    @Override
    public long sizeBytes() throws DriverException {
      return attempt(name, channel::size);
    }

    @Override
    public int read(ByteBuffer target, long position) throws DriverException {
      return attempt(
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
