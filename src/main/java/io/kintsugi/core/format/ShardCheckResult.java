package io.kintsugi.core.format;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// The result of checking one shard.
///
/// @param defects the first defects, in file order; `defectCount` is the total
/// @param header the header that was read, if intact
/// @param manifest the manifest that was read, if the footer is intact and authentic
/// @param footerSha256 digest of the footer as read, for comparison with the catalog
/// @param shardSha256 digest of header and blocks, if a deep check read all of them
/// @param blocksIntact true if every block was read and verified, regardless of header and footer;
///   false after a normal check of a non-empty shard
/// @param footerMissing true if the file ends before the footer starts
public record ShardCheckResult(
    ShardCheckStatus status,
    ShardChecker.Depth depth,
    List<ShardDefect> defects,
    long defectCount,
    @Nullable ShardHeader header,
    @Nullable SegmentManifest manifest,
    @Nullable String footerSha256,
    @Nullable String shardSha256,
    boolean blocksIntact,
    boolean footerMissing) {
  public ShardCheckResult {
    defects = List.copyOf(defects);
  }

  /// Adds the digest of a footer that the caller located without the header.
  public ShardCheckResult withFooterSha256(String sha256) {
    return new ShardCheckResult(
        status,
        depth,
        defects,
        defectCount,
        header,
        manifest,
        sha256,
        shardSha256,
        blocksIntact,
        footerMissing);
  }

  /// Describes the first defect, or returns null if there is none.
  public @Nullable String detail() {
    if (defects.isEmpty()) {
      return null;
    }
    var first = defects.getFirst();
    String location = first.block() == ShardDefect.NO_BLOCK ? "" : " (block " + first.block() + ")";
    String more = defectCount == 1 ? "" : ", " + (defectCount - 1) + " more";
    return first.reason().description() + " at " + first.offset() + location + more;
  }
}
