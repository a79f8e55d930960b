package io.kintsugi.storage.origin.shard;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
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
    StorageDriver.ReadHandle file, long sizeBytes, List<Buffer> prefetch, Runnable release) {
  /// The size of the buffers that reads return.
  static final int BUFFER_BYTES = BlockBufferPool.BLOCK_BYTES;

  /// Shorter reads go to the heap, where they occupy only their own length.
  private static final int MIN_POOLED_BYTES = 16 * 1024;

  private record OpenResult(
      StorageDriver.ReadHandle file,
      StorageDriver.ReadHandle shard,
      long sizeBytes,
      List<Buffer> prefetch) {
    ShardHandle toHandle(Runnable release) {
      return new ShardHandle(shard, sizeBytes, prefetch, release);
    }
  }

  /// Fails with INVALID_REQUEST if the pack name or range is malformed.
  public static void requireValidLocation(PackLocation packLocation) {
    if (PackName.parse(packLocation.pack()).isEmpty()
        || !PackRecord.isValidRange(packLocation.offset(), packLocation.sizeBytes())) {
      throw KintsugiException.invalid("Invalid pack location: " + packLocation);
    }
  }

  /// A range to read while opening, which saves a thread handoff.
  record Prefetch(long offset, int lengthBytes) {
    static final Prefetch NONE = new Prefetch(0, 0);
  }

  /// Opens a standalone file.
  ///
  /// @param advice a range that a local disk starts to read into the page cache, in one access
  static Future<ShardHandle> openFile(
      ShardOrigin origin, String name, Prefetch prefetch, Prefetch advice) {
    return origin
        .runChecked(
            () -> {
              try (var file = origin.driver().openCached(name)) {
                if (file != null) {
                  file.prefetch(advice.offset(), advice.lengthBytes());
                }
              }
              return prepareFile(origin.driver().openRead(name), prefetch);
            },
            lateResult -> origin.closeAsync(lateResult.file()))
        .map(result -> result.toHandle(() -> origin.closeAsync(result.file())));
  }

  /// Opens, reads and closes a standalone file in one task. The handle cannot read anything else.
  ///
  /// The root is not checked, which would cost as much as the read. The receiver verifies the
  /// identity of every block, and a missing file is confirmed against the marker.
  static Future<ShardHandle> readFile(ShardOrigin origin, String name, Prefetch range) {
    return origin.run(() -> {
      try (var file = origin.driver().openRead(name)) {
        return read(file, file, range).toHandle(() -> {});
      }
    });
  }

  /// Opens a standalone file, bypassing the page cache. Prefetches only if the backend favors large
  /// reads.
  ///
  /// @param onlyRead whether nothing but `prefetch` will be read, so that the task which reads it
  ///   can also close the file
  static Future<ShardHandle> openUncached(
      ShardOrigin origin, IoStream io, String name, Prefetch prefetch, boolean onlyRead) {
    return io.read(
        origin.checked(() -> {
          var file = origin.driver().openUncached(name);
          if (onlyRead && file.prefersLargeReads()) {
            try (file) {
              return read(file, file, prefetch).toHandle(() -> {});
            }
          }
          return prepareFile(file, file.prefersLargeReads() ? prefetch : Prefetch.NONE)
              .toHandle(() -> origin.closeAsync(file));
        }),
        handle -> handle.prefetch().stream().mapToLong(Buffer::length).sum(),
        lateHandle -> lateHandle.release().run());
  }

  /// Opens a shard, bypassing the page cache and the handle cache.
  ///
  /// @param packLocation null for a standalone file
  public static Future<ShardHandle> openForVerify(
      ShardOrigin origin, String name, @Nullable PackLocation packLocation, IoStream stream) {
    var driver = origin.driver();
    return stream
        .run(
            0,
            origin.checked(() ->
                packLocation == null
                    ? prepareFile(driver.openUncached(name), Prefetch.NONE)
                    : prepareRecord(
                        driver.openUncached(packLocation.pack()), packLocation, Prefetch.NONE)),
            lateResult -> origin.closeAsync(lateResult.file()))
        .map(result -> result.toHandle(() -> origin.closeAsync(result.file())));
  }

  /// Opens a packed shard through the handle cache.
  static Future<ShardHandle> openPacked(
      ShardOrigin origin,
      IoStream io,
      PackHandleCache handles,
      PackLocation packLocation,
      Prefetch prefetch) {
    var handle = handles.acquire(packLocation.pack());
    if (handle != null) {
      return io.run(prefetch.lengthBytes(), () -> read(handle.file(), packLocation, prefetch))
          .map(result -> result.toHandle(() -> handles.release(handle)))
          .recover(cause -> {
            handles.invalidate(handle);
            handles.release(handle);
            // The cached handle belongs to a closed connection, so reopen the pack.
            return DriverErrorMapper.driverError(cause) instanceof DriverError.Disconnected
                ? openAndCachePack(origin, io, handles, packLocation, prefetch)
                : Future.failedFuture(cause);
          });
    }
    return openAndCachePack(origin, io, handles, packLocation, prefetch);
  }

  private static Future<ShardHandle> openAndCachePack(
      ShardOrigin origin,
      IoStream io,
      PackHandleCache handles,
      PackLocation packLocation,
      Prefetch prefetch) {
    int generation = handles.generation();
    return io.run(
            prefetch.lengthBytes(),
            origin.checked(() ->
                prepareRecord(
                    origin.driver().openRead(packLocation.pack()), packLocation, prefetch)),
            lateResult -> origin.closeAsync(lateResult.file()))
        .map(result -> {
          var handle = handles.addAndAcquire(packLocation.pack(), result.file(), generation);
          if (origin.isReleased()) {
            handles.invalidate(handle);
          }
          return result.toHandle(() -> handles.release(handle));
        });
  }

  /// Reads a range, which is cut short at the end of the file. Blocks.
  List<Buffer> read(long offset, int lengthBytes) throws DriverException {
    return read(file, offset, lengthBytes);
  }

  private static List<Buffer> read(StorageDriver.ReadHandle file, long offset, int lengthBytes)
      throws DriverException {
    // Direct I/O borrows a huge page, which a single block would waste.
    int minPooledBytes = file.prefersLargeReads() ? BUFFER_BYTES : MIN_POOLED_BYTES;
    var borrowed = lengthBytes > minPooledBytes ? file.readPooled(offset, lengthBytes) : null;
    if (borrowed != null) {
      return split(borrowed);
    }
    var arrays = new ArrayList<byte[]>();
    for (int position = 0; position < lengthBytes; position += BUFFER_BYTES) {
      arrays.add(BlockBufferPool.acquire(Math.min(BUFFER_BYTES, lengthBytes - position)));
    }
    long remaining = file.read(arrays.stream().map(ByteBuffer::wrap).toList(), offset);
    var buffers = new ArrayList<Buffer>();
    for (var array : arrays) {
      int read = (int) Math.min(remaining, array.length);
      buffers.add(BlockBufferPool.lease(array, 0, read));
      remaining -= read;
      if (read < array.length) {
        break;
      }
    }
    return buffers;
  }

  /// Returns one empty buffer at the end of the file.
  private static List<Buffer> split(BorrowedBuffer borrowed) {
    int length = borrowed.bytes().remaining();
    var buffers = new ArrayList<Buffer>();
    try (var lease = new BufferLease(borrowed.release())) {
      for (int position = 0; position == 0 || position < length; position += BUFFER_BYTES) {
        buffers.add(
            lease.share(
                borrowed.bytes().slice(position, Math.min(BUFFER_BYTES, length - position))));
      }
    }
    return buffers;
  }

  private static OpenResult prepareFile(StorageDriver.ReadHandle file, Prefetch prefetch)
      throws DriverException {
    try {
      return read(file, file, prefetch);
    } catch (DriverException e) {
      file.close();
      throw e;
    }
  }

  private static OpenResult prepareRecord(
      StorageDriver.ReadHandle pack, PackLocation packLocation, Prefetch prefetch)
      throws DriverException {
    try {
      return read(pack, packLocation, prefetch);
    } catch (DriverException e) {
      pack.close();
      throw e;
    }
  }

  private static OpenResult read(
      StorageDriver.ReadHandle pack, PackLocation packLocation, Prefetch prefetch)
      throws DriverException {
    return read(
        pack,
        PackedShardReader.of(pack, packLocation.offset(), packLocation.sizeBytes()),
        prefetch);
  }

  private static OpenResult read(
      StorageDriver.ReadHandle file, StorageDriver.ReadHandle shard, Prefetch prefetch)
      throws DriverException {
    long size = shard.sizeBytes();
    int length = (int) Math.clamp(size - prefetch.offset(), 0, (long) prefetch.lengthBytes());
    return new OpenResult(file, shard, size, read(shard, prefetch.offset(), length));
  }
}
