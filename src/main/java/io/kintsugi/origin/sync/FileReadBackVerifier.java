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

/// Reads chunks of a file that was written and holds them to its recipe.
final class FileReadBackVerifier {
  /// The detail `what` of a failure that says that something else was read than should be there.
  static final String WHAT = "read-back";

  /// Runs that one piece of work reads.
  private static final int AT_ONCE = 8;

  private static final int READ_BYTES = 1 << 20;

  /// Chunks that lie one behind the other and are read by one question: two in a row would have a
  /// bucket send what lies behind them, too.
  private record Run(int first, int count, long position, long lengthBytes) {
    boolean goesOnWith(int chunk, int chunkBytes) {
      return chunk == first + count && lengthBytes + chunkBytes <= READ_BYTES;
    }
  }

  private final FileOrigin place;
  private final StorageDriver.Reading file;
  private final ChunkIndex recipe;
  private final List<Run> runs = new ArrayList<>();

  /// @param chunks ascending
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

  /// How many bytes were read, if all were right.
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

  /// Costs no bytes.
  private long size() throws DriverException {
    if (file.sizeBytes() != recipe.sizeBytes()) {
      throw wrong("its length is " + file.sizeBytes());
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
        throw wrong("what lies at " + run.position() + " is not what was put there");
      }
    }
    return length;
  }

  private KintsugiException wrong(String why) {
    return KintsugiException.of(
        FailureCode.CORRUPT, "origin " + place.id() + " was read back: " + why, "what", WHAT);
  }
}
