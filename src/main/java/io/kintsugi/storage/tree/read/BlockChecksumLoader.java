package io.kintsugi.storage.tree.read;

import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.maintenance.ReplicaVerifier;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Provides the block checksums against which a read is verified.
///
/// A file can have a hash but no checksums, for example if its hash was supplied instead of
/// computed. It is then hashed again before it is served.
public final class BlockChecksumLoader {
  private static final Duration MAX_HASH_WAIT = Duration.ofSeconds(20);

  /// The page of a download whose checksums do not fit into the budget: 4 KiB for 32 MiB or more.
  private static final int PAGE_BLOCKS = 128;

  private static final int HEAP_BYTES_PER_BLOCK = 2 * BlockChecksums.CHECKSUM_BYTES;

  private final RuntimeEnvironment env;
  private final ReplicaVerifier verifier;
  private final Map<FileReplica, Future<FileRecord>> hashing = new HashMap<>();

  private long freeBytes;

  /// @param budgetBytes the memory for downloads that keep all their checksums, and so need no
  ///   catalog once they have started
  public BlockChecksumLoader(RuntimeEnvironment env, ReplicaVerifier verifier, long budgetBytes) {
    freeBytes = budgetBytes;
    this.env = env;
    this.verifier = verifier;
  }

  /// Returns the checksums that cover the slice, or nothing if the content is unknown.
  ///
  /// @param claimedSha256 the content whose ETag the replica would be served with, or null. It
  ///   applies to a replica that has not been hashed, as far as its checksums are known.
  /// @param ended completes when the checksums are no longer needed
  Future<Optional<BlockChecksumPager>> load(
      FileReplica replica, @Nullable String claimedSha256, ByteRange.Slice slice, Future<?> ended) {
    boolean hashed = replica.expectedSha256() != null;
    var sha256 = hashed ? replica.expectedSha256() : claimedSha256;
    if (sha256 == null || slice.lengthBytes() == 0) {
      return Future.succeededFuture(Optional.empty());
    }
    int blockBytes = BlockChecksums.blockBytes(replica.fingerprint().sizeBytes());
    int first = (int) (slice.offset() / blockBytes);
    int end = (int) Math.ceilDiv(slice.offset() + slice.lengthBytes(), blockBytes);
    var pager =
        new BlockChecksumPager(env, sha256, blockBytes, end, reservePage(end - first, ended));
    return pager
        .loadPage(first)
        .map(Optional.of(pager))
        .recover(cause -> {
          if (!KintsugiException.from(cause).is(FailureCode.NOT_FOUND)) {
            return Future.failedFuture(cause);
          }
          return hashed
              ? rehash(replica).compose(_ -> pager.loadPage(first)).map(Optional.of(pager))
              : Future.succeededFuture(Optional.empty());
        });
  }

  /// Returns how many checksums the download may keep.
  private int reservePage(int blocks, Future<?> ended) {
    long extraBytes = (long) (blocks - PAGE_BLOCKS) * HEAP_BYTES_PER_BLOCK;
    if (extraBytes <= 0 || extraBytes > freeBytes) {
      return PAGE_BLOCKS;
    }
    freeBytes -= extraBytes;
    ended.onComplete(_ -> freeBytes += extraBytes);
    return blocks;
  }

  /// Concurrent reads share one pass over the file, which continues if they stop waiting.
  private Future<Void> rehash(FileReplica replica) {
    Promise<Void> done = Promise.promise();
    var timer =
        env.after(
            MAX_HASH_WAIT,
            () ->
                done.tryFail(
                    KintsugiException.unavailable(
                        "The file is still being verified; retry later")));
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
