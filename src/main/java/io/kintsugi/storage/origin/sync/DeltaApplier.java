package io.kintsugi.storage.origin.sync;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.core.ByteRateLimiter;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.delta.ChunkIndexRecord;
import io.kintsugi.core.delta.ChunkVerifier;
import io.kintsugi.core.delta.DeltaPlan.Piece;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.FileRateSupplier;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Assembles a new version of a file from a delta plan. Unchanged ranges are copied server-side
/// from the old version. The others are fetched from the source origin and verified against its
/// chunk index.
final class DeltaApplier {
  /// Small enough to copy within the operation timeout.
  private static final long COPY_BYTES = 64L << 20;

  /// Very large files use larger steps, which bounds the number of S3 parts.
  private static final long MAX_COPY_STEPS = 1_500;

  /// Writeback starts after this many bytes, which keeps the final flush short.
  private static final long WRITEBACK_BYTES = 64L << 20;

  /// The file to copy from.
  record Source(String originId, ChunkIndexRecord record, FileRateLimit rateLimit) {}

  private final FileOrigin origin;
  private final StorageDriver.AssembleHandle file;
  private final Source source;
  private final List<Piece> pieces;
  private final SyncObserver observer;
  private final ByteRateLimiter rateLimiter;
  private final Promise<Void> promise = Promise.promise();
  private long sentBytes;
  private long copiedBytes;
  private long writebackOffset;
  private @Nullable ByteStreamSource stream;
  private @Nullable Promise<Void> pendingFetch;
  private boolean writing;

  DeltaApplier(
      FileOrigin origin,
      StorageDriver.AssembleHandle file,
      Source source,
      List<Piece> pieces,
      SyncObserver observer) {
    this.origin = origin;
    this.file = file;
    this.source = source;
    this.pieces = pieces;
    this.observer = observer;
    rateLimiter =
        new ByteRateLimiter(origin.env(), new FileRateSupplier(origin.env(), source.rateLimit()));
  }

  long sentBytes() {
    return sentBytes;
  }

  long copiedBytes() {
    return copiedBytes;
  }

  /// Writes all pieces. The caller must flush the file.
  Future<Void> apply() {
    applyPiece(0);
    return promise.future();
  }

  /// Cancels the current fetch. A running write finishes first.
  void cancel(KintsugiException reason) {
    var fetch = pendingFetch;
    if (stream != null && fetch != null && !writing) {
      fail(stream, fetch, reason);
    }
  }

  private void applyPiece(int index) {
    if (observer.cancelled().getAsBoolean()) {
      promise.tryFail(cancellation());
      return;
    }
    observer.progress().accept(sentBytes + copiedBytes);
    if (index == pieces.size()) {
      promise.tryComplete();
      return;
    }
    var written =
        switch (pieces.get(index)) {
          case Piece.Reused range -> copy(range, 0);
          case Piece.Literal range -> fetch(range);
        };
    written
        .compose(_ -> writeBackIfDue())
        .onSuccess(_ -> applyPiece(index + 1))
        .onFailure(promise::tryFail);
  }

  private Future<Void> copy(Piece.Reused range, long doneBytes) {
    if (doneBytes == range.lengthBytes()) {
      return Future.succeededFuture();
    }
    if (observer.cancelled().getAsBoolean()) {
      return Future.failedFuture(cancellation());
    }
    long maxStepBytes = Math.max(COPY_BYTES, source.record().index().sizeBytes() / MAX_COPY_STEPS);
    long steps = Math.ceilDiv(range.lengthBytes(), maxStepBytes);
    long length =
        Math.min(Math.ceilDiv(range.lengthBytes(), steps), range.lengthBytes() - doneBytes);
    return origin
        .execute(() -> file.copy(range.basePosition() + doneBytes, length))
        .compose(_ -> {
          copiedBytes += length;
          observer.progress().accept(sentBytes + copiedBytes);
          return writeBackIfDue();
        })
        .compose(_ -> copy(range, doneBytes + length));
  }

  private Future<Void> writeBackIfDue() {
    if (sentBytes + copiedBytes - writebackOffset < WRITEBACK_BYTES) {
      return Future.succeededFuture();
    }
    writebackOffset = sentBytes + copiedBytes;
    return origin.execute(file::flushAhead);
  }

  private Future<Void> fetch(Piece.Literal range) {
    Promise<Void> fetched = Promise.promise();
    var input = origin.env().streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
    stream = input;
    pendingFetch = fetched;
    var verifier = new ChunkVerifier(source.record().index(), range.firstChunk());
    input.exceptionHandler(
        cause -> fetched.tryFail(ChunkIndexFetcher.toSourceFailure(source.originId(), cause)));
    input.endHandler(_ -> {
      if (verifier.isAtBoundary() && isRangeComplete(verifier, range)) {
        fetched.tryComplete();
      } else {
        fetched.tryFail(sourceCorrupt());
      }
    });
    input.handler(bytes -> onData(input, bytes, verifier, fetched));
    requestRange(range, input, fetched);
    return fetched.future();
  }

  private boolean isRangeComplete(ChunkVerifier verifier, Piece.Literal range) {
    var chunkIndex = source.record().index();
    long end = range.position() + range.lengthBytes();
    return verifier.currentChunk() == chunkIndex.count()
        ? end == chunkIndex.sizeBytes()
        : end == chunkIndex.offset(verifier.currentChunk());
  }

  private void requestRange(Piece.Literal range, ByteStreamSource input, Promise<Void> fetched) {
    var record = source.record();
    origin
        .env()
        .bus()
        .request(
            OriginFileReadContract.READ_FILE.at(source.originId()),
            new ReadFile(
                record.path(),
                // Wherever a link leads, only the content of the chunk index is accepted.
                "",
                UserFilePaths.toContract(record.fingerprint()),
                range.position(),
                range.lengthBytes(),
                null,
                input.ticket()))
        .onFailure(cause -> {
          var failure = ChunkIndexFetcher.toSourceFailure(source.originId(), cause);
          input.cancel(failure);
          fetched.tryFail(failure);
        });
  }

  private void onData(
      ByteStreamSource input, Buffer bytes, ChunkVerifier verifier, Promise<Void> fetched) {
    if (fetched.future().isComplete()) {
      return;
    }
    input.pause();
    writing = true;
    origin
        .run(() -> verifyAndWrite(bytes, verifier))
        .compose(_ -> {
          sentBytes += bytes.length();
          observer.progress().accept(sentBytes + copiedBytes);
          return writeBackIfDue();
        })
        .onComplete(_ -> writing = false)
        .compose(_ -> failIfCancelled())
        .onSuccess(_ -> rateLimiter.acquire(bytes.length()).onSuccess(_ -> input.resume()))
        .onFailure(cause -> fail(input, fetched, cause));
  }

  private Future<Void> failIfCancelled() {
    return observer.cancelled().getAsBoolean()
        ? Future.failedFuture(cancellation())
        : Future.succeededFuture();
  }

  private static KintsugiException cancellation() {
    return KintsugiException.cancelled("File sync was cancelled");
  }

  private boolean verifyAndWrite(Buffer bytes, ChunkVerifier verifier) throws DriverException {
    if (!verifier.update(ZeroCopyBuffers.view(bytes))) {
      throw sourceCorrupt();
    }
    file.write(ZeroCopyBuffers.view(bytes));
    return true;
  }

  private static void fail(ByteStreamSource input, Promise<Void> fetched, Throwable cause) {
    input.cancel(KintsugiException.from(cause));
    fetched.tryFail(cause);
  }

  /// The fingerprint matched, so different content means corruption and not an edit.
  private KintsugiException sourceCorrupt() {
    return KintsugiException.of(
        FailureCode.CORRUPT,
        "File %s on origin %s does not match its chunk index"
            .formatted(source.record().path(), source.originId()),
        FailureReason.SOURCE);
  }
}
