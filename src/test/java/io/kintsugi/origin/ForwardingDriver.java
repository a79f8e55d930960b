package io.kintsugi.origin;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A driver that delegates every call, as a base for test decorators.
public abstract class ForwardingDriver implements StorageDriver {
  private final StorageDriver real;

  public ForwardingDriver(StorageDriver real) {
    this.real = real;
  }

  @Override
  public Identity identity() throws DriverException {
    return real.identity();
  }

  @Override
  public boolean wasToldAs(String key) throws DriverException {
    return real.wasToldAs(key);
  }

  @Override
  public void createRoot() throws DriverException {
    real.createRoot();
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    return real.list(directory);
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    real.createDirectory(directory);
  }

  @Override
  public void removeDirectory(String directory) throws DriverException {
    real.removeDirectory(directory);
  }

  @Override
  public Entry stat(String name) throws DriverException {
    return real.stat(name);
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return real.list(directory, after, limit);
  }

  @Override
  public Writing createNew(String name, long sizeBytes) throws DriverException {
    return real.createNew(name, sizeBytes);
  }

  @Override
  public Publishing createReplacing(String name, long sizeBytes) throws DriverException {
    return real.createReplacing(name, sizeBytes);
  }

  @Override
  public Copying copying() throws DriverException {
    return real.copying();
  }

  @Override
  public Assembling createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    return real.createAssembling(name, base, sizeBytes);
  }

  @Override
  public Duration timeGrain() {
    return real.timeGrain();
  }

  @Override
  public boolean canAppend() {
    return real.canAppend();
  }

  @Override
  public Appending createAppending(String name) throws DriverException {
    return real.createAppending(name);
  }

  @Override
  public Reading openRead(String name) throws DriverException {
    return real.openRead(name);
  }

  @Override
  public Reading openUncached(String name) throws DriverException {
    return real.openUncached(name);
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return real.sizeOf(name);
  }

  @Override
  public void flushFile(String name) throws DriverException {
    real.flushFile(name);
  }

  @Override
  public void flushDirectory(String directory) throws DriverException {
    real.flushDirectory(directory);
  }

  @Override
  public byte[] readSmall(String name, int maxBytes) throws DriverException {
    return real.readSmall(name, maxBytes);
  }

  @Override
  public void createSmall(String name, byte[] content) throws DriverException {
    real.createSmall(name, content);
  }

  @Override
  public void rewriteSmall(String name, byte[] content) throws DriverException {
    real.rewriteSmall(name, content);
  }

  @Override
  public void remove(String name) throws DriverException {
    real.remove(name);
  }

  @Override
  public void move(String from, String to) throws DriverException {
    real.move(from, to);
  }

  @Override
  public Space space() throws DriverException {
    return real.space();
  }

  @Override
  public boolean isOpenForWriting(String name) throws DriverException {
    return real.isOpenForWriting(name);
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return real.isWritable(directory);
  }

  @Override
  public @Nullable Watching watch(String directory, Consumer<Change> listener)
      throws DriverException {
    return real.watch(directory, listener);
  }

  /// Leaves the delegate open, so that a test can restart an origin with the same driver.
  @Override
  public void close() {}
}
