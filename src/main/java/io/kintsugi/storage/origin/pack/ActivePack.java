package io.kintsugi.storage.origin.pack;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;
import java.util.List;

/// The pack file that an origin currently appends to. Offsets are allocated on the event loop, and
/// one I/O thread at a time writes the data. If the backend cannot append, a pack ends with its
/// first flush.
public final class ActivePack {
  public static final long MAX_BYTES = 64L << 20;

  /// Holds the largest request with its padding.
  private static final long MAX_UPLOADED_BYTES = 5L << 20;

  /// Records are buffered up to this size per write call.
  private static final int STAGING_BYTES = 1 << 20;

  record Allocation(PendingPackRecord record, PackLocation location) {}

  private final String name;
  private final WriteSession.Reservation sessionHold;
  private final StorageDriver driver;
  private final StorageDriver.AppendHandle file;
  private final ByteBuffer staging;
  private long endOffset;

  /// True while a thread is writing. If that thread hangs, closing the file would hang too.
  private volatile boolean busy;

  private ActivePack(
      String name,
      WriteSession.Reservation sessionHold,
      StorageDriver driver,
      StorageDriver.AppendHandle file) {
    this.name = name;
    this.sessionHold = sessionHold;
    this.driver = driver;
    this.file = file;
    staging =
        isUploaded()
            ? ByteBuffer.allocate(STAGING_BYTES)
            : ByteBuffer.allocateDirect(STAGING_BYTES);
  }

  /// Creates a pack and makes its name and the pack directory durable. Blocks.
  static ActivePack create(StorageDriver driver, WriteSession.Reservation sessionHold)
      throws DriverException {
    var id = sessionHold.writeId();
    var name = new PackName(id.session(), id.counter()).path();
    if (!driver.canAppend()) {
      return new ActivePack(name, sessionHold, driver, new UploadedPackFile(driver, name));
    }
    var file = driver.createAppending(name);
    try {
      driver.flushDirectory(PackName.DIRECTORY);
      driver.flushDirectory("");
      CrashPoint.PACK_CREATED.hit();
    } catch (DriverException e) {
      file.close();
      throw e;
    }
    return new ActivePack(name, sessionHold, driver, file);
  }

  String name() {
    return name;
  }

  WriteSession.Reservation sessionHold() {
    return sessionHold;
  }

  StorageDriver.AppendHandle file() {
    return file;
  }

  boolean isBusy() {
    return busy;
  }

  /// Returns whether the pack takes only one batch.
  boolean isUploaded() {
    return file instanceof UploadedPackFile;
  }

  boolean hasCapacityFor(long recordBytes) {
    return endOffset + recordBytes <= (isUploaded() ? MAX_UPLOADED_BYTES : MAX_BYTES);
  }

  /// Reserves the next aligned range. Ranges are never reused.
  Allocation allocate(PendingPackRecord record) {
    long offset = endOffset;
    endOffset = PackRecord.alignUp(offset + record.sizeBytes());
    return new Allocation(record, new PackLocation(name, offset, record.sizeBytes()));
  }

  /// Writes and flushes contiguous records. On failure the file is closed and no further record may
  /// be acknowledged. Blocks.
  void append(List<Allocation> batch) throws DriverException {
    boolean succeeded = false;
    busy = true;
    try {
      long end = write(batch);
      CrashPoint.PACK_WRITTEN.hit();
      file.flush();
      CrashPoint.PACK_FLUSHED.hit();
      // An open file still accepts writes after it is unlinked or its disk is unmounted.
      if (!isUploaded() && driver.sizeOf(name) < end) {
        throw DriverException.io(name, "file is missing or truncated after a flush");
      }
      succeeded = true;
    } finally {
      busy = false;
      if (!succeeded) {
        file.close();
      }
    }
  }

  private long write(List<Allocation> batch) throws DriverException {
    long position = batch.getFirst().location().offset();
    staging.clear();
    for (var allocation : batch) {
      var bytes = allocation.record().bytes().view();
      while (bytes.hasRemaining()) {
        position = drainIfFull(position);
        int length = Math.min(bytes.remaining(), staging.remaining());
        staging.put(bytes.slice(bytes.position(), length));
        bytes.position(bytes.position() + length);
      }
      for (long paddedBytes = allocation.location().sizeBytes();
          paddedBytes % PackRecord.ALIGN_BYTES != 0;
          paddedBytes++) {
        position = drainIfFull(position);
        staging.put((byte) 0);
      }
    }
    return drain(position);
  }

  private long drainIfFull(long position) throws DriverException {
    return staging.hasRemaining() ? position : drain(position);
  }

  private long drain(long position) throws DriverException {
    int length = staging.flip().remaining();
    file.write(staging, position);
    staging.clear();
    return position + length;
  }
}
