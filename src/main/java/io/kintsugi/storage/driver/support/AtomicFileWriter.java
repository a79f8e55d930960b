package io.kintsugi.storage.driver.support;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.time.Instant;

/// Writes a temporary [RemoteFile] and renames it over the target on publish. Closing without
/// publishing removes the temporary file.
public final class AtomicFileWriter extends SequentialFileWriter
    implements StorageDriver.ReplaceHandle {
  /// The protocol-specific atomic rename of the temporary file.
  public interface Rename {
    void run() throws DriverException;
  }

  private final StorageDriver driver;
  private final String tempName;
  private final Rename rename;
  private boolean published;

  public AtomicFileWriter(StorageDriver driver, String tempName, RemoteFile file, Rename rename) {
    super(file);
    this.driver = driver;
    this.tempName = tempName;
    this.rename = rename;
  }

  @Override
  public void setAttributes(UserFileAttributes attributes) throws DriverException {
    driver.writeAttributes(tempName, attributes);
  }

  @Override
  public void setModifiedTime(Instant modified) throws DriverException {
    file.setModifiedTime(modified);
  }

  @Override
  public void publish() throws DriverException {
    flush();
    rename.run();
    published = true;
  }

  @Override
  public void close() throws DriverException {
    try {
      super.close();
    } finally {
      if (!published) {
        driver.remove(tempName);
      }
    }
  }
}
