package io.kintsugi.storage.origin.pack;

import io.kintsugi.core.format.PackName;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;

/// A pack on a backend that cannot append. It is collected in memory and created by its only flush.
final class UploadedPackFile implements StorageDriver.AppendHandle {
  private final StorageDriver driver;
  private final String name;
  private final ByteArrayOutputStream content = new ByteArrayOutputStream();

  UploadedPackFile(StorageDriver driver, String name) {
    this.driver = driver;
    this.name = name;
  }

  @Override
  public void write(ByteBuffer bytes, long position) {
    if (position != content.size()) {
      throw new IllegalStateException("The records of " + name + " are not contiguous");
    }
    var copy = new byte[bytes.remaining()];
    bytes.get(copy);
    content.writeBytes(copy);
  }

  @Override
  public void flush() throws DriverException {
    try (var file = driver.createNew(name, content.size())) {
      file.write(ByteBuffer.wrap(content.toByteArray()));
      file.flush();
    }
    driver.flushDirectory(PackName.DIRECTORY);
  }

  @Override
  public void close() {}
}
