package io.kintsugi.storage.driver.s3;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/// Adapts an [S3ObjectWriter] for assembly without a base object, where all content is uploaded.
record S3FullUploadAssembler(S3Driver driver, String name, S3ObjectWriter writer)
    implements StorageDriver.AssembleHandle {
  @Override
  public void setAttributes(UserFileAttributes attributes) {
    writer.setAttributes(attributes);
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    writer.write(bytes);
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    throw DriverException.io(name, "no base file to copy from");
  }

  @Override
  public void flush() throws DriverException {
    writer.flush();
  }

  @Override
  public void publish() throws DriverException {
    writer.publish();
  }

  @Override
  public StorageDriver.@Nullable ReadHandle openStaged() {
    return null;
  }

  @Override
  public StorageDriver.@Nullable Entry publishedEntry() throws DriverException {
    return statIfEtagMatches(driver, name, writer.etag());
  }

  static StorageDriver.@Nullable Entry statIfEtagMatches(S3Driver driver, String name, String etag)
      throws DriverException {
    var entry = etag.isEmpty() ? null : driver.stat(name);
    return entry != null && S3MultipartUpload.isSameEtag(etag, entry.tag()) ? entry : null;
  }

  @Override
  public void close() {
    writer.close();
  }
}
