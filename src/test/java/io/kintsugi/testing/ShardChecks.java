package io.kintsugi.testing;

import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.ShardCheckResult;
import io.kintsugi.core.format.ShardCheckStatus;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardChecker.Depth;
import io.kintsugi.core.format.ShardChecker.ExpectedShard;
import io.kintsugi.core.format.ShardDefect.Reason;
import io.kintsugi.core.format.ShardFooter;
import java.util.Set;

/// Checks shard files that are in memory.
public final class ShardChecks {
  private static final Set<Reason> METADATA_DEFECTS =
      Set.of(
          Reason.TRUNCATED,
          Reason.WRONG_SIZE,
          Reason.HEADER_MAGIC,
          Reason.HEADER_CHECKSUM,
          Reason.HEADER_FIELDS,
          Reason.HEADER_PADDING,
          Reason.FOOTER_CHECKSUM,
          Reason.FOOTER_MAC,
          Reason.FOOTER_MALFORMED,
          Reason.FOOTER_MISMATCH);

  private ShardChecks() {}

  public static ShardCheckResult check(
      Depth depth, ExpectedShard expected, KeyRing keys, byte[] file) {
    var checker = new ShardChecker(depth, expected, keys, file.length);
    for (var range = checker.nextRange(); range != null; range = checker.nextRange()) {
      int offset = (int) Math.min(range.offset(), file.length);
      checker.accept(file, offset, Math.min(range.length(), file.length - offset));
    }
    return checker.result();
  }

  /// Derives the expected header from an intact footer of the same write, if there is one.
  public static ExpectedShard withHeaderFromFooter(
      ExpectedShard shard, byte[] footer, KeyRing keys) {
    if (ShardFooter.decode(footer, keys) instanceof ShardFooter.Decoded.Ok(var manifest)
        && manifest.draft().writeId().equals(shard.writeId())
        && shard.index() < manifest.draft().geometry().n()) {
      return ExpectedShard.of(manifest.draft().header(shard.index()));
    }
    return shard;
  }

  /// Returns whether only the header or footer is damaged.
  public static boolean isMetadataOnlyDamage(ShardCheckResult result) {
    return result.status() == ShardCheckStatus.CORRUPT
        && result.blocksIntact()
        && result.defects().stream().allMatch(defect -> METADATA_DEFECTS.contains(defect.reason()));
  }
}
