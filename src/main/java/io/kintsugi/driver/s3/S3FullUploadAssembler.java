package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/// Adapts an [S3ObjectWriter] for assembly without a base object, where all content is uploaded.
record S3FullUploadAssembler(S3Driver driver, String name, S3ObjectWriter writing)
    implements StorageDriver.Assembling {
  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    writing.write(bytes);
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    throw new DriverException(new DriverError.Io(name, "no base file to copy from"));
  }

  @Override
  public void flush() throws DriverException {
    writing.flush();
  }

  @Override
  public void publish() throws DriverException {
    writing.publish();
  }

  @Override
  public StorageDriver.@Nullable Reading written() {
    return null;
  }

  @Override
  public StorageDriver.@Nullable Entry published() throws DriverException {
    return entry(driver, name, writing.tag());
  }

  static StorageDriver.@Nullable Entry entry(S3Driver driver, String name, String tag)
      throws DriverException {
    var told = tag.isEmpty() ? null : driver.stat(name);
    return told != null && S3MultipartUpload.isSame(tag, told.tag()) ? told : null;
  }

  @Override
  public void close() {
    writing.close();
  }
}
