package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.s3.client.S3DriverSettings;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Assembles an object on the server from uploaded data and ranges of a base object, using a
/// multipart upload.
final class S3ObjectAssembler implements StorageDriver.Assembling {
  static final StorageDriver.Copying COPYING =
      new StorageDriver.Copying.Within(
          S3DriverSettings.PART_BYTES_MIN, S3MultipartUpload.PIECES_MAX);

  private final S3Driver driver;
  private final String name;
  private final S3MultipartUpload parts;
  private final LongConsumer landed;

  /// Unsent data. One minimum-size part is held back so that the part before a copied range is
  /// never too small.
  private final ByteBuffer kept;

  private long writtenBytes;
  private @Nullable String tag;
  private boolean over;

  S3ObjectAssembler(S3Driver driver, String name, S3MultipartUpload parts, LongConsumer landed) {
    this.driver = driver;
    this.name = name;
    this.parts = parts;
    this.landed = landed;
    kept = ByteBuffer.allocate(parts.partBytes() + S3DriverSettings.PART_BYTES_MIN);
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    requireOpen();
    while (bytes.hasRemaining()) {
      if (!kept.hasRemaining()) {
        send(parts.partBytes());
      }
      int length = Math.min(kept.remaining(), bytes.remaining());
      kept.put(bytes.slice(bytes.position(), length));
      bytes.position(bytes.position() + length);
      writtenBytes += length;
    }
  }

  private void send(int length) throws DriverException {
    parts.send(Arrays.copyOf(kept.array(), length));
    kept.flip().position(length);
    kept.compact();
  }

  private void sendRest() throws DriverException {
    if (kept.position() > 0) {
      send(kept.position());
    }
  }

  @Override
  public void copy(long position, long lengthBytes) throws DriverException {
    requireOpen();
    sendRest();
    parts.copy(position, lengthBytes);
    writtenBytes += lengthBytes;
  }

  private void requireOpen() throws DriverException {
    if (over) {
      throw new DriverException(new DriverError.Io(name, "the upload is already finished"));
    }
  }

  /// S3 cannot make an unpublished object durable.
  @Override
  public void flush() {}

  @Override
  public StorageDriver.@Nullable Reading written() {
    return null;
  }

  @Override
  public void publish() throws DriverException {
    requireOpen();
    sendRest();
    tag = parts.complete();
    over = true;
    landed.accept(writtenBytes);
  }

  @Override
  public StorageDriver.@Nullable Entry published() throws DriverException {
    return S3FullUploadAssembler.entry(driver, name, tag == null ? "" : tag);
  }

  @Override
  public void close() {
    if (!over) {
      over = true;
      parts.abort();
    }
  }
}
