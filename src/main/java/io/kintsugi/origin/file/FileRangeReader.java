package io.kintsugi.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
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

  private final FileOrigin origin;
  private final ReadFile request;
  private final StorageDriver.ReadHandle file;
  private final ByteStreamSink sink;
  private final long endOffset;
  private final long startNanos;
  private long offset;
  private boolean firstRead = true;
  private boolean reading;
  private boolean ended;

  private FileRangeReader(
      FileOrigin origin,
      ReadFile request,
      StorageDriver.ReadHandle file,
      ByteStreamSink sink,
      long startNanos) {
    this.origin = origin;
    this.request = request;
    this.file = file;
    this.sink = sink;
    this.startNanos = startNanos;
    offset = request.offset();
    endOffset = offset + request.lengthBytes();
  }

  /// Opens the file and starts the stream.
  public static Future<FoundFile> start(FileOrigin origin, ReadFile request) {
    long size = request.fingerprint().sizeBytes();
    if (request.offset() < 0
        || request.lengthBytes() < 0
        || request.offset() > size - request.lengthBytes()) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Range is outside the file: " + request);
    }
    long startNanos = origin.env().nanos();
    return open(origin, request.path(), request.fingerprint())
        .compose(opened -> {
          var file = opened.file;
          if (file == null) {
            return Future.failedFuture(FileStat.fileChanged(origin, request.path()));
          }
          var sink = origin.env().streams().connect(request.ticket());
          new FileRangeReader(origin, request, file, sink, startNanos).run();
          return Future.succeededFuture(new FoundFile(request.fingerprint()));
        });
  }

  /// Opens a file through the read circuit breaker.
  static Future<CheckedFile> open(FileOrigin origin, String path, Fingerprint fingerprint) {
    return origin.withCircuitBreaker(
        IoOperationType.READ,
        () ->
            origin
                .runChecked(
                    () -> new CheckedFile(origin, path, fingerprint),
                    lateResult -> lateResult.release(origin))
                .recover(cause -> origin.confirmFailure(IoOperationType.READ, cause)));
  }

  /// Holds the open file, or null if its fingerprint did not match.
  static final class CheckedFile {
    final StorageDriver.@Nullable ReadHandle file;

    /// Checks the fingerprint before and after opening, to detect a concurrent replacement. Blocks.
    CheckedFile(FileOrigin origin, String path, Fingerprint fingerprint) throws DriverException {
      if (!FileStat.fingerprint(origin, path).equals(fingerprint)) {
        file = null;
        return;
      }
      var opened = origin.driver().openRead(path);
      boolean unchanged = false;
      try {
        unchanged =
            FileStat.fingerprint(origin, path).equals(fingerprint)
                && opened.sizeBytes() == fingerprint.sizeBytes();
      } finally {
        if (!unchanged) {
          opened.close();
        }
      }
      file = unchanged ? opened : null;
    }

    void release(FileOrigin origin) {
      if (file != null) {
        origin.closeAsync(file);
      }
    }
  }

  private void run() {
    sink.done().onComplete(_ -> end());
    if (endOffset - offset > READ_BYTES) {
      file.adviseSequentialRead(offset, endOffset);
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
    long position = offset;
    int length = (int) Math.min(READ_BYTES, endOffset - position);
    reading = true;
    origin
        .run(() -> read(position, length))
        .onComplete(read -> {
          reading = false;
          if (ended) {
            origin.closeAsync(file);
          } else if (read.succeeded()) {
            send(read.result(), length);
          } else {
            sink.abort(origin.recordFailure(IoOperationType.READ, read.cause()));
          }
        });
  }

  private Buffer read(long position, int length) throws DriverException {
    var bytes = new byte[length];
    int read = file.read(ByteBuffer.wrap(bytes), position);
    return ZeroCopyBuffers.wrap(bytes, 0, read);
  }

  private void send(Buffer bytes, int expectedBytes) {
    if (ended) {
      return;
    }
    if (bytes.length() < expectedBytes) {
      sink.abort(FileStat.fileChanged(origin, request.path()));
      return;
    }
    if (firstRead) {
      // Only the first read measures the origin; later ones also wait for the receiver.
      firstRead = false;
      origin.recordSuccess(IoOperationType.READ, origin.env().nanos() - startNanos);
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
    origin
        .run(() -> FileStat.fingerprint(origin, request.path()))
        .onSuccess(current -> {
          if (current.equals(request.fingerprint())) {
            sink.write(last);
            sink.end();
          } else {
            sink.abort(FileStat.fileChanged(origin, request.path()));
          }
        })
        .onFailure(cause -> sink.abort(origin.recordFailure(IoOperationType.READ, cause)));
  }

  /// A read in progress closes the file when it completes.
  private void end() {
    if (!ended) {
      ended = true;
      if (!reading) {
        origin.closeAsync(file);
      }
    }
  }
}
