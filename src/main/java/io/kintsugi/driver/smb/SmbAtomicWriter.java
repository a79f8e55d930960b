package io.kintsugi.driver.smb;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.support.BlockingBackoff;
import java.nio.ByteBuffer;
import java.time.Instant;

/// Writes a temporary file over SMB and renames it over the target.
final class SmbAtomicWriter implements StorageDriver.ReplaceHandle {
  private final SmbDriver driver;
  private final String name;
  private final String tempName;
  private final SmbFile file;
  private final SmbFile.Writer writer;
  private final StorageDriver.WriteHandle writing;
  private boolean published;

  SmbAtomicWriter(SmbDriver driver, String name, String tempName, SmbFile.Writer writer) {
    this.driver = driver;
    this.name = name;
    this.tempName = tempName;
    this.writer = writer;
    file = writer.file();
    writing = new SmbFile.SequentialWriter(writer);
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    writing.write(bytes);
  }

  @Override
  public void flush() throws DriverException {
    writing.flush();
  }

  @Override
  public void setModifiedTime(Instant modified) throws DriverException {
    writer.setModifiedTime(modified);
  }

  @Override
  public void publish() throws DriverException {
    flush();
    replace(driver, file, name);
    published = true;
  }

  /// Atomically renames an open file over `name`, retrying while the target is open elsewhere.
  static void replace(SmbDriver driver, SmbFile file, String name) throws DriverException {
    var target = driver.path(name);
    driver.requireNoConflict(name);
    var backoff = new BlockingBackoff(name, driver.timeout());
    while (true) {
      try {
        file.perform(open -> {
          open.rename(target, true);
          return true;
        });
        return;
      } catch (DriverException e) {
        if (!(e.error() instanceof DriverError.AccessDenied)
            && !(e.error() instanceof DriverError.AlreadyExists)) {
          throw e;
        }
        if (isDirectory(driver, name)) {
          throw new DriverException(new DriverError.AlreadyExists(name), e);
        }
        if (!backoff.pause()) {
          throw e;
        }
      }
    }
  }

  private static boolean isDirectory(SmbDriver driver, String name) throws DriverException {
    try {
      return driver.stat(name).kind() == StorageDriver.Kind.DIRECTORY;
    } catch (DriverException e) {
      if (e.error() instanceof DriverError.NotFound) {
        return false;
      }
      throw e;
    }
  }

  @Override
  public void close() throws DriverException {
    try {
      writing.close();
    } finally {
      if (!published) {
        driver.remove(tempName);
      }
    }
  }
}
