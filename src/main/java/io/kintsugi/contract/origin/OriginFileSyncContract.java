package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Bus API for delta synchronization of a user file between two file origins.
///
/// Calls are addressed with `at(originId)`. Paths are relative to the origin's root and must not be
/// reserved names. The target fetches missing ranges with [OriginFileReadContract#READ_FILE].
public final class OriginFileSyncContract {
  /// Makes the addressed origin's copy of a file equal to the source. Idempotent.
  ///
  /// Responds when the sync starts. The ticket's stream carries a JSON [SyncProgress] line every
  /// few seconds; the last has the result. Cancelling the stream aborts the sync. A sync that stops
  /// before publishing leaves the old copy intact, plus any requested quarantine copy.
  ///
  /// Fails with CONFLICT if the path is already being synced, and QUEUE_FULL if the origin is at
  /// its concurrency limit.
  public static final RpcMethod<SyncFile, EmptyResponse> SYNC_FILE =
      new RpcMethod<>("origin.call.sync-file.v1", SyncFile.class, EmptyResponse.class);

  /// Returns the chunk index of a file. Responds when the work starts. The ticket's stream carries
  /// keepalive spaces, one JSON [ChunkIndexStats] line and then the encoded index.
  public static final RpcMethod<GetChunkIndex, EmptyResponse> GET_CHUNK_INDEX =
      new RpcMethod<>("origin.call.get-chunk-index.v1", GetChunkIndex.class, EmptyResponse.class);

  /// Which cached chunk indexes may be used.
  public enum IndexTrust {
    /// Uses both indexes while their fingerprints match the files.
    BOTH,
    /// Reads the entire target, which detects corruption that left its fingerprint unchanged.
    SOURCE_ONLY,
    /// Reads both files entirely.
    NONE
  }

  /// Requests a sync of one file.
  ///
  /// @param sourcePath null if equal to `path`
  /// @param sourceFingerprint the required source version, or null for the current one
  /// @param sourceSha256 the required content, or null for any. The source is then indexed again,
  ///   and other content fails with CORRUPT (`what=source`) before anything is written.
  /// @param expectedTarget the precondition on the target, or null to replace any version
  /// @param rateLimit applied to each read and write separately
  /// @param epoch of the tree writer lease, checked before the new copy is published
  /// @param modified the modification time to set if the backend supports it; null for the time of
  ///   writing
  public record SyncFile(
      String path,
      String sourceOriginId,
      @Nullable String sourcePath,
      @Nullable Fingerprint sourceFingerprint,
      @Nullable String sourceSha256,
      IndexTrust trust,
      @Nullable ExpectedTarget expectedTarget,
      FileRateLimit rateLimit,
      @Nullable Instant modified,
      long epoch,
      StreamTicket ticket) {}

  /// A precondition on the target. On a mismatch the sync changes nothing and fails with CONFLICT
  /// (`what=file-changed`).
  ///
  /// @param fingerprint null if the target must not exist
  /// @param requiredDirectory an ancestor that must exist, empty for the root; directories below it
  ///   are created
  /// @param quarantine whether to copy the old content to quarantine before replacing it
  /// @param corrupt whether the sync restores the target's own content, so that it keeps all its
  ///   attributes
  public record ExpectedTarget(
      @Nullable Fingerprint fingerprint,
      String requiredDirectory,
      boolean quarantine,
      boolean corrupt) {}

  /// A progress report.
  ///
  /// @param doneBytes the bytes processed in the current phase
  /// @param result set only in the last report
  public record SyncProgress(
      String phase, long doneBytes, long totalBytes, @Nullable SyncResult result) {}

  /// How the target was updated.
  public enum SyncOutcome {
    /// The files were already equal.
    SAME,
    /// Only the changed chunks were transferred.
    PIECED,
    /// The entire file was transferred.
    WHOLE
  }

  /// The outcome and I/O statistics of a sync.
  ///
  /// @param reason why the entire file was transferred, or null
  /// @param pieces the number of ranges that the new copy was assembled from
  /// @param sourceReadBytes read from the source, for indexing and transfer
  /// @param targetReadBytes read from the target to index it
  /// @param sentBytes written to the target origin
  /// @param copiedBytes copied server-side by the target origin
  /// @param verifiedBytes read back and verified
  /// @param fullyVerified false if only a sample was read back
  /// @param indexBytes chunk index data read and written on both origins
  /// @param quarantinePath where the old content was saved, or null
  /// @param fingerprint of the new copy; null if it is uncertain or nothing was written
  public record SyncResult(
      SyncOutcome outcome,
      @Nullable String reason,
      long sizeBytes,
      int pieces,
      long sourceReadBytes,
      long targetReadBytes,
      long sentBytes,
      long copiedBytes,
      long verifiedBytes,
      boolean fullyVerified,
      long indexBytes,
      boolean sourceIndexCached,
      boolean targetIndexCached,
      @Nullable String quarantinePath,
      @Nullable Fingerprint fingerprint) {
    /// Returns the total traffic to and from both origins.
    public long transferredBytes() {
      return sourceReadBytes + targetReadBytes + sentBytes + verifiedBytes + indexBytes;
    }
  }

  /// Requests the chunk index of a file.
  ///
  /// @param targetChunkBytes the preferred chunk size, used if it suits the file; null to choose
  ///   automatically
  public record GetChunkIndex(
      String path,
      @Nullable Integer targetChunkBytes,
      boolean ignoreCache,
      FileRateLimit rateLimit,
      StreamTicket ticket) {}

  /// The I/O needed to obtain a chunk index.
  ///
  /// @param readBytes file data read; 0 if the index was cached
  /// @param indexBytes index data read and written
  /// @param sha256 of the data that the index was built from; null if the index was cached
  public record ChunkIndexStats(long readBytes, long indexBytes, @Nullable String sha256) {}

  private OriginFileSyncContract() {}
}
