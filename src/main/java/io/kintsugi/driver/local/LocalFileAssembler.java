package io.kintsugi.driver.local;

import static io.kintsugi.driver.support.ErrnoMapper.attempt;
import static io.kintsugi.driver.support.ErrnoMapper.perform;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.READ;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.support.OpenFileRegistry;
import java.io.EOFException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Assembles a temporary file from new bytes and ranges of a base file, then renames it over the
/// target. The kernel copies the ranges, using reflinks where supported.
final class LocalFileAssembler implements StorageDriver.Assembling {
  static final StorageDriver.Copying COPYING = new StorageDriver.Copying.Within(1, 1 << 20);

  record Beside(Path passing, Path target) {}

  private final LocalDriver driver;
  private final String name;
  private final Beside paths;
  private final FileChannel file;
  private final @Nullable FileChannel base;
  private final OpenFileRegistry files;
  private long writtenBytes;
  private @Nullable Instant modified;

  LocalFileAssembler(
      LocalDriver driver,
      String name,
      Beside paths,
      FileChannel file,
      @Nullable FileChannel base,
      OpenFileRegistry files) {
    this.driver = driver;
    this.name = name;
    this.paths = paths;
    this.file = file;
    this.base = base;
    this.files = files;
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    writtenBytes += bytes.remaining();
    perform(
        name,
        () -> {
          while (bytes.hasRemaining()) {
            file.write(bytes);
          }
        });
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    var from = base;
    if (from == null) {
      throw new DriverException(new DriverError.Io(name, "no base file to copy from"));
    }
    perform(
        name,
        () -> {
          for (long done = 0; done < lengthBytes; ) {
            long moved = from.transferTo(position + done, lengthBytes - done, file);
            if (moved <= 0) {
              throw new EOFException("range extends past the end of the base file");
            }
            done += moved;
          }
        });
    writtenBytes += lengthBytes;
  }

  @Override
  public void flushAhead() throws DriverException {
    flush();
  }

  @Override
  public void flush() throws DriverException {
    perform(name, () -> file.force(true));
  }

  @Override
  public StorageDriver.Reading written() throws DriverException {
    return new LocalFile.Reader(
        name, attempt(name, () -> files.add(name, FileChannel.open(paths.passing(), READ))), files);
  }

  @Override
  public void date(Instant time) throws DriverException {
    perform(name, () -> Files.setLastModifiedTime(paths.passing(), FileTime.from(time)));
  }

  @Override
  public void publish() throws DriverException {
    flush();
    perform(
        name,
        () -> {
          var told = Files.getLastModifiedTime(paths.passing()).toInstant();
          Files.move(paths.passing(), paths.target(), ATOMIC_MOVE, REPLACE_EXISTING);
          modified = told;
        });
  }

  /// The rename preserves the modification time, so a different time means a later write.
  @Override
  public StorageDriver.@Nullable Entry published() throws DriverException {
    var told = modified == null ? null : driver.stat(name);
    return told != null && told.sizeBytes() == writtenBytes && told.modified().equals(modified)
        ? told
        : null;
  }

  @Override
  public void close() throws DriverException {
    try {
      if (base != null) {
        files.close(name, base);
      }
    } finally {
      closeFile();
    }
  }

  private void closeFile() throws DriverException {
    try {
      files.close(name, file);
    } finally {
      if (modified == null) {
        perform(name, () -> Files.deleteIfExists(paths.passing()));
      }
    }
  }
}
