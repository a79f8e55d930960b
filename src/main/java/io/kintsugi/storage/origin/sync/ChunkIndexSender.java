package io.kintsugi.storage.origin.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileSyncContract.ChunkIndexStats;
import io.kintsugi.contract.origin.OriginFileSyncContract.GetChunkIndex;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.delta.ChunkSizes;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Loads the chunk index of a file and streams it to the caller, sending keepalives while it is
/// built.
final class ChunkIndexSender {
  private static final Duration KEEPALIVE_INTERVAL = Duration.ofSeconds(5);
  private static final int WRITE_BYTES = 64 << 10;

  private final ByteStreamSink sink;
  private boolean cancelled;
  private RuntimeEnvironment.Timer keepaliveTimer = () -> false;

  private ChunkIndexSender(ByteStreamSink sink) {
    this.sink = sink;
  }

  static Future<EmptyResponse> start(FileOrigin origin, GetChunkIndex request) {
    UserFilePaths.requireValid(request.path());
    var targetChunkBytes = request.targetChunkBytes();
    var sizes = targetChunkBytes == null ? null : chunkSizes(targetChunkBytes);
    origin.requireReadable();
    UserFilePaths.requireRate(request.rateLimit().bytesPerSecond());
    var loadRequest =
        new ChunkIndexLoader.LoadRequest(
            request.path(), sizes, request.ignoreCache(), request.rateLimit());
    var sender = new ChunkIndexSender(origin.env().streams().connect(request.ticket()));
    sender.loadAndSend(origin, loadRequest);
    return Future.succeededFuture(new EmptyResponse());
  }

  /// Returns null for an unsupported chunk size.
  private static @Nullable ChunkSizes chunkSizes(int targetChunkBytes) {
    try {
      return ChunkSizes.around(targetChunkBytes);
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  private void loadAndSend(FileOrigin origin, ChunkIndexLoader.LoadRequest request) {
    sink.done()
        .onComplete(_ -> {
          cancelled = true;
          keepaliveTimer.cancel();
        });
    keepaliveTimer = origin.env().every(KEEPALIVE_INTERVAL, this::sendKeepalive);
    ChunkIndexLoader.load(origin, request, new SyncObserver(_ -> {}, () -> cancelled))
        .onSuccess(this::send)
        .onFailure(cause -> sink.abort(KintsugiException.from(cause)));
  }

  private void sendKeepalive() {
    if (!cancelled && !sink.writeQueueFull()) {
      write(Buffer.buffer(" "));
    }
  }

  private void send(ChunkIndexLoader.LoadedIndex loaded) {
    keepaliveTimer.cancel();
    var header =
        JsonCodec.encodeToString(
                new ChunkIndexStats(loaded.readBytes(), loaded.indexBytes(), loaded.sha256()))
            + "\n";
    write(Buffer.buffer(header.getBytes(UTF_8)));
    var bytes = loaded.record().encode();
    for (int offset = 0; offset < bytes.length && !cancelled; offset += WRITE_BYTES) {
      write(ZeroCopyBuffers.wrap(bytes, offset, Math.min(WRITE_BYTES, bytes.length - offset)));
    }
    sink.end();
  }

  private void write(Buffer bytes) {
    sink.write(bytes).onFailure(_ -> cancelled = true);
  }
}
