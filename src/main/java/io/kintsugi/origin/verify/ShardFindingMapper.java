package io.kintsugi.origin.verify;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.core.Pure;
import io.kintsugi.driver.DriverError;
import io.kintsugi.format.PackRecord;
import io.kintsugi.format.ShardCheckResult;
import io.kintsugi.format.ShardChecker;
import io.kintsugi.format.ShardDefect;
import io.kintsugi.format.ShardFooter;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.format.StripeLayout;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Converts the results of shard checks to the findings of the bus API.
@Pure
public final class ShardFindingMapper {
  /// The header area plus the smallest possible footer.
  static final long LEAST_BYTES = StripeLayout.FILE_HEADER_BYTES + ShardFooter.TRAILER_BYTES + 1L;

  private static final int FAULTS_TOLD = 4;

  private ShardFindingMapper() {}

  /// Classifies a standalone shard by its size.
  static ShardFinding ofSize(String name, long sizeBytes) {
    boolean possible = sizeBytes >= LEAST_BYTES;
    return new ShardFinding(
        name,
        sizeBytes,
        possible ? ShardStatus.HEALTHY : ShardStatus.CORRUPT,
        possible ? null : "smaller than the minimum shard size",
        false,
        !possible,
        null,
        0);
  }

  /// Classifies a packed shard by the size of its pack.
  static ShardFinding ofSize(String name, PackLocation packed, long packBytes) {
    long present = Math.clamp(packBytes - packed.offset(), 0, packed.sizeBytes());
    long sizeBytes = PackRecord.fileBytes(present);
    var why =
        present < packed.sizeBytes()
            ? "the pack is truncated"
            : sizeBytes < LEAST_BYTES ? "smaller than the minimum shard size" : null;
    return new ShardFinding(
        name,
        sizeBytes,
        why == null ? ShardStatus.HEALTHY : ShardStatus.CORRUPT,
        why == null ? null : why + place(packed),
        false,
        sizeBytes < LEAST_BYTES,
        null,
        0);
  }

  private static String place(PackLocation packed) {
    return ", at " + packed.offset() + " of " + packed.pack();
  }

  /// Converts the result of reading a shard.
  ///
  /// @param packLocation null for a standalone file
  /// @param layout the header used to locate the blocks, or null if none could be determined
  public static ShardFinding of(
      String name,
      @Nullable PackLocation packed,
      long sizeBytes,
      ShardCheckResult report,
      @Nullable ShardHeader layout,
      long readBytes) {
    var evidence = ShardStatus.valueOf(report.verdict().name());
    boolean blocksSound =
        evidence == ShardStatus.CORRUPT
            && report.depth().readsBlocks()
            && layout != null
            && report.faultCount() == report.faults().size()
            && report.faults().stream().allMatch(fault -> sparesBlocks(fault, layout));
    return new ShardFinding(
        name,
        sizeBytes,
        evidence,
        packed == null || report.faults().isEmpty()
            ? detail(report)
            : report.detail() + place(packed),
        blocksSound,
        layout == null ? sizeBytes < LEAST_BYTES : sizeBytes <= layout.striping().footerOffset(),
        report.manifest() == null ? null : report.footerSha256(),
        readBytes);
  }

  private static boolean sparesBlocks(ShardDefect fault, ShardHeader layout) {
    return switch (fault.reason()) {
      case HEADER_MAGIC, HEADER_CHECKSUM, HEADER_FIELDS, HEADER_PADDING, HEADER_MISMATCH -> true;
      case FOOTER_CHECKSUM, FOOTER_MAC, FOOTER_MALFORMED, FOOTER_MISMATCH -> true;
      case TRUNCATED, WRONG_SIZE -> fault.offset() >= layout.striping().footerOffset();
      case BLOCK_MAGIC, BLOCK_CHECKSUM, BLOCK_MISPLACED, BLOCK_FIELDS, DIGEST_MISMATCH -> false;
      case HEADER_FORMAT_UNKNOWN, FOOTER_FORMAT_UNKNOWN, FOOTER_KEY_UNKNOWN -> false;
      case OTHER_WRITE, OTHER_INDEX -> false;
    };
  }

  private static @Nullable String detail(ShardCheckResult report) {
    if (report.faults().isEmpty()) {
      return null;
    }
    var told =
        report.faults().stream()
            .limit(FAULTS_TOLD)
            .map(fault -> fault.reason() + "@" + fault.offset())
            .collect(Collectors.joining(" "));
    return report.faultCount() > FAULTS_TOLD ? told + " of " + report.faultCount() : told;
  }

  /// Reports MISSING only if the marker verified afterwards, and otherwise UNREACHABLE.
  static ShardFinding absent(String name, String why, boolean markerVerifiedAfterwards) {
    return markerVerifiedAfterwards
        ? nothingRead(name, ShardStatus.MISSING, why)
        : nothingRead(name, ShardStatus.UNREACHABLE, why + ", and the origin's marker did not verify");
  }

  /// Reports a read failure, which is not evidence of damage.
  static ShardFinding unreachable(String name, String why) {
    return nothingRead(name, ShardStatus.UNREACHABLE, why);
  }

  static ShardFinding unreachable(String name, DriverError fault) {
    return unreachable(name, fault.text());
  }

  private static ShardFinding nothingRead(String name, ShardStatus evidence, String why) {
    return new ShardFinding(name, 0, evidence, why, false, false, null, 0);
  }

  /// Reports a self-consistent shard whose footer differs from the one in the catalog.
  public static ShardFinding otherFooter(ShardFinding sound, PackLocation packed, Depth depth) {
    return new ShardFinding(
        sound.name(),
        sound.sizeBytes(),
        ShardStatus.CORRUPT,
        "the footer differs from the committed one" + place(packed),
        reading(depth).readsBlocks(),
        false,
        sound.footerSha256(),
        sound.readBytes());
  }

  public static ShardChecker.Depth reading(Depth depth) {
    return switch (depth) {
      case QUICK, NORMAL -> ShardChecker.Depth.NORMAL;
      case DEEP -> ShardChecker.Depth.DEEP;
      case FORENSIC -> ShardChecker.Depth.FORENSIC;
    };
  }
}
