package io.kintsugi.storage.driver.s3;

import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Assembles an object on the server from uploaded data and ranges of a base object, using a
/// multipart upload.
final class S3ObjectAssembler implements StorageDriver.AssembleHandle {
  static final StorageDriver.RangeCopySupport RANGE_COPY =
      new StorageDriver.RangeCopySupport.ServerSide(
          S3DriverSettings.MIN_PART_BYTES, S3MultipartUpload.MAX_PIECES);

  private final S3Driver driver;
  private final String name;
  private final S3MultipartUpload upload;
  private final LongConsumer onStored;

  /// Unsent data. One minimum-size part is held back so that the part before a copied range is
  /// never too small.
  private final ByteBuffer buffer;

  private long writtenBytes;
  private @Nullable String etag;
  private boolean finished;

  S3ObjectAssembler(S3Driver driver, String name, S3MultipartUpload upload, LongConsumer onStored) {
    this.driver = driver;
    this.name = name;
    this.upload = upload;
    this.onStored = onStored;
    buffer = ByteBuffer.allocate(upload.partBytes() + S3DriverSettings.MIN_PART_BYTES);
  }

  @Override
  public void setAttributes(UserFileAttributes attributes) {
    upload.setMetadata(attributes.extended());
  }

  @Override
  public void expectTarget(@Nullable String tag) {
    upload.setPrecondition(new S3Precondition(tag));
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    requireOpen();
    while (bytes.hasRemaining()) {
      if (!buffer.hasRemaining()) {
        uploadPart(upload.partBytes());
      }
      int length = Math.min(buffer.remaining(), bytes.remaining());
      buffer.put(bytes.slice(bytes.position(), length));
      bytes.position(bytes.position() + length);
      writtenBytes += length;
    }
  }

  private void uploadPart(int length) throws DriverException {
    upload.uploadPart(Arrays.copyOf(buffer.array(), length));
    buffer.flip().position(length);
    buffer.compact();
  }

  private void uploadBuffered() throws DriverException {
    if (buffer.position() > 0) {
      uploadPart(buffer.position());
    }
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    requireOpen();
    uploadBuffered();
    upload.copyRange(position, lengthBytes);
    writtenBytes += lengthBytes;
  }

  private void requireOpen() throws DriverException {
    if (finished) {
      throw DriverException.io(name, "the upload is already finished");
    }
  }

  /// S3 cannot make an unpublished object durable.
  @Override
  public void flush() {}

  @Override
  public void makeRevocable() throws DriverException {
    requireOpen();
    upload.begin();
  }

  @Override
  public StorageDriver.@Nullable ReadHandle openStaged() {
    return null;
  }

  @Override
  public void publish() throws DriverException {
    requireOpen();
    uploadBuffered();
    etag = upload.complete();
    finished = true;
    onStored.accept(writtenBytes);
  }

  @Override
  public StorageDriver.@Nullable Entry publishedEntry() throws DriverException {
    return driver.statIfEtagMatches(name, etag == null ? "" : etag);
  }

  @Override
  public void close() {
    if (!finished) {
      finished = true;
      upload.abort();
    }
  }
}
