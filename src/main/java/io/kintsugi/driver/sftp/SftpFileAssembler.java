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
final class SftpFileAssembler implements StorageDriver.Assembling {
  private static final String EXTENSION = "copy-data";

  /// Longer ranges are split so that each request completes within the timeout.
  private static final long COPY_BYTES = 32L << 20;

  /// Enough for the packet header, the extension name and two handles.
  private static final int PACKET_BYTES = 1 << 10;

  /// @param timeout applies to each response
  record Way(SftpDriver driver, String name, String passing, Duration timeout) {}

  private final Way way;
  private final SftpFile file;
  private final SftpFile.Writer writer;
  private final @Nullable CloseableHandle base;
  private long writtenBytes;
  private @Nullable Instant modified;

  private SftpFileAssembler(
      Way way, SftpFile file, SftpFile.Writer writer, @Nullable CloseableHandle base) {
    this.way = way;
    this.file = file;
    this.writer = writer;
    this.base = base;
  }

  static StorageDriver.Copying copying(SftpConnection link) throws IOException {
    return link.sftp().getServerExtensions().containsKey(EXTENSION)
        ? new StorageDriver.Copying.Within(1, 1 << 20)
        : new StorageDriver.Copying.Never("the server does not offer " + EXTENSION);
  }

  /// Opens the base on the same connection, because handles are valid only within their session.
  static SftpFileAssembler begin(
      Way way, SftpFile file, @Nullable String basePath, SftpFile.Writer writer)
      throws DriverException {
    var opened = new CloseableHandle[1];
    try {
      if (basePath != null) {
        var sftp = file.link().sftp();
        file.perform(() -> opened[0] = sftp.open(basePath, EnumSet.of(OpenMode.Read)));
      }
    } catch (DriverException e) {
      new SftpFileAssembler(way, file, writer, null).close();
      throw e;
    }
    return new SftpFileAssembler(way, file, writer, opened[0]);
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    int length = bytes.remaining();
    writer.write(bytes, writtenBytes);
    writtenBytes += length;
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    var from = base;
    if (from == null) {
      throw new DriverException(new DriverError.Io(way.name(), "no base file to copy from"));
    }
    for (long done = 0; done < lengthBytes; ) {
      long at = position + done;
      long length = Math.min(COPY_BYTES, lengthBytes - done);
      file.perform(() -> copy(from.getIdentifier(), at, length));
      done += length;
      writtenBytes += length;
    }
  }

  private void copy(byte[] from, long position, long lengthBytes) throws IOException {
    var request = new ByteArrayBuffer(PACKET_BYTES, false);
    request.putString(EXTENSION);
    request.putBytes(from);
    request.putLong(position);
    request.putLong(lengthBytes);
    request.putBytes(file.handle().getIdentifier());
    request.putLong(writtenBytes);
    var raw = file.link().raw();
    var response = raw.receive(raw.send(SftpConstants.SSH_FXP_EXTENDED, request), way.timeout());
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
  public StorageDriver.Reading written() throws DriverException {
    writer.settle();
    return way.driver().openRead(way.passing());
  }

  @Override
  public void date(Instant time) throws DriverException {
    writer.date(time);
  }

  @Override
  public void publish() throws DriverException {
    writer.flush();
    var told = new Attributes[1];
    file.perform(() -> told[0] = file.link().sftp().stat(file.handle()));
    way.driver().replace(way.passing(), way.name());
    var time = told[0].getModifyTime();
    modified = time == null ? Instant.EPOCH : time.toInstant();
  }

  /// The rename preserves the modification time, so a different time means a later write.
  @Override
  public StorageDriver.@Nullable Entry published() throws DriverException {
    var told = modified == null ? null : way.driver().stat(way.name());
    return told != null && told.sizeBytes() == writtenBytes && told.modified().equals(modified)
        ? told
        : null;
  }

  @Override
  public void close() throws DriverException {
    try {
      if (base != null && file.link().isUsable()) {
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
        way.driver().remove(way.passing());
      }
    }
  }
}
