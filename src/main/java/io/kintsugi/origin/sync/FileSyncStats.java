package io.kintsugi.origin.sync;

import io.kintsugi.contract.origin.OriginFileSyncContract.FileRefreshed;
import io.kintsugi.contract.origin.OriginFileSyncContract.Outcome;
import io.kintsugi.delta.ChunkIndexRecord;
import io.kintsugi.delta.FileFingerprint;
import io.kintsugi.origin.file.UserFilePaths;
import org.jspecify.annotations.Nullable;

/// Accumulates the I/O statistics of one file sync, including failed attempts.
final class FileSyncStats {
  long sourceReadBytes;
  long targetReadBytes;
  long sentBytes;
  long copiedBytes;
  long checkedBytes;
  long recipeBytes;
  boolean checkedWhole;
  boolean sourceKnown;
  boolean targetKnown;
  @Nullable String keptAs;
  @Nullable FileFingerprint made;

  FileRefreshed result(
      Outcome outcome, @Nullable String reason, ChunkIndexRecord wanted, int pieces) {
    return new FileRefreshed(
        outcome,
        reason,
        wanted.recipe().sizeBytes(),
        pieces,
        sourceReadBytes,
        targetReadBytes,
        sentBytes,
        copiedBytes,
        checkedBytes,
        checkedWhole,
        recipeBytes,
        sourceKnown,
        targetKnown,
        keptAs,
        made == null ? null : UserFilePaths.told(made));
  }
}
