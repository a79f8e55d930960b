package io.kintsugi.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_CREATE;
import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.protocol.commons.buffer.Buffer.BufferException;
import com.hierynomus.protocol.transport.TransportException;
import com.hierynomus.smbj.common.SMBRuntimeException;
import com.hierynomus.smbj.share.File;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileNames;
import io.kintsugi.driver.support.PathValidator;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Assembles a temporary file on an SMB server and renames it over the target. Ranges are copied
/// server-side with FSCTL_SRV_COPYCHUNK.
final class SmbFileAssembler implements StorageDriver.Assembling {
  static final StorageDriver.Copying COPYING = new StorageDriver.Copying.Within(1, 1 << 20);

  /// COPYCHUNK needs read and write access to the target; renaming needs delete access.
  private static final Set<AccessMask> ACCESS =
      EnumSet.of(AccessMask.GENERIC_READ, AccessMask.GENERIC_WRITE, AccessMask.DELETE);

  /// Longer ranges are split into several requests.
  private static final long COPY_BYTES = 16L << 20;

  private final SmbDriver driver;
  private final String name;
  private final String passing;
  private final SmbFile file;
  private final SmbFile.Writer writer;
  private final @Nullable File base;
  private long writtenBytes;
  private boolean closed;
  private @Nullable Instant modified;

  private SmbFileAssembler(
      SmbDriver driver, String name, String passing, SmbFile file, @Nullable File base) {
    this.driver = driver;
    this.name = name;
    this.passing = passing;
    this.file = file;
    writer = new SmbFile.Writer(file);
    this.base = base;
  }

  static SmbFileAssembler begin(SmbDriver driver, String name, @Nullable String base)
      throws DriverException {
    driver.requireDistinct(name);
    var passing = TempFileNames.beside(name);
    var file = create(driver, passing);
    try {
      return new SmbFileAssembler(
          driver, name, passing, file, base == null ? null : openBase(driver, file, base));
    } catch (DriverException e) {
      new SmbFileAssembler(driver, name, passing, file, null).close();
      throw e;
    }
  }

  private static SmbFile create(SmbDriver driver, String passing) throws DriverException {
    try {
      return driver.open(passing, ACCESS, FILE_CREATE);
    } catch (DriverException e) {
      if (!(e.fault() instanceof DriverError.NotFound)
          || PathValidator.directory(passing).isEmpty()) {
        throw e;
      }
      driver.createDirectory(PathValidator.directory(passing));
      return driver.open(passing, ACCESS, FILE_CREATE);
    }
  }

  /// Opens the base on the same connection, which the copy requires.
  private static File openBase(SmbDriver driver, SmbFile file, String base) throws DriverException {
    var access = EnumSet.of(AccessMask.GENERIC_READ);
    var path = driver.path(base);
    return file.perform(_ -> SmbEntryLookup.open(file.share(), path, base, access, FILE_OPEN));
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
      throw new DriverException(new DriverError.Io(name, "no base file to copy from"));
    }
    for (long done = 0; done < lengthBytes; ) {
      long at = position + done;
      long length = Math.min(COPY_BYTES, lengthBytes - done);
      file.perform(open -> copy(from, at, open, length));
      done += length;
      writtenBytes += length;
    }
  }

  private long copy(File from, long position, File to, long lengthBytes) {
    try {
      from.remoteCopyTo(position, to, writtenBytes, lengthBytes);
      return lengthBytes;
    } catch (BufferException | TransportException e) {
      throw new SMBRuntimeException(e);
    }
  }

  @Override
  public void flush() throws DriverException {
    writer.flush();
  }

  @Override
  public StorageDriver.Reading written() throws DriverException {
    return driver.openRead(passing);
  }

  @Override
  public void date(Instant time) throws DriverException {
    writer.date(time);
  }

  /// Closes the file first, because some servers finalize the modification time only on close.
  @Override
  public void publish() throws DriverException {
    flush();
    closeFiles();
    var told = driver.stat(passing).modified();
    try (var moving = driver.open(passing, EnumSet.of(AccessMask.DELETE), FILE_OPEN)) {
      SmbAtomicWriter.replace(driver, moving, name);
      modified = told;
    }
  }

  /// The rename preserves the modification time, so a different time means a later write.
  @Override
  public StorageDriver.@Nullable Entry published() throws DriverException {
    var told = modified == null ? null : driver.stat(name);
    return told != null && told.sizeBytes() == writtenBytes && told.modified().equals(modified)
        ? told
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
        writer.close();
      }
    }
  }

  @Override
  public void close() throws DriverException {
    try {
      closeFiles();
    } finally {
      if (modified == null) {
        driver.remove(passing);
      }
    }
  }
}
