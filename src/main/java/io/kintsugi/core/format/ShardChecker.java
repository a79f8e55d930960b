package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Verifies one shard file incrementally and without doing I/O.
///
/// The caller reads each range returned by [#nextRange], passes the bytes to [#accept] and finally
/// calls [#result]. Ranges ascend and never exceed [#MAX_READ_BYTES], so one buffer suffices.
public final class ShardChecker {
  public static final int MAX_READ_BYTES = StripeLayout.BLOCK_BYTES;

  /// Defects beyond this number are counted but not listed.
  public static final int MAX_DEFECTS = 256;

  private final Depth depth;
  private final ExpectedShard expected;
  private final KeyRing keys;
  private final long fileBytes;

  private final List<ShardDefect> defects = new ArrayList<>();
  private final Set<ShardDefect.Reason> reasons = EnumSet.noneOf(ShardDefect.Reason.class);
  private long defectCount;
  private Section section = Section.HEADER;
  private int nextBlock;
  private int firstForgedBlock = ShardDefect.NO_BLOCK;
  private boolean blocksIntact;
  private @Nullable ShardHeader actualHeader;
  private @Nullable ShardHeader effectiveHeader;
  private @Nullable SegmentManifest manifest;
  private @Nullable String footerSha256;
  private @Nullable ShardDigest digest;
  private @Nullable String shardSha256;

  /// How much of the shard is read. Quick scans compare only names and sizes and need no checker.
  public enum Depth {
    /// Header and footer.
    NORMAL,
    /// Also the checksum and tags of every block, and the shard's digest against the manifest.
    DEEP;

    public boolean readsBlocks() {
      return this != NORMAL;
    }
  }

  private enum Section {
    HEADER,
    BLOCKS,
    FOOTER,
    DONE
  }

  /// A range of the file to read. It may extend past the end of the file.
  public record ReadRange(long offset, int length) {}

  /// The identity the shard should have and, if known from the catalog, its full header.
  public record ExpectedShard(WriteId writeId, int index, @Nullable ShardHeader header) {
    public static ExpectedShard of(StoragePaths.ShardName name) {
      return new ExpectedShard(name.writeId(), name.index(), null);
    }

    public static ExpectedShard of(ShardHeader header) {
      return new ExpectedShard(header.writeId(), header.index(), header);
    }
  }

  public ShardChecker(Depth depth, ExpectedShard expected, KeyRing keys, long fileBytes) {
    this.depth = depth;
    this.expected = expected;
    this.keys = keys;
    this.fileBytes = fileBytes;
  }

  /// Returns the next range to read, or null if the check is complete. Idempotent.
  public @Nullable ReadRange nextRange() {
    var header = effectiveHeader;
    if (section == Section.HEADER) {
      return new ReadRange(0, StripeLayout.FILE_HEADER_BYTES);
    }
    if (section == Section.DONE || header == null) {
      return null;
    }
    var layout = header.layout();
    return section == Section.BLOCKS
        ? new ReadRange(layout.blockOffset(nextBlock), layout.blockBytes(nextBlock))
        : new ReadRange(layout.footerOffset(), header.footerBytes());
  }

  /// Checks the bytes of the current range. Passing fewer bytes signals the end of the file.
  public void accept(byte[] source, int offset, int length) {
    accept(ByteBuffer.wrap(source, offset, length));
  }

  /// Checks the buffer's remaining bytes as the current range. Blocks are not copied.
  public void accept(ByteBuffer source) {
    int length = source.remaining();
    var range = nextRange();
    if (range == null || length > range.length()) {
      throw new IllegalStateException("Received more bytes than requested");
    }
    switch (section) {
      case HEADER -> {
        var head = toHeapBuffer(source);
        checkHeader(head.array(), head.arrayOffset(), length);
      }
      case BLOCKS -> checkBlock(range, source);
      case FOOTER -> {
        var tail = toHeapBuffer(source);
        checkFooter(range, tail.array(), tail.arrayOffset(), length);
      }
      case DONE -> throw new IllegalStateException("Shard check is already complete");
    }
    if (section == Section.DONE) {
      reportForgedBlock();
    }
  }

  /// Wrong tags are damage unless the footer names a key that this node does not have.
  private void reportForgedBlock() {
    if (firstForgedBlock != ShardDefect.NO_BLOCK
        && !reasons.contains(ShardDefect.Reason.FOOTER_KEY_UNKNOWN)) {
      long offset = effectiveHeader().layout().blockOffset(firstForgedBlock);
      addDefect(new ShardDefect(ShardDefect.Reason.BLOCK_TAG, offset, firstForgedBlock));
    }
  }

  private static ByteBuffer toHeapBuffer(ByteBuffer source) {
    return source.hasArray()
        ? source.slice()
        : ByteBuffer.allocate(source.remaining()).put(source.duplicate()).flip();
  }

  /// Returns the result. [#nextRange] must have returned null.
  public ShardCheckResult result() {
    if (nextRange() != null) {
      throw new IllegalStateException("Shard check is not complete");
    }
    return new ShardCheckResult(
        ShardCheckStatus.classify(reasons, depth),
        depth,
        defects,
        defectCount,
        actualHeader,
        manifest,
        footerSha256,
        shardSha256,
        blocksIntact,
        footerMissing());
  }

  private void checkHeader(byte[] source, int offset, int length) {
    if (length >= ShardHeader.BYTES) {
      checkHeaderFields(source, offset);
      int paddingBytes = length - ShardHeader.BYTES;
      int nonZeroOffset =
          ShardHeader.firstNonZero(source, offset + ShardHeader.BYTES, paddingBytes);
      if (nonZeroOffset >= 0 && !reasons.contains(ShardDefect.Reason.HEADER_FORMAT_UNKNOWN)) {
        addDefect(ShardDefect.Reason.HEADER_PADDING, (long) ShardHeader.BYTES + nonZeroOffset);
      }
    }
    if (length < StripeLayout.FILE_HEADER_BYTES) {
      addDefect(ShardDefect.Reason.TRUNCATED, length);
    }
    // Fall back to the catalog's header: the repair method depends on which blocks are intact.
    effectiveHeader = actualHeader != null ? actualHeader : expected.header();
    var header = effectiveHeader;
    if (header == null || reasons.contains(ShardDefect.Reason.HEADER_FORMAT_UNKNOWN)) {
      section = Section.DONE;
      return;
    }
    if (fileBytes != header.fileBytes()) {
      addDefect(ShardDefect.Reason.WRONG_SIZE, Math.min(fileBytes, header.fileBytes()));
    }
    digest = depth.readsBlocks() ? new ShardDigest(header) : null;
    blocksIntact = depth.readsBlocks() || header.blocks() == 0;
    section = depth.readsBlocks() && header.blocks() > 0 ? Section.BLOCKS : Section.FOOTER;
  }

  private void checkHeaderFields(byte[] source, int offset) {
    switch (ShardHeader.decode(source, offset)) {
      // The expected header is in a known format, so this one is damaged rather than newer.
      case ShardHeader.Decoded.Invalid(var problem)
          when problem == ShardHeader.Problem.UNKNOWN_FORMAT && expected.header() != null ->
          addDefect(ShardDefect.Reason.HEADER_FIELDS, 0);
      case ShardHeader.Decoded.Invalid(var problem) -> addDefect(ShardDefect.ofHeader(problem), 0);
      case ShardHeader.Decoded.Ok(var header) -> {
        actualHeader = header;
        if (!header.writeId().equals(expected.writeId())) {
          addDefect(ShardDefect.Reason.OTHER_WRITE, 0);
        } else if (header.index() != expected.index()) {
          addDefect(ShardDefect.Reason.OTHER_INDEX, 0);
        } else if (expected.header() != null && !header.equals(expected.header())) {
          addDefect(ShardDefect.Reason.HEADER_MISMATCH, 0);
        }
      }
    }
  }

  private void checkBlock(ReadRange range, ByteBuffer source) {
    int length = source.remaining();
    var header = effectiveHeader();
    if (length < range.length()) {
      addDefect(new ShardDefect(ShardDefect.Reason.TRUNCATED, range.offset() + length, nextBlock));
      blocksIntact = false;
      section = Section.DONE;
      return;
    }

    var key = keys.findGeneration(header.writeId().generation());
    var status = ShardBlock.verifyChecksum(source, header, nextBlock);
    if (status != ShardBlock.BlockStatus.GOOD) {
      addDefect(new ShardDefect(ShardDefect.ofBlock(status), range.offset(), nextBlock));
      blocksIntact = false;
    } else if (firstForgedBlock == ShardDefect.NO_BLOCK
        && (key == null || !ShardBlock.hasTags(source, header, nextBlock, key))) {
      firstForgedBlock = nextBlock;
      blocksIntact = false;
    }
    if (digest != null) {
      digest.update(source);
    }
    nextBlock++;
    section = nextBlock < header.blocks() ? Section.BLOCKS : Section.FOOTER;
  }

  private void checkFooter(ReadRange range, byte[] source, int offset, int length) {
    section = Section.DONE;
    shardSha256 = digest == null ? null : digest.finish();
    if (length < range.length()) {
      addDefect(ShardDefect.Reason.TRUNCATED, range.offset() + length);
      return;
    }
    footerSha256 = ShardDigest.ofFooter(source, offset, length);
    switch (ShardFooter.decode(source, offset, length, keys)) {
      case ShardFooter.Decoded.Ok(var decoded) -> checkManifest(range, decoded);
      case ShardFooter.Decoded.BadChecksum() ->
          addDefect(ShardDefect.Reason.FOOTER_CHECKSUM, range.offset());
      case ShardFooter.Decoded.BadMac() -> addDefect(ShardDefect.Reason.FOOTER_MAC, range.offset());
      case ShardFooter.Decoded.UnknownKey _ ->
          addDefect(ShardDefect.Reason.FOOTER_KEY_UNKNOWN, range.offset());
      case ShardFooter.Decoded.UnknownFormat() ->
          addDefect(ShardDefect.Reason.FOOTER_FORMAT_UNKNOWN, range.offset());
      case ShardFooter.Decoded.Malformed _ ->
          addDefect(ShardDefect.Reason.FOOTER_MALFORMED, range.offset());
    }
    if (shardSha256 != null) {
      checkDigest(shardSha256);
    }
  }

  private void checkManifest(ReadRange range, SegmentManifest decoded) {
    manifest = decoded;
    if (!decoded.matches(effectiveHeader())) {
      addDefect(ShardDefect.Reason.FOOTER_MISMATCH, range.offset());
    }
  }

  private void checkDigest(String actualSha256) {
    var stored = manifest;
    // A damaged block already explains a different digest.
    if (blocksIntact && stored != null && stored.matches(effectiveHeader())) {
      if (!stored.shardSha256().get(effectiveHeader().index()).equals(actualSha256)) {
        addDefect(ShardDefect.Reason.DIGEST_MISMATCH, 0);
        blocksIntact = false;
      }
    }
  }

  private boolean footerMissing() {
    var header = effectiveHeader;
    long footerOffset =
        header == null ? StripeLayout.FILE_HEADER_BYTES : header.layout().footerOffset();
    return fileBytes <= footerOffset;
  }

  private ShardHeader effectiveHeader() {
    var header = effectiveHeader;
    if (header == null) {
      throw new IllegalStateException("Cannot check blocks or footer without a header");
    }
    return header;
  }

  private void addDefect(ShardDefect.Reason reason, long offset) {
    addDefect(new ShardDefect(reason, offset, ShardDefect.NO_BLOCK));
  }

  private void addDefect(ShardDefect defect) {
    reasons.add(defect.reason());
    defectCount++;
    if (defects.size() < MAX_DEFECTS) {
      defects.add(defect);
    }
  }
}
