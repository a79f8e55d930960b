package io.kintsugi.origin.sync;

import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.delta.ChunkIndexRecord;
import io.kintsugi.delta.ChunkVerifier;
import io.kintsugi.delta.DeltaPlan.Piece;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.file.UserFilePaths;
import io.kintsugi.origin.runtime.ByteRateLimiter;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Assembles a new version of a file from a delta plan. Unchanged ranges are copied server-side
/// from the old version. The others are fetched from the source origin and verified against its
/// chunk index.
final class DeltaApplier {
  /// Small enough to copy within the operation timeout.
  private static final long COPY_BYTES = 64L << 20;

  /// Very large files use larger steps, which bounds the number of S3 parts.
  private static final long TURNS_MAX = 1_500;

  /// Writeback starts after this many bytes, which keeps the final flush short.
  private static final long AHEAD_BYTES = 64L << 20;

  /// The file to copy from.
  ///
  /// @param bytesPerSecond the transfer rate limit, or 0 for none
  record Source(String originId, ChunkIndexRecord record, long bytesPerSecond) {}

  /// Receives the number of processed bytes and signals cancellation.
  record Ear(LongConsumer progress, BooleanSupplier gone) {}

  private final FileOrigin place;
  private final StorageDriver.Assembling file;
  private final Source source;
  private final List<Piece> pieces;
  private final Ear ear;
  private final ByteRateLimiter pace;
  private final Promise<Void> promise = Promise.promise();
  private long sentBytes;
  private long copiedBytes;
  private long aheadBytes;
  private @Nullable ByteStreamSource stream;
  private @Nullable Promise<Void> bringing;
  private boolean writing;

  DeltaApplier(
      FileOrigin place, StorageDriver.Assembling file, Source source, List<Piece> pieces, Ear ear) {
    this.place = place;
    this.file = file;
    this.source = source;
    this.pieces = pieces;
    this.ear = ear;
    pace = new ByteRateLimiter(source.bytesPerSecond(), place.env().nanos());
  }

  long sentBytes() {
    return sentBytes;
  }

  long copiedBytes() {
    return copiedBytes;
  }

  /// Writes all pieces. The caller must flush the file.
  Future<Void> write() {
    piece(0);
    return promise.future();
  }

  /// Cancels the current fetch. A running write finishes first.
  void cancel(KintsugiException reason) {
    var waiting = bringing;
    if (stream != null && waiting != null && !writing) {
      fail(stream, waiting, reason);
    }
  }

  private void piece(int number) {
    if (ear.gone().getAsBoolean()) {
      promise.tryFail(unwanted());
      return;
    }
    ear.progress().accept(sentBytes + copiedBytes);
    if (number == pieces.size()) {
      promise.tryComplete();
      return;
    }
    var written =
        switch (pieces.get(number)) {
          case Piece.Old old -> copy(old, 0);
          case Piece.Fresh fresh -> bring(fresh);
        };
    written
        .compose(_ -> flushAhead())
        .onSuccess(_ -> piece(number + 1))
        .onFailure(promise::tryFail);
  }

  private Future<Void> copy(Piece.Old old, long doneBytes) {
    if (doneBytes == old.lengthBytes()) {
      return Future.succeededFuture();
    }
    if (ear.gone().getAsBoolean()) {
      return Future.failedFuture(unwanted());
    }
    long usual = Math.max(COPY_BYTES, source.record().recipe().sizeBytes() / TURNS_MAX);
    long turns = Math.ceilDiv(old.lengthBytes(), usual);
    long length = Math.min(Math.ceilDiv(old.lengthBytes(), turns), old.lengthBytes() - doneBytes);
    return place
        .run(() -> {
          file.copy(old.oldPosition() + doneBytes, length);
          return true;
        })
        .compose(_ -> {
          copiedBytes += length;
          ear.progress().accept(sentBytes + copiedBytes);
          return flushAhead();
        })
        .compose(_ -> copy(old, doneBytes + length));
  }

  private Future<Void> flushAhead() {
    if (sentBytes + copiedBytes - aheadBytes < AHEAD_BYTES) {
      return Future.succeededFuture();
    }
    aheadBytes = sentBytes + copiedBytes;
    return place
        .run(() -> {
          file.flushAhead();
          return true;
        })
        .mapEmpty();
  }

  private Future<Void> bring(Piece.Fresh fresh) {
    Promise<Void> brought = Promise.promise();
    var taking = place.env().streams().await(StreamTransport.SHARD_WINDOW_BYTES);
    stream = taking;
    bringing = brought;
    var check = new ChunkVerifier(source.record().recipe(), fresh.firstChunk());
    taking.exceptionHandler(
        cause -> brought.tryFail(ChunkIndexFetcher.away(source.originId(), cause)));
    taking.endHandler(_ -> {
      if (check.isBetweenChunks() && ends(check, fresh)) {
        brought.tryComplete();
      } else {
        brought.tryFail(wrong());
      }
    });
    taking.handler(bytes -> take(taking, bytes, check, brought));
    ask(fresh, taking, brought);
    return brought.future();
  }

  private boolean ends(ChunkVerifier check, Piece.Fresh fresh) {
    var recipe = source.record().recipe();
    long end = fresh.position() + fresh.lengthBytes();
    return check.chunk() == recipe.count()
        ? end == recipe.sizeBytes()
        : end == recipe.offset(check.chunk());
  }

  private void ask(Piece.Fresh fresh, ByteStreamSource taking, Promise<Void> brought) {
    var record = source.record();
    place
        .env()
        .bus()
        .request(
            OriginFileReadContract.READ_FILE.at(source.originId()),
            new ReadFile(
                record.path(),
                UserFilePaths.told(record.stamp()),
                fresh.position(),
                fresh.lengthBytes(),
                taking.ticket()))
        .onFailure(cause -> {
          var failure = ChunkIndexFetcher.away(source.originId(), cause);
          taking.cancel(failure);
          brought.tryFail(failure);
        });
  }

  private void take(
      ByteStreamSource taking, Buffer bytes, ChunkVerifier check, Promise<Void> brought) {
    if (brought.future().isComplete()) {
      return;
    }
    taking.pause();
    writing = true;
    place
        .run(() -> write(bytes, check))
        .compose(_ -> {
          sentBytes += bytes.length();
          ear.progress().accept(sentBytes + copiedBytes);
          return flushAhead();
        })
        .onComplete(_ -> writing = false)
        .compose(_ -> wanted())
        .onSuccess(_ -> resume(taking, bytes.length()))
        .onFailure(cause -> fail(taking, brought, cause));
  }

  /// Resumes the stream after the rate limiter's delay.
  private void resume(ByteStreamSource taking, int tookBytes) {
    long delayMillis = pace.delayMillis(tookBytes, place.env().nanos());
    if (delayMillis <= 0) {
      taking.resume();
    } else {
      place.env().after(Duration.ofMillis(delayMillis), taking::resume);
    }
  }

  private Future<Void> wanted() {
    return ear.gone().getAsBoolean() ? Future.failedFuture(unwanted()) : Future.succeededFuture();
  }

  private static KintsugiException unwanted() {
    return KintsugiException.of(FailureCode.CANCELLED, "File sync was cancelled");
  }

  private boolean write(Buffer bytes, ChunkVerifier check) throws DriverException {
    if (!check.take(ZeroCopyBuffers.view(bytes))) {
      throw wrong();
    }
    file.write(ZeroCopyBuffers.view(bytes));
    return true;
  }

  private static void fail(ByteStreamSource taking, Promise<Void> brought, Throwable cause) {
    taking.cancel(KintsugiException.from(cause));
    brought.tryFail(cause);
  }

  /// The fingerprint matched, so different content means corruption and not an edit.
  private KintsugiException wrong() {
    return KintsugiException.of(
        FailureCode.CORRUPT,
        "File " + source.record().path() + " on origin " + source.originId() + " does not match its chunk index",
        "what",
        "source");
  }
}
