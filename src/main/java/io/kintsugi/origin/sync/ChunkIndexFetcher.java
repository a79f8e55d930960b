package io.kintsugi.origin.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.CutFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.FileCut;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.delta.ChunkIndexRecord;
import io.kintsugi.delta.ChunkIndexRecord.Decoded;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import org.jspecify.annotations.Nullable;

/// Requests the chunk index of a file from another origin and decodes the response stream.
final class ChunkIndexFetcher {
  private static final int BYTES_MAX = 64 << 20;

  record Told(ChunkIndexRecord record, FileCut told) {}

  private final String from;
  private final ByteStreamSource source;
  private final Buffer bytes = Buffer.buffer();
  private final Promise<Told> promise = Promise.promise();

  private ChunkIndexFetcher(String from, ByteStreamSource source) {
    this.from = from;
    this.source = source;
  }

  static ChunkIndexFetcher at(
      RuntimeEnvironment env,
      String from,
      String path,
      @Nullable Integer normalBytes,
      boolean reread,
      long bytesPerSecond) {
    var asking =
        new ChunkIndexFetcher(from, env.streams().await(StreamTransport.SHARD_WINDOW_BYTES));
    asking.take();
    env.bus()
        .request(
            OriginFileSyncContract.CUT_FILE.at(from),
            new CutFile(path, normalBytes, reread, bytesPerSecond, asking.source.ticket()))
        .onFailure(cause -> asking.fail(away(from, cause)));
    return asking;
  }

  /// Maps TIMEOUT to UNAVAILABLE, so that a slow source does not count against the target's health.
  static KintsugiException away(String from, Throwable cause) {
    var failure = KintsugiException.from(cause);
    return failure.is(FailureCode.TIMEOUT)
        ? KintsugiException.of(FailureCode.UNAVAILABLE, "Source origin " + from + " failed: " + failure.text())
        : failure;
  }

  Future<Told> told() {
    return promise.future();
  }

  void cancel(KintsugiException reason) {
    fail(reason);
  }

  private void take() {
    source.exceptionHandler(cause -> promise.tryFail(away(from, cause)));
    source.endHandler(_ -> end());
    source.handler(piece -> {
      bytes.appendBuffer(piece);
      if (bytes.length() > BYTES_MAX) {
        fail(unreadable("it exceeds 64 MiB"));
      }
    });
  }

  private void fail(KintsugiException failure) {
    source.cancel(failure);
    promise.tryFail(failure);
  }

  private void end() {
    int line = 0;
    while (line < bytes.length() && bytes.getByte(line) != '\n') {
      line++;
    }
    if (line == bytes.length()) {
      promise.tryFail(unreadable("the header line is missing"));
      return;
    }
    var head = JsonCodec.decode(bytes.getString(0, line, UTF_8.name()), FileCut.class);
    switch (ChunkIndexRecord.decode(bytes.getBytes(line + 1, bytes.length()))) {
      case Decoded.Sound(var record) -> promise.tryComplete(new Told(record, head));
      case Decoded.Unreadable(var why) -> promise.tryFail(unreadable(why));
    }
  }

  private static KintsugiException unreadable(String why) {
    return KintsugiException.of(FailureCode.INTERNAL_ERROR, "Cannot decode the chunk index: " + why);
  }
}
