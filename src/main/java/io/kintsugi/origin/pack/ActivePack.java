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

/// The one pack that grows. Its places are given away on the verticle's context; its bytes are
/// written by one thread at a time.
public final class ActivePack {
  /// Nothing more goes into a pack that it would make longer than this.
  public static final long MAX_BYTES = 64L << 20;

  /// Records are gathered up to this size before the operating system is asked.
  private static final int STAGING_BYTES = 1 << 20;

  /// A record and its place.
  record Placed(PendingPackRecord record, PackLocation place) {}

  private final String name;
  private final WriteSession.Hold hold;
  private final StorageDriver driver;
  private final StorageDriver.Appending file;
  private final ByteBuffer staging = ByteBuffer.allocateDirect(STAGING_BYTES);
  private long endOffset;

  /// A thread is writing, or hangs in it: closing the file would hang as well.
  private volatile boolean busy;

  private ActivePack(
      String name, WriteSession.Hold hold, StorageDriver driver, StorageDriver.Appending file) {
    this.name = name;
    this.hold = hold;
    this.driver = driver;
    this.file = file;
  }

  /// Makes the next pack of a session, its name flushed, and that of its folder, which it may just
  /// have made; blocks.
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

  /// The next free place; it is never given away again.
  Placed place(PendingPackRecord record) {
    long offset = endOffset;
    endOffset = PackRecord.aligned(offset + record.sizeBytes());
    return new Placed(record, new PackLocation(name, offset, record.sizeBytes()));
  }

  /// Writes records that lie one behind the other, and flushes them; blocks. Closes the file if
  /// that fails: nothing more may be told of this pack then.
  void append(List<Placed> batch) throws DriverException {
    boolean done = false;
    busy = true;
    try {
      long end = write(batch);
      CrashPoint.PACK_WRITTEN.pass();
      file.flush();
      CrashPoint.PACK_FLUSHED.pass();
      // A disk that was taken away still takes the bytes of a file that is open.
      if (driver.sizeOf(name) < end) {
        throw new DriverException(
            new DriverError.Io(name, "not found under its name after a flush"));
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
