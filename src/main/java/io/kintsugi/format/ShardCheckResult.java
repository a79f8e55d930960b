package io.kintsugi.format;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// The result of checking one shard.
///
/// @param defects the first defects, in file order; `defectCount` is the total
/// @param header the header that was read, if intact
/// @param manifest the manifest that was read, if the footer is intact and authentic
/// @param footerSha256 digest of the footer as read, for comparison with the catalog
/// @param shardSha256 digest of header and blocks, if a forensic check reached the end
/// @param blocksIntact true if every block was read and verified, regardless of header and footer;
///     false after a normal check of a non-empty shard
/// @param footerMissing true if the file ends before the footer starts
public record ShardCheckResult(
    ShardCheckStatus verdict,
    ShardChecker.Depth depth,
    List<ShardDefect> faults,
    long faultCount,
    @Nullable ShardHeader header,
    @Nullable SegmentManifest manifest,
    @Nullable String footerSha256,
    @Nullable String shardSha256,
    boolean blocksSound,
    boolean footerMissing) {
  public ShardCheckResult {
    faults = List.copyOf(faults);
  }

  /// Returns whether only the header or footer is damaged, so no block needs reconstruction.
  public boolean manifestOnly() {
    return verdict == ShardCheckStatus.CORRUPT
        && blocksSound
        && faults.stream().allMatch(fault -> fault.reason().isOfManifest());
  }

  /// Describes the first defect, or returns null if there is none.
  public @Nullable String detail() {
    if (faults.isEmpty()) {
      return null;
    }
    var first = faults.getFirst();
    String where = first.block() == ShardDefect.NO_BLOCK ? "" : " (block " + first.block() + ")";
    String more = faultCount == 1 ? "" : ", " + (faultCount - 1) + " more";
    return first.reason().inWords() + " at " + first.offset() + where + more;
  }

  /// Returns whether a deeper check might classify this as an intact shard of another write.
  public boolean mayBeStale() {
    return verdict == ShardCheckStatus.CORRUPT
        && !depth.readsBlocks()
        && faults.stream().anyMatch(fault -> fault.reason() == ShardDefect.Reason.OTHER_WRITE)
        && faults.stream().allMatch(fault -> fault.reason().kind() == ShardDefect.Kind.IDENTITY);
  }
}
