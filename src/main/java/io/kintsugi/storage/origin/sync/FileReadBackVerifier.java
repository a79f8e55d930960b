package io.kintsugi.storage.origin.sync;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.delta.ChunkIndex;
import io.kintsugi.core.delta.ChunkVerifier;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/// Reads selected chunks of a newly written file and verifies them against its chunk index.
final class FileReadBackVerifier {
  private static final int RANGES_PER_TASK = 8;

  private static final int READ_BYTES = 1 << 20;

  /// Adjacent chunks that are fetched in one read. Two sequential reads would trigger the S3
  /// driver's read-ahead.
  private record ChunkRange(int first, int count, long position, long lengthBytes) {
    boolean canExtend(int chunk, int chunkBytes) {
      return chunk == first + count && lengthBytes + chunkBytes <= READ_BYTES;
    }
  }

  private final FileOrigin origin;
  private final StorageDriver.ReadHandle file;
  private final ChunkIndex chunkIndex;
  private final List<ChunkRange> ranges = new ArrayList<>();

  /// @param chunks chunk numbers in ascending order
  FileReadBackVerifier(
      FileOrigin origin,
      StorageDriver.ReadHandle file,
      ChunkIndex chunkIndex,
      List<Integer> chunks) {
    this.origin = origin;
    this.file = file;
    this.chunkIndex = chunkIndex;
    for (int chunk : chunks) {
      int length = chunkIndex.lengthBytes(chunk);
      var last = ranges.isEmpty() ? null : ranges.getLast();
      if (last != null && last.canExtend(chunk, length)) {
        ranges.removeLast();
        ranges.add(
            new ChunkRange(
                last.first(), last.count() + 1, last.position(), last.lengthBytes() + length));
      } else {
        ranges.add(new ChunkRange(chunk, 1, chunkIndex.offset(chunk), length));
      }
    }
  }

  /// Returns the number of bytes verified, or fails with CORRUPT.
  Future<Long> verify() {
    return verifyFrom(0, 0);
  }

  private Future<Long> verifyFrom(int first, long readBytes) {
    int end = Math.min(ranges.size(), first + RANGES_PER_TASK);
    if (first == end) {
      return Future.succeededFuture(readBytes);
    }
    return origin
        .run(() -> {
          if (first == 0 && file.sizeBytes() != chunkIndex.sizeBytes()) {
            throw mismatch("unexpected size " + file.sizeBytes());
          }
          long bytes = 0;
          for (var range : ranges.subList(first, end)) {
            bytes += verifyRange(range);
          }
          return bytes;
        })
        .compose(bytes -> verifyFrom(end, readBytes + bytes));
  }

  private long verifyRange(ChunkRange range) throws DriverException {
    long length = range.lengthBytes();
    var verifier = new ChunkVerifier(chunkIndex, range.first());
    for (long offset = 0; offset < length; offset += READ_BYTES) {
      var buffer = ByteBuffer.allocate((int) Math.min(READ_BYTES, length - offset));
      int read = file.read(buffer, range.position() + offset);
      if (read != buffer.capacity() || !verifier.update(buffer.flip())) {
        throw mismatch("content differs at offset " + range.position());
      }
    }
    return length;
  }

  private KintsugiException mismatch(String reason) {
    return KintsugiException.of(
        FailureCode.CORRUPT,
        "Read-back verification failed on origin " + origin.id() + ": " + reason,
        FailureReason.READ_BACK_MISMATCH);
  }
}
