package io.kintsugi.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/// Streams a range of a user file with backpressure. The stream succeeds only if the file's
/// fingerprint is unchanged at the end.
public final class FileRangeReader {
  private static final int READ_BYTES = 256 * 1024;

  private final FileOrigin place;
  private final ReadFile request;
  private final StorageDriver.Reading file;
  private final ByteStreamSink sink;
  private final long endOffset;
  private final long beginNanos;
  private long offset;
  private boolean first = true;
  private boolean reading;
  private boolean ended;

  private FileRangeReader(
      FileOrigin place,
      ReadFile request,
      StorageDriver.Reading file,
      ByteStreamSink sink,
      long beginNanos) {
    this.place = place;
    this.request = request;
    this.file = file;
    this.sink = sink;
    this.beginNanos = beginNanos;
    offset = request.offset();
    endOffset = offset + request.lengthBytes();
  }

  /// Opens the file and starts the stream.
  public static Future<FoundFile> start(FileOrigin place, ReadFile request) {
    long size = request.stamp().sizeBytes();
    if (request.offset() < 0
        || request.lengthBytes() < 0
        || request.offset() > size - request.lengthBytes()) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Range is outside the file: " + request);
    }
    long begin = place.env().nanos();
    return open(place, request.path(), request.stamp())
        .compose(opened -> {
          var file = opened.file;
          if (file == null) {
            return Future.failedFuture(FileStat.changed(place, request.path()));
          }
          var sink = place.env().streams().connect(request.into());
          new FileRangeReader(place, request, file, sink, begin).run();
          return Future.succeededFuture(new FoundFile(request.stamp()));
        });
  }

  /// Opens a file through the read circuit breaker.
  static Future<Opened> open(FileOrigin place, String path, FileStamp stamp) {
    return place.guarded(
        IoOperationType.READ,
        () ->
            place
                .open(() -> new Opened(place, path, stamp), late -> late.drop(place))
                .recover(cause -> place.failed(IoOperationType.READ, cause)));
  }

  /// Holds the open file, or null if its fingerprint did not match.
  static final class Opened {
    final StorageDriver.@Nullable Reading file;

    /// Checks the fingerprint before and after opening, to detect a concurrent replacement. Blocks.
    Opened(FileOrigin place, String path, FileStamp stamp) throws DriverException {
      if (!FileStat.of(place, path).equals(stamp)) {
        file = null;
        return;
      }
      var opened = place.driver().openRead(path);
      boolean same = false;
      try {
        same = FileStat.of(place, path).equals(stamp) && opened.sizeBytes() == stamp.sizeBytes();
      } finally {
        if (!same) {
          opened.close();
        }
      }
      file = same ? opened : null;
    }

    void drop(FileOrigin place) {
      if (file != null) {
        place.release(file);
      }
    }
  }

  private void run() {
    sink.done().onComplete(_ -> end());
    if (endOffset - offset > READ_BYTES) {
      file.expect(offset, endOffset);
    }
    pump();
  }

  private void pump() {
    if (ended) {
      return;
    }
    if (offset == endOffset) {
      finish(Buffer.buffer());
      return;
    }
    if (sink.writeQueueFull()) {
      sink.drainHandler(_ -> pump());
      return;
    }
    long from = offset;
    int length = (int) Math.min(READ_BYTES, endOffset - from);
    reading = true;
    place
        .run(() -> read(from, length))
        .onComplete(read -> {
          reading = false;
          if (ended) {
            place.release(file);
          } else if (read.succeeded()) {
            send(read.result(), length);
          } else {
            sink.abort(place.fail(IoOperationType.READ, read.cause()));
          }
        });
  }

  private Buffer read(long from, int length) throws DriverException {
    var bytes = new byte[length];
    int read = file.read(ByteBuffer.wrap(bytes), from);
    return ZeroCopyBuffers.of(bytes, 0, read);
  }

  private void send(Buffer bytes, int wanted) {
    if (ended) {
      return;
    }
    if (bytes.length() < wanted) {
      sink.abort(FileStat.changed(place, request.path()));
      return;
    }
    if (first) {
      // Only the first read measures the origin; later ones also wait for the receiver.
      first = false;
      place.took(IoOperationType.READ, place.env().nanos() - beginNanos);
    }
    offset += bytes.length();
    if (offset == endOffset) {
      finish(bytes);
      return;
    }
    sink.write(bytes).onFailure(_ -> end());
    pump();
  }

  /// An in-place write can mix old and new data. Many clients only count bytes, so the last buffer
  /// is withheld until the fingerprint is confirmed.
  private void finish(Buffer last) {
    place
        .run(() -> FileStat.of(place, request.path()))
        .onSuccess(now -> {
          if (now.equals(request.stamp())) {
            sink.write(last);
            sink.end();
          } else {
            sink.abort(FileStat.changed(place, request.path()));
          }
        })
        .onFailure(cause -> sink.abort(place.fail(IoOperationType.READ, cause)));
  }

  /// A read in progress closes the file when it completes.
  private void end() {
    if (!ended) {
      ended = true;
      if (!reading) {
        place.release(file);
      }
    }
  }
}
