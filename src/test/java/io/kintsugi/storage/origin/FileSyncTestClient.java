package io.kintsugi.storage.origin;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.ExpectedTarget;
import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncProgress;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncResult;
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
final class FileSyncTestClient {
  private final OriginFixture fixture;

  /// The phases of the last sync, in order.
  final List<String> phases = new CopyOnWriteArrayList<>();

  volatile @Nullable ExpectedTarget expectedTarget;

  volatile @Nullable Instant modified;

  volatile @Nullable String sourceSha256;

  volatile long bytesPerSecond;

  volatile String cancelAtPhase = "";

  FileSyncTestClient(OriginFixture fixture) {
    this.fixture = fixture;
  }

  SyncResult sync(String targetId, String sourceId, String path) throws Exception {
    return sync(targetId, sourceId, path, IndexTrust.BOTH);
  }

  SyncResult sync(String targetId, String sourceId, String path, IndexTrust trust)
      throws Exception {
    phases.clear();
    var done = Promise.<SyncResult>promise();
    fixture.onContext(() -> {
      startSync(targetId, sourceId, path, trust).onComplete(done);
      return Future.succeededFuture();
    });
    try {
      return done.future().toCompletionStage().toCompletableFuture().get(10, TimeUnit.MINUTES);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    }
  }

  /// Must run on the fixture's context.
  Future<SyncResult> startSync(String targetId, String sourceId, String path, IndexTrust trust) {
    var source = fixture.env().streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
    Promise<SyncResult> done = Promise.promise();
    RecordParser.newDelimited("\n", source)
        .exceptionHandler(done::tryFail)
        .endHandler(_ -> done.tryFail(new AssertionError("Stream ended without a result")))
        .handler(line -> onProgress(source, line.toString(StandardCharsets.UTF_8), done));
    fixture
        .env()
        .bus()
        .request(
            OriginFileSyncContract.SYNC_FILE.at(targetId),
            new SyncFile(
                path,
                sourceId,
                null,
                null,
                sourceSha256,
                trust,
                expectedTarget,
                FileRateLimit.fixed(bytesPerSecond),
                modified,
                1,
                source.ticket()))
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          done.tryFail(cause);
        });
    return done.future();
  }

  private void onProgress(ByteStreamSource source, String text, Promise<SyncResult> done) {
    var line = JsonCodec.decode(text, SyncProgress.class);
    phases.add(line.phase());
    if (line.phase().equals(cancelAtPhase)) {
      var reason = KintsugiException.of(FailureCode.CANCELLED, "Cancelled by the test");
      source.cancel(reason);
      done.tryFail(reason);
    } else if (line.result() != null) {
      done.tryComplete(line.result());
    }
  }
}
