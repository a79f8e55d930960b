package io.kintsugi.storage.origin.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.ChunkIndexStats;
import io.kintsugi.contract.origin.OriginFileSyncContract.GetChunkIndex;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.delta.ChunkIndexRecord;
import io.kintsugi.core.delta.ChunkIndexRecord.Decoded;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import org.jspecify.annotations.Nullable;

/// Requests the chunk index of a file from another origin and decodes the response stream.
final class ChunkIndexFetcher {
  static final int MAX_BYTES = 64 << 20;

  record FetchedIndex(ChunkIndexRecord record, ChunkIndexStats stats) {}

  private final String sourceOriginId;
  private final ByteStreamSource source;
  private final Buffer bytes = Buffer.buffer();
  private final Promise<FetchedIndex> promise = Promise.promise();

  private ChunkIndexFetcher(String sourceOriginId, ByteStreamSource source) {
    this.sourceOriginId = sourceOriginId;
    this.source = source;
  }

  static ChunkIndexFetcher fetch(
      RuntimeEnvironment env,
      String sourceOriginId,
      String path,
      @Nullable Integer targetChunkBytes,
      boolean ignoreCache,
      FileRateLimit rateLimit) {
    var fetcher =
        new ChunkIndexFetcher(
            sourceOriginId, env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES));
    fetcher.startReceiving();
    env.bus()
        .request(
            OriginFileSyncContract.GET_CHUNK_INDEX.at(sourceOriginId),
            new GetChunkIndex(
                path, targetChunkBytes, ignoreCache, rateLimit, fetcher.source.ticket()))
        .onFailure(cause -> fetcher.fail(toSourceFailure(sourceOriginId, cause)));
    return fetcher;
  }

  /// Maps TIMEOUT to UNAVAILABLE, so that a slow source does not count against the target's health.
  static KintsugiException toSourceFailure(String sourceOriginId, Throwable cause) {
    var failure = KintsugiException.from(cause);
    return failure.is(FailureCode.TIMEOUT)
        ? KintsugiException.unavailable(
                "Source origin " + sourceOriginId + " failed: " + failure.text())
            .withCause(cause)
        : failure;
  }

  Future<FetchedIndex> result() {
    return promise.future();
  }

  void cancel(KintsugiException reason) {
    fail(reason);
  }

  private void startReceiving() {
    source.exceptionHandler(cause -> promise.tryFail(toSourceFailure(sourceOriginId, cause)));
    source.endHandler(_ -> decode());
    source.handler(buffer -> {
      bytes.appendBuffer(buffer);
      if (bytes.length() > MAX_BYTES) {
        fail(unreadable("it exceeds 64 MiB"));
      }
    });
  }

  private void fail(KintsugiException failure) {
    source.cancel(failure);
    promise.tryFail(failure);
  }

  private void decode() {
    int lineEnd = 0;
    while (lineEnd < bytes.length() && bytes.getByte(lineEnd) != '\n') {
      lineEnd++;
    }
    if (lineEnd == bytes.length()) {
      promise.tryFail(unreadable("the header line is missing"));
      return;
    }
    var stats = JsonCodec.decode(bytes.getString(0, lineEnd, UTF_8.name()), ChunkIndexStats.class);
    switch (ChunkIndexRecord.decode(bytes.getBytes(lineEnd + 1, bytes.length()))) {
      case Decoded.Ok(var record) -> promise.tryComplete(new FetchedIndex(record, stats));
      case Decoded.Unreadable(var reason) -> promise.tryFail(unreadable(reason));
    }
  }

  private static KintsugiException unreadable(String reason) {
    return KintsugiException.of(
        FailureCode.INTERNAL_ERROR, "Cannot decode the chunk index: " + reason);
  }
}
