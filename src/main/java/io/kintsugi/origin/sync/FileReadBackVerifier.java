package io.kintsugi.origin.sync;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.delta.ChunkIndex;
import io.kintsugi.delta.ChunkVerifier;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/// Reads selected chunks of a newly written file and verifies them against its chunk index.
final class FileReadBackVerifier {
  /// The `what` detail of a read-back mismatch.
  static final String WHAT = "read-back";

  private static final int AT_ONCE = 8;

  private static final int READ_BYTES = 1 << 20;

  /// Adjacent chunks that are fetched in one read. Two sequential reads would trigger the S3
  /// driver's read-ahead.
  private record Run(int first, int count, long position, long lengthBytes) {
    boolean goesOnWith(int chunk, int chunkBytes) {
      return chunk == first + count && lengthBytes + chunkBytes <= READ_BYTES;
    }
  }

  private final FileOrigin place;
  private final StorageDriver.Reading file;
  private final ChunkIndex recipe;
  private final List<Run> runs = new ArrayList<>();

  /// @param chunks chunk numbers in ascending order
  FileReadBackVerifier(
      FileOrigin place, StorageDriver.Reading file, ChunkIndex recipe, List<Integer> chunks) {
    this.place = place;
    this.file = file;
    this.recipe = recipe;
    for (int chunk : chunks) {
      int length = recipe.lengthBytes(chunk);
      var last = runs.isEmpty() ? null : runs.getLast();
      if (last != null && last.goesOnWith(chunk, length)) {
        runs.removeLast();
        runs.add(
            new Run(last.first(), last.count() + 1, last.position(), last.lengthBytes() + length));
      } else {
        runs.add(new Run(chunk, 1, recipe.offset(chunk), length));
      }
    }
  }

  /// Returns the number of bytes verified, or fails with CORRUPT.
  Future<Long> check() {
    return check(0, 0);
  }

  private Future<Long> check(int first, long readBytes) {
    int end = Math.min(runs.size(), first + AT_ONCE);
    if (first == end) {
      return Future.succeededFuture(readBytes);
    }
    return place
        .run(() -> {
          long bytes = first == 0 ? size() : 0;
          for (var run : runs.subList(first, end)) {
            bytes += read(run);
          }
          return bytes;
        })
        .compose(bytes -> check(end, readBytes + bytes));
  }

  /// Returns 0, because the check reads no data.
  private long size() throws DriverException {
    if (file.sizeBytes() != recipe.sizeBytes()) {
      throw wrong("unexpected size " + file.sizeBytes());
    }
    return 0;
  }

  private long read(Run run) throws DriverException {
    long length = run.lengthBytes();
    var check = new ChunkVerifier(recipe, run.first());
    for (long done = 0; done < length; done += READ_BYTES) {
      var buffer = ByteBuffer.allocate((int) Math.min(READ_BYTES, length - done));
      int read = file.read(buffer, run.position() + done);
      if (read != buffer.capacity() || !check.take(buffer.flip())) {
        throw wrong("content differs at offset " + run.position());
      }
    }
    return length;
  }

  private KintsugiException wrong(String why) {
    return KintsugiException.of(
        FailureCode.CORRUPT, "Read-back verification failed on origin " + place.id() + ": " + why, "what", WHAT);
  }
}
