package io.kintsugi.origin.pack;

import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.PackName;
import io.kintsugi.format.PackRecord;
import java.nio.ByteBuffer;
import java.util.List;

/// The pack file that an origin currently appends to. Offsets are allocated on the event loop, and
/// one I/O thread at a time writes the data.
public final class ActivePack {
  public static final long MAX_BYTES = 64L << 20;

  /// Records are buffered up to this size per write call.
  private static final int STAGING_BYTES = 1 << 20;

  record Placed(PendingPackRecord record, PackLocation place) {}

  private final String name;
  private final WriteSession.Hold hold;
  private final StorageDriver driver;
  private final StorageDriver.Appending file;
  private final ByteBuffer staging = ByteBuffer.allocateDirect(STAGING_BYTES);
  private long endOffset;

  /// True while a thread is writing. If that thread hangs, closing the file would hang too.
  private volatile boolean busy;

  private ActivePack(
      String name, WriteSession.Hold hold, StorageDriver driver, StorageDriver.Appending file) {
    this.name = name;
    this.hold = hold;
    this.driver = driver;
    this.file = file;
  }

  /// Creates a pack and makes its name and the pack directory durable. Blocks.
  static ActivePack create(StorageDriver driver, WriteSession.Hold hold) throws DriverException {
    var id = hold.first();
    var name = new PackName(id.session(), id.counter()).path();
    var file = driver.createAppending(name);
    try {
      driver.flushDirectory(PackName.DIRECTORY);
      driver.flushDirectory("");
      CrashPoint.PACK_CREATED.pass();
    } catch (DriverException e) {
      file.close();
      throw e;
    }
    return new ActivePack(name, hold, driver, file);
  }

  String name() {
    return name;
  }

  WriteSession.Hold hold() {
    return hold;
  }

  StorageDriver.Appending file() {
    return file;
  }

  boolean isBusy() {
    return busy;
  }

  boolean hasRoomFor(long recordBytes) {
    return endOffset + recordBytes <= MAX_BYTES;
  }

  /// Reserves the next aligned range. Ranges are never reused.
  Placed place(PendingPackRecord record) {
    long offset = endOffset;
    endOffset = PackRecord.aligned(offset + record.sizeBytes());
    return new Placed(record, new PackLocation(name, offset, record.sizeBytes()));
  }

  /// Writes and flushes contiguous records. On failure the file is closed and no further record may
  /// be acknowledged. Blocks.
  void append(List<Placed> batch) throws DriverException {
    boolean done = false;
    busy = true;
    try {
      long end = write(batch);
      CrashPoint.PACK_WRITTEN.pass();
      file.flush();
      CrashPoint.PACK_FLUSHED.pass();
      // An open file still accepts writes after it is unlinked or its disk is unmounted.
      if (driver.sizeOf(name) < end) {
        throw new DriverException(
            new DriverError.Io(name, "file is missing or truncated after a flush"));
      }
      done = true;
    } finally {
      busy = false;
      if (!done) {
        file.close();
      }
    }
  }

  private long write(List<Placed> batch) throws DriverException {
    long at = batch.getFirst().place().offset();
    staging.clear();
    for (var placed : batch) {
      var bytes = placed.record().bytes().view();
      while (bytes.hasRemaining()) {
        at = drainIfFull(at);
        int length = Math.min(bytes.remaining(), staging.remaining());
        staging.put(bytes.slice(bytes.position(), length));
        bytes.position(bytes.position() + length);
      }
      for (long zero = placed.place().sizeBytes(); zero % PackRecord.ALIGN_BYTES != 0; zero++) {
        at = drainIfFull(at);
        staging.put((byte) 0);
      }
    }
    return drain(at);
  }

  private long drainIfFull(long at) throws DriverException {
    return staging.hasRemaining() ? at : drain(at);
  }

  private long drain(long at) throws DriverException {
    int length = staging.flip().remaining();
    file.write(staging, at);
    staging.clear();
    return at + length;
  }
}
