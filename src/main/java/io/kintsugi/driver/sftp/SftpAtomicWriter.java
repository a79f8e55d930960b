package io.kintsugi.driver.sftp;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import java.nio.ByteBuffer;
import java.time.Instant;

/// Writes a temporary file over SFTP and renames it over the target.
final class SftpAtomicWriter implements StorageDriver.ReplaceHandle {
  private final SftpDriver driver;
  private final String name;
  private final String tempName;
  private final SftpFile.Writer writer;
  private final StorageDriver.WriteHandle file;
  private boolean published;

  SftpAtomicWriter(SftpDriver driver, String name, String tempName, SftpFile.Writer writer) {
    this.driver = driver;
    this.name = name;
    this.tempName = tempName;
    this.writer = writer;
    file = new SftpFile.SequentialWriter(writer);
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    file.write(bytes);
  }

  @Override
  public void flush() throws DriverException {
    file.flush();
  }

  @Override
  public void setModifiedTime(Instant modified) throws DriverException {
    writer.setModifiedTime(modified);
  }

  @Override
  public void publish() throws DriverException {
    file.flush();
    driver.replace(tempName, name);
    published = true;
  }

  @Override
  public void close() throws DriverException {
    try {
      file.close();
    } finally {
      if (!published) {
        driver.remove(tempName);
      }
    }
  }
}
