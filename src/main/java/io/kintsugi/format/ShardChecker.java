package io.kintsugi.format;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Verifies one shard file incrementally and without doing I/O.
///
/// The caller reads each range returned by [#nextRange], passes the bytes to [#accept] and finally
/// calls [#result]. Ranges ascend and never exceed [#MAX_READ_BYTES], so one buffer suffices. Use
/// [StreamingShardChecker] if the bytes arrive as a stream.
public final class ShardChecker {
  public static final int MAX_WANT_BYTES = StripeLayout.BLOCK_BYTES;

  /// Defects beyond this number are counted but not listed.
  public static final int MAX_FAULTS = 256;

  private final Depth depth;
  private final Expected expected;
  private final KeyRing keys;
  private final long fileBytes;

  private final List<ShardDefect> faults = new ArrayList<>();
  private final Set<ShardDefect.Reason> reasons = EnumSet.noneOf(ShardDefect.Reason.class);
  private long faultCount;
  private Step step = Step.HEADER;
  private int nextBlock;
  private boolean blocksSound;
  private @Nullable ShardHeader found;
  private @Nullable ShardHeader layout;
  private @Nullable SegmentManifest manifest;
  private @Nullable String footerSha256;
  private @Nullable ShardDigest digest;
  private @Nullable String shardSha256;

  /// How much of the shard is read. Quick scans compare only names and sizes and need no checker.
  public enum Depth {
    /// Header and footer.
    NORMAL,
    /// Also every block.
    DEEP,
    /// Also compares the shard's SHA-256 with the manifest.
    FORENSIC;

    public boolean readsBlocks() {
      return this != NORMAL;
    }
  }

  private enum Step {
    HEADER,
    BLOCKS,
    FOOTER,
    DONE
  }

  /// A range of the file to read. It may extend past the end of the file.
  public record Want(long offset, int length) {}

  /// The identity the shard should have and, if known from the catalog, its full header.
  public record Expected(WriteId writeId, int index, @Nullable ShardHeader header) {
    public static Expected of(StoragePaths.ShardName name) {
      return new Expected(name.writeId(), name.index(), null);
    }

    public static Expected of(ShardHeader header) {
      return new Expected(header.writeId(), header.index(), header);
    }

    /// Derives the expected header from an intact footer of the same write; otherwise returns this
    /// instance.
    ///
    /// This allows checking blocks behind a damaged header without the catalog.
    /// [ShardFooter#lengthFromTrailer] locates the footer.
    public Expected learn(byte[] footer, KeyRing keys) {
      if (ShardFooter.decode(footer, keys) instanceof ShardFooter.Decoded.Ok(var manifest)
          && manifest.draft().writeId().equals(writeId)
          && index < manifest.draft().geometry().n()) {
        return of(manifest.draft().header(index));
      }
      return this;
    }
  }

  public ShardChecker(Depth depth, Expected expected, KeyRing keys, long fileBytes) {
    this.depth = depth;
    this.expected = expected;
    this.keys = keys;
    this.fileBytes = fileBytes;
  }

  /// Returns the next range to read, or null if the check is complete. Idempotent.
  public @Nullable Want next() {
    var shard = layout;
    if (step == Step.HEADER) {
      return new Want(0, StripeLayout.FILE_HEADER_BYTES);
    }
    if (step == Step.DONE || shard == null) {
      return null;
    }
    var striping = shard.striping();
    return step == Step.BLOCKS
        ? new Want(striping.blockOffset(nextBlock), striping.blockBytes(nextBlock))
        : new Want(striping.footerOffset(), shard.footerBytes());
  }

  /// Checks the bytes of the current range. Passing fewer bytes signals the end of the file.
  public void accept(byte[] source, int offset, int length) {
    accept(ByteBuffer.wrap(source, offset, length));
  }

  /// Checks the buffer's remaining bytes as the current range. Blocks are not copied.
  public void accept(ByteBuffer source) {
    int length = source.remaining();
    var want = next();
    if (want == null || length > want.length()) {
      throw new IllegalStateException("Received more bytes than requested");
    }
    switch (step) {
      case HEADER -> {
        var head = inArray(source);
        judgeHeader(head.array(), head.arrayOffset(), length);
      }
      case BLOCKS -> judgeBlock(want, source);
      case FOOTER -> {
        var tail = inArray(source);
        judgeFooter(want, tail.array(), tail.arrayOffset(), length);
      }
      case DONE -> throw new IllegalStateException("Shard check is already complete");
    }
  }

  private static ByteBuffer inArray(ByteBuffer source) {
    return source.hasArray()
        ? source.slice()
        : ByteBuffer.allocate(source.remaining()).put(source.duplicate()).flip();
  }

  /// Returns the result. [#nextRange] must have returned null.
  public ShardCheckResult report() {
    if (next() != null) {
      throw new IllegalStateException("Shard check is not complete");
    }
    return new ShardCheckResult(
        ShardCheckStatus.of(reasons, depth),
        depth,
        faults,
        faultCount,
        found,
        manifest,
        footerSha256,
        shardSha256,
        blocksSound,
        footerMissing());
  }

  /// Checks a whole file that is in memory.
  public static ShardCheckResult check(Depth depth, Expected expected, KeyRing keys, byte[] file) {
    var checker = new ShardChecker(depth, expected, keys, file.length);
    for (var want = checker.next(); want != null; want = checker.next()) {
      int offset = (int) Math.min(want.offset(), file.length);
      checker.accept(file, offset, Math.min(want.length(), file.length - offset));
    }
    return checker.report();
  }

  private void judgeHeader(byte[] source, int offset, int length) {
    if (length >= ShardHeader.BYTES) {
      judgeHeaderFields(source, offset);
      int gap = length - ShardHeader.BYTES;
      int wrong = ShardHeader.firstNonZero(source, offset + ShardHeader.BYTES, gap);
      if (wrong >= 0 && !reasons.contains(ShardDefect.Reason.HEADER_FORMAT_UNKNOWN)) {
        fault(ShardDefect.Reason.HEADER_PADDING, (long) ShardHeader.BYTES + wrong);
      }
    }
    if (length < StripeLayout.FILE_HEADER_BYTES) {
      fault(ShardDefect.Reason.TRUNCATED, length);
    }
    // Fall back to the catalog's header: the repair method depends on which blocks are intact.
    layout = found != null ? found : expected.header();
    var shard = layout;
    if (shard == null || reasons.contains(ShardDefect.Reason.HEADER_FORMAT_UNKNOWN)) {
      step = Step.DONE;
      return;
    }
    if (fileBytes != shard.fileBytes()) {
      fault(ShardDefect.Reason.WRONG_SIZE, Math.min(fileBytes, shard.fileBytes()));
    }
    digest = depth == Depth.FORENSIC ? new ShardDigest(shard) : null;
    blocksSound = depth.readsBlocks() || shard.blocks() == 0;
    step = depth.readsBlocks() && shard.blocks() > 0 ? Step.BLOCKS : Step.FOOTER;
  }

  private void judgeHeaderFields(byte[] source, int offset) {
    switch (ShardHeader.decode(source, offset)) {
      case ShardHeader.Decoded.Bad(var problem) -> fault(ShardDefect.ofHeader(problem), 0);
      case ShardHeader.Decoded.Ok(var header) -> {
        found = header;
        if (!header.writeId().equals(expected.writeId())) {
          fault(ShardDefect.Reason.OTHER_WRITE, 0);
        } else if (header.index() != expected.index()) {
          fault(ShardDefect.Reason.OTHER_INDEX, 0);
        } else if (expected.header() != null && !header.equals(expected.header())) {
          fault(ShardDefect.Reason.HEADER_MISMATCH, 0);
        }
      }
    }
  }

  private void judgeBlock(Want want, ByteBuffer source) {
    int length = source.remaining();
    var shard = layout();
    if (length < want.length()) {
      fault(new ShardDefect(ShardDefect.Reason.TRUNCATED, want.offset() + length, nextBlock));
      blocksSound = false;
      step = Step.DONE;
      return;
    }
    var verdict = ShardBlock.verify(source, shard, nextBlock);
    if (verdict != ShardBlock.Verdict.GOOD) {
      fault(new ShardDefect(ShardDefect.ofBlock(verdict), want.offset(), nextBlock));
      blocksSound = false;
    }
    if (digest != null) {
      digest.update(source);
    }
    nextBlock++;
    step = nextBlock < shard.blocks() ? Step.BLOCKS : Step.FOOTER;
  }

  private void judgeFooter(Want want, byte[] source, int offset, int length) {
    step = Step.DONE;
    if (length < want.length()) {
      fault(ShardDefect.Reason.TRUNCATED, want.offset() + length);
      return;
    }
    footerSha256 = ShardDigest.ofFooter(source, offset, length);
    switch (ShardFooter.decode(source, offset, length, keys)) {
      case ShardFooter.Decoded.Ok(var read) -> judgeManifest(want, read);
      case ShardFooter.Decoded.BadChecksum() ->
          fault(ShardDefect.Reason.FOOTER_CHECKSUM, want.offset());
      case ShardFooter.Decoded.BadMac() -> fault(ShardDefect.Reason.FOOTER_MAC, want.offset());
      case ShardFooter.Decoded.UnknownKey _ ->
          fault(ShardDefect.Reason.FOOTER_KEY_UNKNOWN, want.offset());
      case ShardFooter.Decoded.UnknownFormat() ->
          fault(ShardDefect.Reason.FOOTER_FORMAT_UNKNOWN, want.offset());
      case ShardFooter.Decoded.Malformed _ ->
          fault(ShardDefect.Reason.FOOTER_MALFORMED, want.offset());
    }
    if (digest != null) {
      judgeDigest(digest.finish());
    }
  }

  private void judgeManifest(Want want, SegmentManifest read) {
    manifest = read;
    if (!read.describes(layout())) {
      fault(ShardDefect.Reason.FOOTER_MISMATCH, want.offset());
    }
  }

  private void judgeDigest(String sum) {
    shardSha256 = sum;
    var told = manifest;
    if (told != null && told.describes(layout())) {
      if (!told.shardSha256().get(layout().index()).equals(sum)) {
        fault(ShardDefect.Reason.DIGEST_MISMATCH, 0);
        blocksSound = false;
      }
    }
  }

  private boolean footerMissing() {
    var shard = layout;
    long footerAt =
        shard == null ? StripeLayout.FILE_HEADER_BYTES : shard.striping().footerOffset();
    return fileBytes <= footerAt;
  }

  private ShardHeader layout() {
    var shard = layout;
    if (shard == null) {
      throw new IllegalStateException("Cannot check blocks or footer without a header");
    }
    return shard;
  }

  private void fault(ShardDefect.Reason reason, long offset) {
    fault(new ShardDefect(reason, offset, ShardDefect.NO_BLOCK));
  }

  private void fault(ShardDefect fault) {
    reasons.add(fault.reason());
    faultCount++;
    if (faults.size() < MAX_FAULTS) {
      faults.add(fault);
    }
  }
}
