package io.kintsugi.storage.origin.sync;

import io.kintsugi.contract.origin.OriginFileSyncContract.SyncOutcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncResult;
import io.kintsugi.core.delta.ChunkIndexRecord;
import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import org.jspecify.annotations.Nullable;

/// Accumulates the I/O statistics of one file sync, including failed attempts.
final class FileSyncStats {
  long sourceReadBytes;
  long targetReadBytes;
  long sentBytes;
  long copiedBytes;
  long verifiedBytes;
  long indexBytes;
  boolean fullyVerified;
  boolean sourceIndexCached;
  boolean targetIndexCached;
  @Nullable String quarantinePath;
  @Nullable FileFingerprint newFingerprint;

  SyncResult toResult(
      SyncOutcome outcome, @Nullable String reason, ChunkIndexRecord source, int pieces) {
    return new SyncResult(
        outcome,
        reason,
        source.index().sizeBytes(),
        pieces,
        sourceReadBytes,
        targetReadBytes,
        sentBytes,
        copiedBytes,
        verifiedBytes,
        fullyVerified,
        indexBytes,
        sourceIndexCached,
        targetIndexCached,
        quarantinePath,
        newFingerprint == null ? null : UserFilePaths.toContract(newFingerprint));
  }
}
