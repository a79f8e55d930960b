package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.io.Closeable;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// Tracks a driver's open resources so that closing the driver, from any thread, closes them all.
public final class OpenFileRegistry {
  private final Set<Closeable> open = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  public <T extends Closeable> T add(String name, T file) throws DriverException {
    open.add(file);
    if (closed) {
      close(name, file);
      requireOpen(name);
    }
    return file;
  }

  public void requireOpen(String name) throws DriverException {
    if (closed) {
      throw new DriverException(new DriverError.Disconnected(name, "closed"));
    }
  }

  public void close(String name, Closeable file) throws DriverException {
    open.remove(file);
    ErrnoMapper.runIo(name, file::close);
  }

  /// Unregisters a resource without closing it.
  public void remove(Closeable file) {
    open.remove(file);
  }

  public void closeAll() {
    closed = true;
    var remaining = List.copyOf(open);
    open.clear();
    remaining.forEach(Closeables::closeQuietly);
  }
}
