package io.kintsugi.origin;

import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.FileRefreshed;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshLine;
import io.kintsugi.contract.origin.OriginFileSyncContract.Replaced;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.parsetools.RecordParser;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Requests file syncs over the bus and records their progress.
final class Mirrors {
  private final House house;

  /// The phases of the last sync, in order.
  final List<String> phases = new CopyOnWriteArrayList<>();

  volatile @Nullable Replaced replaced;

  volatile @Nullable Instant modified;

  volatile long bytesPerSecond;

  volatile String stopAt = "";

  Mirrors(House house) {
    this.house = house;
  }

  FileRefreshed refresh(String to, String from, String path) throws Exception {
    return refresh(to, from, path, Trust.RECIPES);
  }

  FileRefreshed refresh(String to, String from, String path, Trust trust) throws Exception {
    phases.clear();
    var done = Promise.<FileRefreshed>promise();
    house.on(() -> {
      begin(to, from, path, trust).onComplete(done);
      return Future.succeededFuture();
    });
    try {
      return done.future().toCompletionStage().toCompletableFuture().get(10, TimeUnit.MINUTES);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    }
  }

  /// Must run on the fixture's context.
  Future<FileRefreshed> begin(String to, String from, String path, Trust trust) {
    var source = house.env().streams().await(StreamTransport.SHARD_WINDOW_BYTES);
    Promise<FileRefreshed> done = Promise.promise();
    RecordParser.newDelimited("\n", source)
        .exceptionHandler(done::tryFail)
        .endHandler(_ -> done.tryFail(new AssertionError("Stream ended without a result")))
        .handler(line -> take(source, line.toString(StandardCharsets.UTF_8), done));
    house
        .env()
        .bus()
        .request(
            OriginFileSyncContract.REFRESH_FILE.at(to),
            new RefreshFile(
                path, from, null, null, trust, replaced, bytesPerSecond, modified, source.ticket()))
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          done.tryFail(cause);
        });
    return done.future();
  }

  private void take(ByteStreamSource source, String text, Promise<FileRefreshed> done) {
    var line = JsonCodec.decode(text, RefreshLine.class);
    phases.add(line.phase());
    if (line.phase().equals(stopAt)) {
      var reason = KintsugiException.of(FailureCode.CANCELLED, "Cancelled by the test");
      source.cancel(reason);
      done.tryFail(reason);
    } else if (line.result() != null) {
      done.tryComplete(line.result());
    }
  }
}
