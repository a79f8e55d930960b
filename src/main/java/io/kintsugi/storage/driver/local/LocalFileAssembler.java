package io.kintsugi.storage.driver.local;

import static io.kintsugi.storage.driver.support.ErrnoMapper.runIo;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.READ;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.OpenFileRegistry;
import java.io.EOFException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Assembles a temporary file from new bytes and ranges of a base file, then renames it over the
/// target. The kernel copies the ranges, using reflinks where supported.
final class LocalFileAssembler implements StorageDriver.AssembleHandle {
  static final StorageDriver.RangeCopySupport RANGE_COPY =
      new StorageDriver.RangeCopySupport.ServerSide(1, 1 << 20);

  /// The temporary file.
  ///
  /// @param key tells it from a file that another user has put in its place
  record TempFile(String name, FileChannel channel, Object key) {}

  private final LocalDriver driver;
  private final String name;
  private final TempFile temp;
  private final FileChannel file;
  private final @Nullable FileChannel base;
  private final OpenFileRegistry files;
  private long writtenBytes;
  private boolean flushed;
  private boolean keepsReplaced;
  private @Nullable Instant publishedTime;

  LocalFileAssembler(
      LocalDriver driver,
      String name,
      TempFile temp,
      @Nullable FileChannel base,
      OpenFileRegistry files) {
    this.driver = driver;
    this.name = name;
    this.temp = temp;
    this.file = temp.channel();
    this.base = base;
    this.files = files;
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    flushed = false;
    writtenBytes += bytes.remaining();
    LocalFile.write(name, file, bytes);
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    flushed = false;
    var source = base;
    if (source == null) {
      throw DriverException.io(name, "no base file to copy from");
    }
    runIo(
        name,
        () -> {
          for (long copiedBytes = 0; copiedBytes < lengthBytes; ) {
            long transferred =
                source.transferTo(position + copiedBytes, lengthBytes - copiedBytes, file);
            if (transferred <= 0) {
              throw new EOFException("range extends past the end of the base file");
            }
            copiedBytes += transferred;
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
    if (!flushed) {
      runIo(name, () -> file.force(true));
      flushed = true;
    }
  }

  @Override
  public StorageDriver.ReadHandle openStaged() throws DriverException {
    return new LocalFile.Reader(
        name,
        callOnTempFile(handle -> files.add(name, FileChannel.open(handle.path(), READ))),
        files);
  }

  @Override
  public void setAttributes(UserFileAttributes attributes) throws DriverException {
    flushed = false;
    callOnTempFile(handle -> {
      LocalFileAttributes.write(handle, attributes, driver.mayHideAcl(handle));
      return true;
    });
  }

  @Override
  public void setModifiedTime(Instant time) throws DriverException {
    flushed = false;
    callOnTempFile(handle -> Files.setLastModifiedTime(handle.path(), FileTime.from(time)));
  }

  private <T> T callOnTempFile(LocalDriver.HandleFunction<T> operation) throws DriverException {
    return driver.call(
        name,
        root -> {
          try (var handle = root.open(temp.name())) {
            if (!temp.key().equals(handle.attributes().fileKey())) {
              throw new NoSuchFileException(temp.name(), null, "replaced by another file");
            }
            return operation.apply(handle);
          }
        });
  }

  @Override
  public String keepReplaced() {
    keepsReplaced = true;
    return temp.name();
  }

  @Override
  public void publish() throws DriverException {
    flush();
    var time = callOnTempFile(handle -> handle.attributes().lastModifiedTime().toInstant());
    // The next sync would otherwise take this handle for another process that writes the file.
    files.close(name, file);
    driver.call(
        name,
        root -> {
          driver.foldedNames(root).requireNoConflict(name);
          try (var parent = root.openParent(name)) {
            if (!keepsReplaced || !parent.exchange(temp.name(), name)) {
              Files.move(
                  parent.entry(temp.name()), parent.entry(name), ATOMIC_MOVE, REPLACE_EXISTING);
            }
            return true;
          }
        });
    publishedTime = time;
  }

  /// The rename preserves the modification time, so a different time means a later write.
  @Override
  public StorageDriver.@Nullable Entry publishedEntry() throws DriverException {
    var entry = publishedTime == null ? null : driver.stat(name);
    return entry != null
            && entry.sizeBytes() == writtenBytes
            && entry.modified().equals(publishedTime)
        ? entry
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
      if (publishedTime == null) {
        driver.discard(temp.name());
      }
    }
  }
}
