package io.kintsugi.driver.sftp;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import org.apache.sshd.common.util.buffer.ByteArrayBuffer;
import org.apache.sshd.sftp.client.SftpClient.Attributes;
import org.apache.sshd.sftp.client.SftpClient.CloseableHandle;
import org.apache.sshd.sftp.client.SftpClient.OpenMode;
import org.apache.sshd.sftp.common.SftpConstants;
import org.apache.sshd.sftp.common.SftpException;
import org.jspecify.annotations.Nullable;

/// Assembles a temporary file on an SSH server and renames it over the target. Ranges are copied
/// server-side with the `copy-data` extension (OpenSSH 9.0 and later).
final class SftpFileAssembler implements StorageDriver.AssembleHandle {
  private static final String EXTENSION = "copy-data";

  /// Longer ranges are split so that each request completes within the timeout.
  private static final long MAX_COPY_BYTES = 32L << 20;

  /// Enough for the packet header, the extension name and two handles.
  private static final int PACKET_BYTES = 1 << 10;

  /// @param timeout applies to each response
  record Target(SftpDriver driver, String name, String tempName, Duration timeout) {}

  private final Target target;
  private final SftpFile file;
  private final SftpFile.Writer writer;
  private final @Nullable CloseableHandle base;
  private long writtenBytes;
  private @Nullable Instant modified;

  private SftpFileAssembler(
      Target target, SftpFile file, SftpFile.Writer writer, @Nullable CloseableHandle base) {
    this.target = target;
    this.file = file;
    this.writer = writer;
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
      Target target, SftpFile file, @Nullable String basePath, SftpFile.Writer writer)
      throws DriverException {
    var opened = new CloseableHandle[1];
    try {
      if (basePath != null) {
        var sftp = file.connection().sftp();
        file.perform(() -> opened[0] = sftp.open(basePath, EnumSet.of(OpenMode.Read)));
      }
    } catch (DriverException e) {
      new SftpFileAssembler(target, file, writer, null).close();
      throw e;
    }
    return new SftpFileAssembler(target, file, writer, opened[0]);
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    int length = bytes.remaining();
    writer.write(bytes, writtenBytes);
    writtenBytes += length;
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    var source = base;
    if (source == null) {
      throw new DriverException(new DriverError.Io(target.name(), "no base file to copy from"));
    }
    for (long copiedBytes = 0; copiedBytes < lengthBytes; ) {
      long pos = position + copiedBytes;
      long length = Math.min(MAX_COPY_BYTES, lengthBytes - copiedBytes);
      file.perform(() -> copy(source.getIdentifier(), pos, length));
      copiedBytes += length;
      writtenBytes += length;
    }
  }

  private void copy(byte[] source, long position, long lengthBytes) throws IOException {
    var request = new ByteArrayBuffer(PACKET_BYTES, false);
    request.putString(EXTENSION);
    request.putBytes(source);
    request.putLong(position);
    request.putLong(lengthBytes);
    request.putBytes(file.handle().getIdentifier());
    request.putLong(writtenBytes);
    var raw = file.connection().raw();
    var response = raw.receive(raw.send(SftpConstants.SSH_FXP_EXTENDED, request), target.timeout());
    if (response == null) {
      throw new SocketTimeoutException("SFTP request timed out");
    }
    response.getInt();
    int kind = response.getUByte();
    response.getInt();
    if (kind != SftpConstants.SSH_FXP_STATUS) {
      throw new IOException("unexpected SFTP packet type " + kind);
    }
    int status = response.getInt();
    if (status != SftpConstants.SSH_FX_OK) {
      throw new SftpException(status, response.getString());
    }
  }

  @Override
  public void flushAhead() throws DriverException {
    writer.flush();
  }

  @Override
  public void flush() throws DriverException {
    writer.flush();
  }

  @Override
  public StorageDriver.ReadHandle openStaged() throws DriverException {
    writer.awaitWrites();
    return target.driver().openRead(target.tempName());
  }

  @Override
  public void setModifiedTime(Instant time) throws DriverException {
    writer.setModifiedTime(time);
  }

  @Override
  public void publish() throws DriverException {
    writer.flush();
    var attributes = new Attributes[1];
    file.perform(() -> attributes[0] = file.connection().sftp().stat(file.handle()));
    target.driver().replace(target.tempName(), target.name());
    var time = attributes[0].getModifyTime();
    modified = time == null ? Instant.EPOCH : time.toInstant();
  }

  /// The rename preserves the modification time, so a different time means a later write.
  @Override
  public StorageDriver.@Nullable Entry publishedEntry() throws DriverException {
    var entry = modified == null ? null : target.driver().stat(target.name());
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
      writer.close();
    } finally {
      if (modified == null) {
        target.driver().remove(target.tempName());
      }
    }
  }
}
