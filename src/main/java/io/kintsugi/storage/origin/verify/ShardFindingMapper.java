package io.kintsugi.storage.origin.verify;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardCheckResult;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardDefect;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.driver.DriverError;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Converts the results of shard checks to the findings of the bus API.
@Pure
public final class ShardFindingMapper {
  /// The header area plus the smallest possible footer.
  static final long MIN_SHARD_BYTES =
      StripeLayout.FILE_HEADER_BYTES + ShardFooter.TRAILER_BYTES + 1L;

  private static final int MAX_REPORTED_DEFECTS = 4;

  private ShardFindingMapper() {}

  /// Classifies a standalone shard by its size.
  static ShardFinding fromSize(String name, long sizeBytes) {
    boolean plausible = sizeBytes >= MIN_SHARD_BYTES;
    return new ShardFinding(
        name,
        sizeBytes,
        plausible ? ShardStatus.HEALTHY : ShardStatus.CORRUPT,
        plausible ? null : "smaller than the minimum shard size",
        false,
        !plausible,
        null,
        0);
  }

  /// Classifies a packed shard by the size of its pack.
  static ShardFinding fromSize(String name, PackLocation packLocation, long packBytes) {
    long present = Math.clamp(packBytes - packLocation.offset(), 0, packLocation.sizeBytes());
    long sizeBytes = PackRecord.fileBytes(present);
    var reason =
        present < packLocation.sizeBytes()
            ? "the pack is truncated"
            : sizeBytes < MIN_SHARD_BYTES ? "smaller than the minimum shard size" : null;
    return new ShardFinding(
        name,
        sizeBytes,
        reason == null ? ShardStatus.HEALTHY : ShardStatus.CORRUPT,
        reason == null ? null : reason + locationSuffix(packLocation),
        false,
        sizeBytes < MIN_SHARD_BYTES,
        null,
        0);
  }

  private static String locationSuffix(PackLocation packLocation) {
    return ", at " + packLocation.offset() + " of " + packLocation.pack();
  }

  /// Converts the result of reading a shard.
  ///
  /// @param packLocation null for a standalone file
  /// @param layout the header used to locate the blocks, or null if none could be determined
  public static ShardFinding fromCheckResult(
      String name,
      @Nullable PackLocation packLocation,
      long sizeBytes,
      ShardCheckResult report,
      @Nullable ShardHeader layout,
      long readBytes) {
    var status = ShardStatus.valueOf(report.status().name());
    boolean blocksIntact =
        status == ShardStatus.CORRUPT
            && report.depth().readsBlocks()
            && layout != null
            && report.defectCount() == report.defects().size()
            && report.defects().stream().allMatch(defect -> leavesBlocksIntact(defect, layout));
    return new ShardFinding(
        name,
        sizeBytes,
        status,
        packLocation == null || report.defects().isEmpty()
            ? describeDefects(report)
            : report.detail() + locationSuffix(packLocation),
        blocksIntact,
        layout == null ? sizeBytes < MIN_SHARD_BYTES : sizeBytes <= layout.layout().footerOffset(),
        report.manifest() == null && status != ShardStatus.UNKNOWN ? null : report.footerSha256(),
        report.shardSha256(),
        readBytes);
  }

  private static boolean leavesBlocksIntact(ShardDefect defect, ShardHeader layout) {
    return switch (defect.reason()) {
      case HEADER_MAGIC, HEADER_CHECKSUM, HEADER_FIELDS, HEADER_PADDING, HEADER_MISMATCH -> true;
      case FOOTER_CHECKSUM, FOOTER_MAC, FOOTER_MALFORMED, FOOTER_MISMATCH -> true;
      case TRUNCATED, WRONG_SIZE -> defect.offset() >= layout.layout().footerOffset();
      case BLOCK_MAGIC, BLOCK_CHECKSUM, BLOCK_MISPLACED, BLOCK_FIELDS, BLOCK_TAG, DIGEST_MISMATCH ->
          false;
      case HEADER_FORMAT_UNKNOWN, FOOTER_FORMAT_UNKNOWN, FOOTER_KEY_UNKNOWN -> false;
      case OTHER_WRITE, OTHER_INDEX -> false;
    };
  }

  private static @Nullable String describeDefects(ShardCheckResult report) {
    if (report.defects().isEmpty()) {
      return null;
    }
    var summary =
        report.defects().stream()
            .limit(MAX_REPORTED_DEFECTS)
            .map(defect -> defect.reason() + "@" + defect.offset())
            .collect(Collectors.joining(" "));
    return report.defectCount() > MAX_REPORTED_DEFECTS
        ? summary + " of " + report.defectCount()
        : summary;
  }

  /// Reports MISSING only if the marker verified afterwards, and otherwise UNREACHABLE.
  static ShardFinding notFound(String name, String reason, boolean markerVerifiedAfterwards) {
    return markerVerifiedAfterwards
        ? withoutData(name, ShardStatus.MISSING, reason)
        : withoutData(
            name, ShardStatus.UNREACHABLE, reason + ", and the origin's marker did not verify");
  }

  /// Reports a read failure, which is not evidence of damage.
  static ShardFinding unreachable(String name, String reason) {
    return withoutData(name, ShardStatus.UNREACHABLE, reason);
  }

  static ShardFinding unreachable(String name, DriverError defect) {
    return unreachable(name, defect.describe());
  }

  private static ShardFinding withoutData(String name, ShardStatus status, String reason) {
    return ShardFinding.unread(name, status, reason);
  }

  /// Reports a self-consistent shard whose footer differs from the one in the catalog.
  public static ShardFinding footerMismatch(
      ShardFinding intact, PackLocation packLocation, VerifyDepth depth) {
    return new ShardFinding(
        intact.name(),
        intact.sizeBytes(),
        ShardStatus.CORRUPT,
        "the footer differs from the committed one" + locationSuffix(packLocation),
        checkerDepth(depth).readsBlocks(),
        false,
        intact.footerSha256(),
        intact.shardSha256(),
        intact.readBytes());
  }

  public static ShardChecker.Depth checkerDepth(VerifyDepth depth) {
    return switch (depth) {
      case QUICK, NORMAL -> ShardChecker.Depth.NORMAL;
      case DEEP -> ShardChecker.Depth.DEEP;
    };
  }
}
