package io.kintsugi.storage.driver.sftp;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.EnumSet;
import org.apache.sshd.sftp.client.SftpClient.Attributes;
import org.apache.sshd.sftp.client.SftpClient.CloseableHandle;
import org.apache.sshd.sftp.client.SftpClient.OpenMode;
import org.jspecify.annotations.Nullable;

/// Assembles a temporary file on an SSH server and renames it over the target. Ranges are copied
/// server-side with the `copy-data` extension (OpenSSH 9.0 and later).
final class SftpFileAssembler implements StorageDriver.AssembleHandle {
  static final String EXTENSION = "copy-data";

  /// Longer ranges are split so that each request completes within the timeout.
  private static final long MAX_COPY_BYTES = 32L << 20;

  private final SftpDriver driver;
  private final String name;
  private final String tempName;
  private final SftpFile file;
  private final @Nullable CloseableHandle base;
  private long writtenBytes;
  private @Nullable Instant modified;

  private SftpFileAssembler(
      SftpDriver driver,
      String name,
      String tempName,
      SftpFile file,
      @Nullable CloseableHandle base) {
    this.driver = driver;
    this.name = name;
    this.tempName = tempName;
    this.file = file;
    this.base = base;
  }

  static StorageDriver.RangeCopySupport rangeCopySupport(SftpConnection connection)
      throws IOException {
    return connection.sftp().getServerExtensions().containsKey(EXTENSION)
        ? new StorageDriver.RangeCopySupport.ServerSide(1, 1 << 20)
        : new StorageDriver.RangeCopySupport.Unsupported("the server does not offer " + EXTENSION);
  }

  /// Opens the base on the same connection, because handles are valid only within their session.
  static SftpFileAssembler begin(
      SftpDriver driver, String name, String tempName, SftpFile file, @Nullable String basePath)
      throws DriverException {
    var opened = new CloseableHandle[1];
    try {
      if (basePath != null) {
        var sftp = file.connection().sftp();
        file.perform(() -> opened[0] = sftp.open(basePath, EnumSet.of(OpenMode.Read)));
      }
    } catch (DriverException e) {
      new SftpFileAssembler(driver, name, tempName, file, null).close();
      throw e;
    }
    return new SftpFileAssembler(driver, name, tempName, file, opened[0]);
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    int length = bytes.remaining();
    file.write(bytes, writtenBytes);
    writtenBytes += length;
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    var source = base;
    if (source == null) {
      throw DriverException.io(name, "no base file to copy from");
    }
    for (long copiedBytes = 0; copiedBytes < lengthBytes; ) {
      long pos = position + copiedBytes;
      long length = Math.min(MAX_COPY_BYTES, lengthBytes - copiedBytes);
      file.copyFrom(source, pos, length, writtenBytes);
      copiedBytes += length;
      writtenBytes += length;
    }
  }

  @Override
  public void flushAhead() throws DriverException {
    file.flush();
  }

  @Override
  public void flush() throws DriverException {
    file.flush();
  }

  @Override
  public StorageDriver.ReadHandle openStaged() throws DriverException {
    file.awaitWrites();
    return driver.openRead(tempName);
  }

  @Override
  public void setAttributes(UserFileAttributes attributes) throws DriverException {
    driver.writeAttributes(tempName, attributes);
  }

  @Override
  public void setModifiedTime(Instant time) throws DriverException {
    file.setModifiedTime(time);
  }

  @Override
  public void publish() throws DriverException {
    file.flush();
    var attributes = new Attributes[1];
    file.perform(() -> attributes[0] = file.connection().sftp().stat(file.handle()));
    driver.replace(tempName, name);
    var time = attributes[0].getModifyTime();
    modified = time == null ? Instant.EPOCH : time.toInstant();
  }

  /// The rename preserves the modification time, so a different time means a later write.
  @Override
  public StorageDriver.@Nullable Entry publishedEntry() throws DriverException {
    var entry = modified == null ? null : driver.stat(name);
    return entry != null && entry.sizeBytes() == writtenBytes && entry.modified().equals(modified)
        ? entry
        : null;
  }

  @Override
  public void close() throws DriverException {
    try {
      if (base != null && file.connection().isUsable()) {
        file.perform(base::close);
      }
    } finally {
      closeFile();
    }
  }

  private void closeFile() throws DriverException {
    try {
      file.close();
    } finally {
      if (modified == null) {
        driver.remove(tempName);
      }
    }
  }
}
