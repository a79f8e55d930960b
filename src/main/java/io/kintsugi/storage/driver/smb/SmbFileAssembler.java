package io.kintsugi.storage.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.protocol.commons.buffer.Buffer.BufferException;
import com.hierynomus.protocol.transport.TransportException;
import com.hierynomus.smbj.common.SMBRuntimeException;
import com.hierynomus.smbj.share.File;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileNames;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Assembles a temporary file on an SMB server and renames it over the target. Ranges are copied
/// server-side with FSCTL_SRV_COPYCHUNK.
final class SmbFileAssembler implements StorageDriver.AssembleHandle {
  static final StorageDriver.RangeCopySupport RANGE_COPY =
      new StorageDriver.RangeCopySupport.ServerSide(1, 1 << 20);

  /// COPYCHUNK needs read and write access to the target; renaming needs delete access.
  private static final Set<AccessMask> ACCESS =
      EnumSet.of(AccessMask.GENERIC_READ, AccessMask.GENERIC_WRITE, AccessMask.DELETE);

  /// Longer ranges are split into several requests.
  private static final long MAX_COPY_BYTES = 16L << 20;

  private final SmbDriver driver;
  private final String name;
  private final String tempName;
  private final SmbFile file;
  private final @Nullable File base;
  private long writtenBytes;
  private boolean closed;
  private @Nullable Instant modified;

  private SmbFileAssembler(
      SmbDriver driver, String name, String tempName, SmbFile file, @Nullable File base) {
    this.driver = driver;
    this.name = name;
    this.tempName = tempName;
    this.file = file;
    this.base = base;
  }

  static SmbFileAssembler begin(SmbDriver driver, String name, @Nullable String base)
      throws DriverException {
    driver.requireNoConflict(name);
    var tempName = TempFileNames.newSibling(name);
    var file = driver.createFile(tempName, ACCESS);
    try {
      return new SmbFileAssembler(
          driver, name, tempName, file, base == null ? null : openBase(driver, file, base));
    } catch (DriverException e) {
      new SmbFileAssembler(driver, name, tempName, file, null).close();
      throw e;
    }
  }

  /// Opens the base on the same connection, which the copy requires.
  private static File openBase(SmbDriver driver, SmbFile file, String base) throws DriverException {
    var access = EnumSet.of(AccessMask.GENERIC_READ);
    return file.perform(_ -> driver.openFile(file.share(), base, access, FILE_OPEN));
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
      file.performWithDeadline(handle -> copy(source, pos, handle, length));
      copiedBytes += length;
      writtenBytes += length;
    }
  }

  private long copy(File source, long position, File target, long lengthBytes) {
    try {
      source.remoteCopyTo(position, target, writtenBytes, lengthBytes);
      return lengthBytes;
    } catch (BufferException | TransportException e) {
      throw new SMBRuntimeException(e);
    }
  }

  @Override
  public void flush() throws DriverException {
    file.flush();
  }

  @Override
  public StorageDriver.ReadHandle openStaged() throws DriverException {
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

  /// Closes the file first, because some servers finalize the modification time only on close.
  @Override
  public void publish() throws DriverException {
    flush();
    closeFiles();
    var time = driver.stat(tempName).modified();
    try (var staged = driver.open(tempName, EnumSet.of(AccessMask.DELETE), FILE_OPEN)) {
      driver.replace(staged, name);
      modified = time;
    }
  }

  /// The rename preserves the modification time, so a different time means a later write.
  @Override
  public StorageDriver.@Nullable Entry publishedEntry() throws DriverException {
    var entry = modified == null ? null : driver.stat(name);
    return entry != null && entry.sizeBytes() == writtenBytes && entry.modified().equals(modified)
        ? entry
        : null;
  }

  private void closeFiles() throws DriverException {
    if (!closed) {
      closed = true;
      try {
        if (base != null) {
          base.closeSilently();
        }
      } finally {
        file.close();
      }
    }
  }

  @Override
  public void close() throws DriverException {
    try {
      closeFiles();
    } finally {
      if (modified == null) {
        driver.remove(tempName);
      }
    }
  }
}
