package io.kintsugi.storage.tree.maintenance;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileSyncContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.ExpectedTarget;
import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncProgress;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncResult;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.parsetools.RecordParser;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Requests that an origin synchronize a file from another replica, one file at a time per target
/// origin.
public final class FileSyncClient {
  /// Describes one file transfer.
  ///
  /// @param path the path on the target origin
  /// @param replaced the replica to overwrite, or null if the path must not exist
  /// @param quarantine whether to preserve the overwritten content
  /// @param donor the replica to copy, which must still have this fingerprint
  /// @param sha256 the content that the donor must supply
  record SyncRequest(
      Source target,
      String path,
      @Nullable FileReplica replaced,
      boolean quarantine,
      FileReplica donor,
      String sha256,
      IndexTrust trust) {
    SyncRequest withTrust(IndexTrust other) {
      return new SyncRequest(target, path, replaced, quarantine, donor, sha256, other);
    }
  }

  private final LeaseTerm env;
  private final KeyedSerialExecutor originQueue = new KeyedSerialExecutor();

  public FileSyncClient(LeaseTerm env) {
    this.env = env;
  }

  Future<SyncResult> sync(SyncRequest request, FileRateLimit rateLimit) {
    return originQueue.submit(request.target().originId(), () -> start(request, rateLimit));
  }

  private Future<SyncResult> start(SyncRequest request, FileRateLimit rateLimit) {
    var lines = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
    Promise<SyncResult> done = Promise.promise();
    RecordParser.newDelimited("\n", lines)
        .exceptionHandler(done::tryFail)
        .endHandler(_ ->
            done.tryFail(
                KintsugiException.unavailable("File synchronization ended without a result")))
        .handler(line -> onProgressLine(line.toString(UTF_8), done));
    var replaced = request.replaced();
    env.bus()
        .request(
            OriginFileSyncContract.SYNC_FILE.at(request.target().originId()),
            new SyncFile(
                request.path(),
                request.donor().originId(),
                request.donor().path(),
                request.donor().fingerprint(),
                request.sha256(),
                request.trust(),
                new ExpectedTarget(
                    replaced == null ? null : replaced.fingerprint(),
                    request.target().path(),
                    request.quarantine(),
                    replaced != null && replaced.isCorrupt()),
                rateLimit,
                modifiedTime(request),
                env.epoch(),
                lines.ticket()))
        .onFailure(cause -> abort(lines, done, KintsugiException.from(cause)));
    return done.future();
  }

  static @Nullable Instant modifiedTime(SyncRequest request) {
    var replaced = request.replaced();
    return replaced == null
        ? request.donor().fingerprint().modified()
        : replaced.replacementModifiedTime(request.donor());
  }

  private static void abort(
      ByteStreamSource lines, Promise<SyncResult> done, KintsugiException failure) {
    lines.cancel(failure);
    done.tryFail(failure);
  }

  private static void onProgressLine(String text, Promise<SyncResult> done) {
    var result = JsonCodec.decode(text, SyncProgress.class).result();
    if (result != null) {
      done.tryComplete(result);
    }
  }
}
