package io.kintsugi.origin.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileSyncContract.CutFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.FileCut;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.delta.ChunkSizes;
import io.kintsugi.origin.file.UserFilePaths;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Loads the chunk index of a file and streams it to the caller, sending keepalives while it is
/// built.
final class ChunkIndexSender {
  private static final Duration SIGN_OF_LIFE = Duration.ofSeconds(5);
  private static final int PIECE_BYTES = 64 << 10;

  private final ByteStreamSink sink;
  private boolean gone;
  private RuntimeEnvironment.Timer life = () -> false;

  private ChunkIndexSender(ByteStreamSink sink) {
    this.sink = sink;
  }

  static Future<EmptyResponse> start(FileOrigin place, CutFile request) {
    UserFilePaths.require(request.path());
    var normal = request.normalBytes();
    var sizes = normal == null ? null : sizes(normal);
    place.requireReadable();
    UserFilePaths.requireRate(request.bytesPerSecond());
    var wish =
        new ChunkIndexLoader.Wish(
            request.path(), sizes, request.reread(), request.bytesPerSecond());
    var telling = new ChunkIndexSender(place.env().streams().connect(request.into()));
    telling.begin(place, wish);
    return Future.succeededFuture(new EmptyResponse());
  }

  /// Returns null for an unsupported chunk size.
  private static @Nullable ChunkSizes sizes(int normalBytes) {
    try {
      return ChunkSizes.around(normalBytes);
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  private void begin(FileOrigin place, ChunkIndexLoader.Wish request) {
    sink.done()
        .onComplete(_ -> {
          gone = true;
          life.cancel();
        });
    life = place.env().every(SIGN_OF_LIFE, this::sign);
    ChunkIndexLoader.of(place, request, new ChunkIndexLoader.Ear(_ -> {}, () -> gone))
        .onSuccess(this::tell)
        .onFailure(cause -> sink.abort(KintsugiException.from(cause)));
  }

  private void sign() {
    if (!gone && !sink.writeQueueFull()) {
      write(Buffer.buffer(" "));
    }
  }

  private void tell(ChunkIndexLoader.Cut cut) {
    life.cancel();
    var head = JsonCodec.text(new FileCut(cut.readBytes(), cut.recipeBytes())) + "\n";
    write(Buffer.buffer(head.getBytes(UTF_8)));
    var bytes = cut.record().encode();
    for (int at = 0; at < bytes.length && !gone; at += PIECE_BYTES) {
      write(ZeroCopyBuffers.of(bytes, at, Math.min(PIECE_BYTES, bytes.length - at)));
    }
    sink.end();
  }

  private void write(Buffer bytes) {
    sink.write(bytes).onFailure(_ -> gone = true);
  }
}
