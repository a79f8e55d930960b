package io.kintsugi.origin.shard;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.PackName;
import io.kintsugi.format.PackRecord;
import io.kintsugi.origin.pack.PackHandleCache;
import io.kintsugi.origin.pack.PackedShardReader;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// An open shard, with the same offsets whether it is a standalone file or a pack record.
///
/// @param prefetch data read by the task that opened the shard; may be empty
/// @param release must be called once on the host's context, after the last read has ended
public record ShardHandle(
    StorageDriver.Reading file, long sizeBytes, List<Buffer> ahead, Runnable release) {
  /// The size of the buffers that reads return.
  static final int PIECE_BYTES = BlockBufferPool.BLOCK_BYTES;

  private record Found(
      StorageDriver.Reading file, StorageDriver.Reading shard, long sizeBytes, List<Buffer> ahead) {
    ShardHandle opened(Runnable release) {
      return new ShardHandle(shard, sizeBytes, ahead, release);
    }
  }

  /// Fails with INVALID_REQUEST if the pack name or range is malformed.
  public static void requirePlace(PackLocation packed) {
    if (PackName.parse(packed.pack()).isEmpty()
        || !PackRecord.isPlace(packed.offset(), packed.sizeBytes())) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "Invalid pack location: " + packed);
    }
  }

  /// A range to read while opening, which saves a thread handoff.
  record Ahead(long offset, int lengthBytes) {
    static final Ahead NOTHING = new Ahead(0, 0);
  }

  static Future<ShardHandle> ofFile(ShardOrigin origin, String name) {
    return origin
        .open(
            () -> whole(origin.driver().openRead(name), Ahead.NOTHING),
            late -> origin.release(late.file()))
        .map(found -> found.opened(() -> origin.release(found.file())));
  }

  /// Opens a standalone file, bypassing the page cache. Prefetches only if the backend favors large
  /// reads.
  static Future<ShardHandle> toReadOnce(ShardOrigin origin, String name, Ahead ahead) {
    return origin
        .open(
            () -> {
              var file = origin.driver().openUncached(name);
              return whole(file, file.favoursLargePieces() ? ahead : Ahead.NOTHING);
            },
            late -> origin.release(late.file()))
        .map(found -> found.opened(() -> origin.release(found.file())));
  }

  /// Opens a shard, bypassing the page cache and the handle cache.
  ///
  /// @param packLocation null for a standalone file
  public static Future<ShardHandle> toLookAt(
      ShardOrigin origin, String name, @Nullable PackLocation packed) {
    var driver = origin.driver();
    return origin
        .open(
            () ->
                packed == null
                    ? whole(driver.openUncached(name), Ahead.NOTHING)
                    : part(driver.openUncached(packed.pack()), packed, Ahead.NOTHING),
            late -> origin.release(late.file()))
        .map(found -> found.opened(() -> origin.release(found.file())));
  }

  /// Opens a packed shard through the handle cache.
  static Future<ShardHandle> lent(
      ShardOrigin origin, PackHandleCache handles, PackLocation packed, Ahead ahead) {
    var handle = handles.lend(packed.pack());
    if (handle != null) {
      return origin
          .open(() -> read(handle.file(), packed, ahead), _ -> {})
          .map(found -> found.opened(() -> handles.giveBack(handle)))
          .recover(cause -> {
            handles.forget(handle);
            handles.giveBack(handle);
            // The cached handle belongs to a closed connection, so reopen the pack.
            return DriverErrorMapper.fault(cause) instanceof DriverError.Disconnected
                ? opened(origin, handles, packed, ahead)
                : Future.failedFuture(cause);
          });
    }
    return opened(origin, handles, packed, ahead);
  }

  private static Future<ShardHandle> opened(
      ShardOrigin origin, PackHandleCache handles, PackLocation packed, Ahead ahead) {
    int place = handles.place();
    return origin
        .open(
            () -> part(origin.driver().openRead(packed.pack()), packed, ahead),
            late -> origin.release(late.file()))
        .map(found -> {
          var kept = handles.keep(packed.pack(), found.file(), place);
          return found.opened(() -> handles.giveBack(kept));
        });
  }

  /// Reads a range, which is cut short at the end of the file. Blocks.
  List<Buffer> read(long offset, int lengthBytes) throws DriverException {
    return read(file, offset, lengthBytes);
  }

  private static List<Buffer> read(StorageDriver.Reading file, long offset, int lengthBytes)
      throws DriverException {
    var lent = lengthBytes > PIECE_BYTES ? file.lend(offset, lengthBytes) : null;
    if (lent != null) {
      return pieces(lent);
    }
    var arrays = new ArrayList<byte[]>();
    for (int at = 0; at < lengthBytes; at += PIECE_BYTES) {
      arrays.add(BlockBufferPool.take(Math.min(PIECE_BYTES, lengthBytes - at)));
    }
    long left = file.read(arrays.stream().map(ByteBuffer::wrap).toList(), offset);
    var pieces = new ArrayList<Buffer>();
    for (var array : arrays) {
      int read = (int) Math.min(left, array.length);
      pieces.add(BlockBufferPool.lend(array, 0, read));
      left -= read;
      if (read < array.length) {
        break;
      }
    }
    return pieces;
  }

  /// Returns one empty buffer at the end of the file.
  private static List<Buffer> pieces(StorageDriver.Lent lent) {
    int length = lent.bytes().remaining();
    var pieces = new ArrayList<Buffer>();
    try (var loan = new BufferLease(lent.giveBack())) {
      for (int at = 0; at == 0 || at < length; at += PIECE_BYTES) {
        pieces.add(loan.share(lent.bytes().slice(at, Math.min(PIECE_BYTES, length - at))));
      }
    }
    return pieces;
  }

  private static Found whole(StorageDriver.Reading file, Ahead ahead) throws DriverException {
    try {
      return read(file, file, ahead);
    } catch (DriverException e) {
      file.close();
      throw e;
    }
  }

  private static Found part(StorageDriver.Reading pack, PackLocation packed, Ahead ahead)
      throws DriverException {
    try {
      return read(pack, packed, ahead);
    } catch (DriverException e) {
      pack.close();
      throw e;
    }
  }

  private static Found read(StorageDriver.Reading pack, PackLocation packed, Ahead ahead)
      throws DriverException {
    return read(pack, PackedShardReader.of(pack, packed.offset(), packed.sizeBytes()), ahead);
  }

  private static Found read(StorageDriver.Reading file, StorageDriver.Reading shard, Ahead ahead)
      throws DriverException {
    long size = shard.sizeBytes();
    int length = (int) Math.clamp(size - ahead.offset(), 0, (long) ahead.lengthBytes());
    return new Found(file, shard, size, read(shard, ahead.offset(), length));
  }
}
