package io.kintsugi.federation.read;

import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogTreeContract.GetBlockChecksums;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.maintenance.ReplicaVerifier;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Provides the block checksums against which a read is verified.
///
/// A file can have a hash but no checksums, for example if an earlier release hashed it. It is then
/// hashed again before it is served.
public final class BlockChecksumLoader {
  private static final Duration MAX_HASH_WAIT = Duration.ofSeconds(20);

  private final RuntimeEnvironment env;
  private final ReplicaVerifier verifier;
  private final Map<FileReplica, Future<FileRecord>> hashing = new HashMap<>();

  public BlockChecksumLoader(RuntimeEnvironment env, ReplicaVerifier verifier) {
    this.env = env;
    this.verifier = verifier;
  }

  /// Returns the checksums that cover the slice, or nothing if the content is unknown.
  ///
  /// @param claimedSha256 the content whose ETag the replica would be served with, or null. It
  ///   applies to a replica that has not been hashed, as far as its checksums are known.
  Future<Optional<BlockChecksums>> load(
      FileReplica replica, @Nullable String claimedSha256, ByteRange.Slice slice) {
    boolean hashed = replica.expectedSha256() != null;
    var sha256 = hashed ? replica.expectedSha256() : claimedSha256;
    if (sha256 == null || slice.lengthBytes() == 0) {
      return Future.succeededFuture(Optional.empty());
    }
    int blockBytes = BlockChecksums.blockBytes(replica.fingerprint().sizeBytes());
    int first = (int) (slice.offset() / blockBytes);
    int end = (int) Math.ceilDiv(slice.offset() + slice.lengthBytes(), blockBytes);
    var request = new GetBlockChecksums(sha256, first, end - first);
    return fetch(request)
        .map(Optional::of)
        .recover(cause -> {
          if (!KintsugiException.from(cause).is(FailureCode.NOT_FOUND)) {
            return Future.failedFuture(cause);
          }
          return hashed
              ? rehash(replica).compose(_ -> fetch(request)).map(Optional::of)
              : Future.succeededFuture(Optional.empty());
        });
  }

  private Future<BlockChecksums> fetch(GetBlockChecksums request) {
    return env.bus().request(CatalogTreeContract.GET_BLOCK_CHECKSUMS, request);
  }

  /// Concurrent reads share one pass over the file, which continues if they stop waiting.
  private Future<Void> rehash(FileReplica replica) {
    Promise<Void> done = Promise.promise();
    var timer =
        env.after(
            MAX_HASH_WAIT,
            () ->
                done.tryFail(
                    KintsugiException.of(
                        FailureCode.UNAVAILABLE, "The file is still being verified; retry later")));
    hashing
        .computeIfAbsent(replica, _ -> verifier.verifyNow(replica, FileRateLimit.NONE))
        .onComplete(result -> {
          hashing.remove(replica);
          timer.cancel();
          if (result.failed()) {
            done.tryFail(result.cause());
          } else if (result.result().corruptSha256() != null) {
            done.tryFail(
                KintsugiException.of(FailureCode.CORRUPT, "The file does not match its hash"));
          } else {
            done.tryComplete();
          }
        });
    return done.future();
  }
}
