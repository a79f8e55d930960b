package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;

/// Writes a [RemoteFile] from start to end by tracking the write position.
public sealed class SequentialFileWriter implements StorageDriver.WriteHandle
    permits AtomicFileWriter {
  final RemoteFile file;
  private long position;

  public SequentialFileWriter(RemoteFile file) {
    this.file = file;
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    int length = bytes.remaining();
    file.write(bytes, position);
    position += length;
  }

  @Override
  public void flush() throws DriverException {
    file.flush();
  }

  @Override
  public void close() throws DriverException {
    file.close();
  }
}
