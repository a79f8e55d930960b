package io.kintsugi.storage.driver.local;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;

/// A Linux open file description lock. Unlike the JDK's locks, it outlasts the closing of other
/// descriptors of the file, and can be detected without write access.
final class SharedFileLock implements Closeable {
  private static final int F_OFD_GETLK = 36;
  private static final int F_OFD_SETLK = 37;
  private static final short F_RDLCK = 0;
  private static final short F_WRLCK = 1;
  private static final short F_UNLCK = 2;

  // The layout of `struct flock`, which begins with the type.
  private static final int FLOCK_BYTES = 32;
  private static final int START_OFFSET = 8;
  private static final int LENGTH_OFFSET = 16;

  /// Beyond the file's content, because locks on an SMB mount are mandatory.
  private static final long LOCKED_BYTE = 1L << 30;

  private final int descriptor;
  private final AtomicBoolean closed = new AtomicBoolean();

  private SharedFileLock(Path file) throws IOException {
    descriptor = DescriptorCalls.openForReading(file);
  }

  static SharedFileLock acquire(Path file) throws IOException {
    var lock = new SharedFileLock(file);
    try {
      var _ = lock.call(F_OFD_SETLK, F_RDLCK);
      return lock;
    } catch (IOException e) {
      lock.close();
      throw e;
    }
  }

  static boolean isHeld(Path file) throws IOException {
    try (var probe = new SharedFileLock(file)) {
      return probe.call(F_OFD_GETLK, F_WRLCK) != F_UNLCK;
    }
  }

  /// Returns the lock type that the kernel leaves in the request.
  private short call(int command, short type) throws IOException {
    try (var arena = Arena.ofConfined()) {
      var request = arena.allocate(FLOCK_BYTES, Long.BYTES);
      request.set(JAVA_SHORT, 0, type);
      request.set(JAVA_LONG, START_OFFSET, LOCKED_BYTE);
      request.set(JAVA_LONG, LENGTH_OFFSET, 1);
      DescriptorCalls.control(descriptor, command, request);
      return request.get(JAVA_SHORT, 0);
    }
  }

  @Override
  public void close() {
    if (!closed.getAndSet(true)) {
      DescriptorCalls.close(descriptor);
    }
  }
}
