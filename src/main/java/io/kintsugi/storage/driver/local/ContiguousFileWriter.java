package io.kintsugi.storage.driver.local;

import static io.kintsugi.storage.driver.support.ErrnoMapper.runIo;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver.WriteHandle;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;

/// Writes a file of known size in few extents, even while others grow beside it.
///
/// A file of 100 MiB gets its first 17 MiB allocated when 1 MiB has arrived, and the rest in steps
/// of 64 MiB. So space is reserved for data that has arrived, and not for a size that was merely
/// announced, unless that is only a few MiB. All files of a driver together reserve at most a
/// sixteenth of the free space, and one that is closed early returns what it has not used.
///
/// The JDK does not reveal descriptors, so these calls reopen the file by its name.
final class ContiguousFileWriter implements WriteHandle {
  private static final int RESERVED_PER_WRITTEN_BYTE = 16;
  private static final long MAX_STEP_BYTES = 64L << 20;
  private static final long MAX_SINGLE_STEP_BYTES = 4L << 20;
  private static final int XFS_SPECULATION_BYTES = 64 << 10;
  private static final int FREE_PER_RESERVED_BYTE = 16;

  private final WriteHandle file;
  private final LocalDriver driver;
  private final String name;
  private final long sizeBytes;
  private final AtomicLong driverReservedBytes;
  private long writtenBytes;
  private long reservedBytes;

  /// Less than this stays in memory until the flush, which allocates it in one piece.
  private long nextStepOffset = DirectIoWriter.MIN_FILE_BYTES - 1;

  /// @param driverReservedBytes the allocated but unwritten space of all open files
  ContiguousFileWriter(
      WriteHandle file,
      LocalDriver driver,
      String name,
      long sizeBytes,
      AtomicLong driverReservedBytes) {
    this.file = file;
    this.driver = driver;
    this.name = name;
    this.sizeBytes = sizeBytes;
    this.driverReservedBytes = driverReservedBytes;
  }

  /// Allocates all of a file of a few MiB while its creator has a handle, which saves reopening it.
  synchronized void preallocateIfSmall(PathHandle created) {
    if (sizeBytes > MAX_SINGLE_STEP_BYTES || sizeBytes > allowedBytes()) {
      return;
    }
    try {
      DescriptorCalls.allocate(created.path(), sizeBytes);
      setReservedBytes(sizeBytes);
      nextStepOffset = sizeBytes;
    } catch (IOException _) {
      // The first step tries again, and reports the error.
    }
  }

  /// A step that becomes due waits for the next [#write], before which nothing reaches the disk.
  @Override
  public synchronized boolean tryBuffer(ByteBuffer bytes) {
    int lengthBytes = bytes.remaining();
    if (!file.tryBuffer(bytes)) {
      return false;
    }
    countWritten(lengthBytes);
    return true;
  }

  private void countWritten(int lengthBytes) {
    writtenBytes += lengthBytes;
    setReservedBytes(Math.max(0, reservedBytes - lengthBytes));
  }

  @Override
  public synchronized void write(ByteBuffer bytes) throws DriverException {
    if (writtenBytes == 0 && bytes.remaining() < sizeBytes && wouldLeaveGap()) {
      allocate(sizeBytes);
    }
    countWritten(bytes.remaining());
    if (writtenBytes > nextStepOffset) {
      preallocate();
    }
    file.write(bytes);
  }

  /// XFS expects a file that grows in several writes to grow further. It frees the surplus on
  /// close, when the next file is already behind it, so that scans would pass over as much unused
  /// space as data.
  private boolean wouldLeaveGap() {
    return driver.isOnXfs()
        && sizeBytes > XFS_SPECULATION_BYTES
        && sizeBytes < DirectIoWriter.MIN_FILE_BYTES;
  }

  private long allowedBytes() {
    long freeBytes = driver.root().toFile().getUsableSpace();
    return freeBytes / FREE_PER_RESERVED_BYTE - driverReservedBytes.get();
  }

  private void preallocate() throws DriverException {
    long stepBytes = Math.min(RESERVED_PER_WRITTEN_BYTE * writtenBytes, MAX_STEP_BYTES);
    setReservedBytes(Math.clamp(Math.min(allowedBytes(), sizeBytes - writtenBytes), 0, stepBytes));
    long end = writtenBytes + reservedBytes;
    nextStepOffset = Math.max(end, writtenBytes + DirectIoWriter.MIN_FILE_BYTES);
    allocate(end);
  }

  private void allocate(long end) throws DriverException {
    driver.callOnFile(
        name, handle -> !handle.hasOtherNames() && DescriptorCalls.allocate(handle.path(), end));
  }

  private void setReservedBytes(long bytes) {
    driverReservedBytes.addAndGet(bytes - reservedBytes);
    reservedBytes = bytes;
  }

  @Override
  public void flushAhead() throws DriverException {
    if (file instanceof DirectIoWriter) {
      file.flushAhead();
    } else {
      writeOut(true);
    }
  }

  @Override
  public void writeOut(boolean wait) throws DriverException {
    file.writeOut(wait);
    runIo(name, () -> DescriptorCalls.writeOut(driver.root() + "/" + name, wait));
  }

  @Override
  public void flush() throws DriverException {
    file.flush();
  }

  @Override
  public synchronized void close() throws DriverException {
    boolean unused = reservedBytes > 0;
    setReservedBytes(0);
    nextStepOffset = Long.MAX_VALUE;
    file.close();
    if (unused) {
      freeUnusedSpace();
    }
  }

  private void freeUnusedSpace() {
    try {
      driver.callOnFile(
          name,
          handle -> {
            if (!handle.hasOtherNames()) {
              try (var reopened = new RandomAccessFile(handle.path().toFile(), "rw")) {
                // Truncation frees the blocks beyond the end, even if the size stays the same.
                reopened.setLength(reopened.length());
              }
            }
            return true;
          });
    } catch (DriverException _) {
      // The file is garbage, and its deletion frees the space too.
    }
  }
}
