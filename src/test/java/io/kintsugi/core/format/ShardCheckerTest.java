package io.kintsugi.core.format;

import static io.kintsugi.core.format.ShardSamples.KEYS;
import static io.kintsugi.core.format.ShardSamples.OTHER_WRITE;
import static io.kintsugi.core.format.ShardSamples.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.ShardChecker.Depth;
import io.kintsugi.core.format.ShardChecker.ExpectedShard;
import io.kintsugi.core.format.ShardDefect.Reason;
import io.kintsugi.testing.BlockForgery;
import io.kintsugi.testing.ShardChecks;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

final class ShardCheckerTest {
  private static final ErasureGeometry COPIES = new ErasureGeometry(1, 2);
  private static final ErasureGeometry WIDE = new ErasureGeometry(2, 1);
  private static final byte[] SMALL =
      ShardSamples.shardFiles(WRITE, COPIES, ShardSamples.data(300)).get(1);
  private static final ExpectedShard SMALL_EXPECTED =
      ExpectedShard.of(ShardSamples.draft(WRITE, COPIES, 300).header(1));

  /// Three blocks for each shard, the last one short.
  private static final int LARGE_BYTES = 2 * 524_032 + 1001;

  private static final List<byte[]> LARGE =
      ShardSamples.shardFiles(WRITE, WIDE, ShardSamples.data(LARGE_BYTES));

  private static ShardCheckResult check(Depth depth, ExpectedShard expected, byte[] file) {
    return ShardChecks.check(depth, expected, KEYS, file);
  }

  private static ExpectedShard expectedByName(WriteId id, int index) {
    return new ExpectedShard(id, index, null);
  }

  private static List<Reason> reasons(ShardCheckResult result) {
    return result.defects().stream().map(ShardDefect::reason).toList();
  }

  @ParameterizedTest
  @EnumSource(Depth.class)
  void intactShardIsHealthyAndYieldsManifest(Depth depth) {
    for (int size : new int[] {0, 1, 300}) {
      var draft = ShardSamples.draft(WRITE, COPIES, size);
      for (int index = 0; index < 3; index++) {
        var file = ShardSamples.shardFiles(WRITE, COPIES, ShardSamples.data(size)).get(index);
        for (var expected :
            List.of(expectedByName(WRITE, index), ExpectedShard.of(draft.header(index)))) {
          var result = check(depth, expected, file);
          assertThat(result.defects()).isEmpty();
          assertThat(result.status()).isEqualTo(ShardCheckStatus.HEALTHY);
          assertThat(result.header()).isEqualTo(draft.header(index));
          assertThat(result.manifest()).extracting(SegmentManifest::draft).isEqualTo(draft);
        }
      }
    }
  }

  @Test
  void requestedRangesDependOnDepth() {
    var file = LARGE.get(2);
    var header = ShardSamples.draft(WRITE, WIDE, LARGE_BYTES).header(2);
    assertThat(requestedRanges(Depth.NORMAL, file))
        .containsExactly(
            new ShardChecker.ReadRange(0, 4096),
            new ShardChecker.ReadRange(header.layout().footerOffset(), header.footerBytes()));
    assertThat(requestedRanges(Depth.DEEP, file))
        .containsExactly(
            new ShardChecker.ReadRange(0, 4096),
            new ShardChecker.ReadRange(4096, 262_144),
            new ShardChecker.ReadRange(4096 + 262_144, 262_144),
            new ShardChecker.ReadRange(4096 + 2 * 262_144, 128 + 501),
            new ShardChecker.ReadRange(header.layout().footerOffset(), header.footerBytes()));
  }

  private static List<ShardChecker.ReadRange> requestedRanges(Depth depth, byte[] file) {
    var checker = new ShardChecker(depth, expectedByName(WRITE, 2), KEYS, file.length);
    var ranges = new ArrayList<ShardChecker.ReadRange>();
    for (var range = checker.nextRange(); range != null; range = checker.nextRange()) {
      ranges.add(range);
      checker.accept(file, (int) range.offset(), range.length());
    }
    assertThat(checker.result().status()).isEqualTo(ShardCheckStatus.HEALTHY);
    return ranges;
  }

  /// Flips one bit per byte. The header, block and footer tests cover every bit.
  @Test
  void deepDetectsBitFlipInEveryByte() {
    for (int pos = 0; pos < SMALL.length; pos++) {
      var file = SMALL.clone();
      file[pos] ^= (byte) (1 << pos % 8);
      var result = check(Depth.DEEP, SMALL_EXPECTED, file);
      assertThat(result.status()).as("byte %d", pos).isEqualTo(ShardCheckStatus.CORRUPT);
      assertThat(result.defects().getFirst().offset()).isLessThanOrEqualTo(pos);
    }
  }

  @Test
  void deepDetectsCorruptionWithoutCatalogHeader() {
    for (int pos = 0; pos < SMALL.length; pos++) {
      var file = SMALL.clone();
      file[pos] ^= (byte) 0xff;
      assertThat(check(Depth.DEEP, expectedByName(WRITE, 1), file).status())
          .isEqualTo(ShardCheckStatus.CORRUPT);
    }
  }

  @ParameterizedTest
  @EnumSource(Depth.class)
  void detectsTruncationAndExtension(Depth depth) {
    for (int length = 0; length < SMALL.length; length++) {
      var result = check(depth, SMALL_EXPECTED, Arrays.copyOf(SMALL, length));
      assertThat(result.status()).as("length %d", length).isEqualTo(ShardCheckStatus.CORRUPT);
    }
    var longer = Arrays.copyOf(SMALL, SMALL.length + 1);
    assertThat(reasons(check(depth, SMALL_EXPECTED, longer))).containsExactly(Reason.WRONG_SIZE);
    assertThat(check(depth, SMALL_EXPECTED, longer).status()).isEqualTo(ShardCheckStatus.CORRUPT);
  }

  @Test
  void reportsCorruptBlockNumber() {
    var file = LARGE.getFirst().clone();
    file[4096 + 262_144 + 5000] ^= 1;
    assertThat(check(Depth.DEEP, expectedByName(WRITE, 0), file).defects())
        .containsExactly(new ShardDefect(Reason.BLOCK_CHECKSUM, 4096 + 262_144, 1));
    assertThat(check(Depth.NORMAL, expectedByName(WRITE, 0), file).status())
        .isEqualTo(ShardCheckStatus.HEALTHY);
  }

  @Test
  void detectsSwappedBlocks() {
    var file = LARGE.getFirst().clone();
    System.arraycopy(LARGE.getFirst(), 4096, file, 4096 + 262_144, 262_144);
    System.arraycopy(LARGE.getFirst(), 4096 + 262_144, file, 4096, 262_144);
    var result = check(Depth.DEEP, expectedByName(WRITE, 0), file);
    assertThat(reasons(result)).containsExactly(Reason.BLOCK_MISPLACED, Reason.BLOCK_MISPLACED);
    assertThat(result.status()).isEqualTo(ShardCheckStatus.CORRUPT);
  }

  @Test
  void checksBlocksWithCatalogHeaderWhenHeaderIsCorrupt() {
    var file = LARGE.getFirst().clone();
    file[20] ^= 1;
    var expected = ExpectedShard.of(ShardSamples.draft(WRITE, WIDE, LARGE_BYTES).header(0));
    var result = check(Depth.DEEP, expected, file);
    assertThat(reasons(result)).containsExactly(Reason.HEADER_CHECKSUM);
    assertThat(result.manifest()).isNotNull();
    assertThat(ShardChecks.isMetadataOnlyDamage(result)).isTrue();
    assertThat(ShardChecks.isMetadataOnlyDamage(check(Depth.NORMAL, expected, file))).isFalse();
    file[4096 + 70] ^= 1;
    assertThat(ShardChecks.isMetadataOnlyDamage(check(Depth.DEEP, expected, file))).isFalse();
  }

  @Test
  void recoversLayoutFromFooterWhenHeaderIsCorrupt() {
    var file = LARGE.get(2).clone();
    file[20] ^= 1;
    var byName = expectedByName(WRITE, 2);
    var withoutHeader = check(Depth.DEEP, byName, file);
    assertThat(reasons(withoutHeader)).containsExactly(Reason.HEADER_CHECKSUM);
    assertThat(withoutHeader.blocksIntact()).isFalse();
    int length =
        ShardFooter.lengthFromTrailer(Arrays.copyOfRange(file, file.length - 48, file.length));
    var footer = Arrays.copyOfRange(file, file.length - length, file.length);
    var recovered = ShardChecks.withHeaderFromFooter(byName, footer, KEYS);
    assertThat(recovered.header())
        .isEqualTo(ShardSamples.draft(WRITE, WIDE, LARGE_BYTES).header(2));
    assertThat(ShardChecks.isMetadataOnlyDamage(check(Depth.DEEP, recovered, file))).isTrue();
    assertThat(
            ShardChecks.withHeaderFromFooter(expectedByName(OTHER_WRITE, 2), footer, KEYS).header())
        .isNull();
    assertThat(ShardChecks.withHeaderFromFooter(expectedByName(WRITE, 3), footer, KEYS).header())
        .isNull();
    assertThat(
            ShardChecks.withHeaderFromFooter(byName, footer, KeyRing.of(ShardSamples.OTHER_KEY))
                .header())
        .isNull();
    assertThat(ShardFooter.lengthFromTrailer(new byte[48])).isEqualTo(-1);
    assertThat(ShardFooter.lengthFromTrailer(new byte[47])).isEqualTo(-1);
  }

  @Test
  void damagedFooterIsMetadataOnlyDamage() {
    var damaged = SMALL.clone();
    damaged[SMALL.length - 5] ^= 1;
    var result = check(Depth.DEEP, SMALL_EXPECTED, damaged);
    assertThat(ShardChecks.isMetadataOnlyDamage(result)).isTrue();
    assertThat(result.footerMissing()).isFalse();
    assertThat(result.detail()).isEqualTo("footer mac at 4524");
    var truncated = check(Depth.DEEP, SMALL_EXPECTED, Arrays.copyOf(SMALL, 4096 + 428));
    assertThat(ShardChecks.isMetadataOnlyDamage(truncated)).isTrue();
    assertThat(truncated.footerMissing()).isTrue();
    assertThat(truncated.detail()).isEqualTo("wrong size at 4524, 1 more");
    var truncatedInBlock = check(Depth.DEEP, SMALL_EXPECTED, Arrays.copyOf(SMALL, 4096 + 427));
    assertThat(ShardChecks.isMetadataOnlyDamage(truncatedInBlock)).isFalse();
    assertThat(truncatedInBlock.footerMissing()).isTrue();
    assertThat(check(Depth.DEEP, SMALL_EXPECTED, SMALL).detail()).isNull();
  }

  @Test
  void otherWriteIsStaleOnlyIfAllBlocksVerify() {
    var expected = expectedByName(OTHER_WRITE, 1);
    assertThat(check(Depth.DEEP, expected, SMALL).status()).isEqualTo(ShardCheckStatus.STALE);
    var normal = check(Depth.NORMAL, expected, SMALL);
    assertThat(normal.status()).isEqualTo(ShardCheckStatus.CORRUPT);
    for (int pos = 0; pos < SMALL.length; pos += 3) {
      var file = SMALL.clone();
      file[pos] ^= 0x10;
      assertThat(check(Depth.DEEP, expected, file).status()).isEqualTo(ShardCheckStatus.CORRUPT);
    }
  }

  @ParameterizedTest
  @EnumSource(Depth.class)
  void wrongIndexIsCorrupt(Depth depth) {
    var result = check(depth, expectedByName(WRITE, 2), SMALL);
    assertThat(result.status()).isEqualTo(ShardCheckStatus.CORRUPT);
    assertThat(reasons(result)).containsExactly(Reason.OTHER_INDEX);
  }

  @ParameterizedTest
  @EnumSource(Depth.class)
  void unknownKeyYieldsUnknownStatus(Depth depth) {
    for (var expected : List.of(SMALL_EXPECTED, expectedByName(OTHER_WRITE, 1))) {
      var result = ShardChecks.check(depth, expected, KeyRing.of(ShardSamples.OTHER_KEY), SMALL);
      assertThat(result.status()).isEqualTo(ShardCheckStatus.UNKNOWN);
      assertThat(result.manifest()).isNull();
    }
  }

  @Test
  void badBlockIsCorruptEvenWithUnknownKey() {
    var file = SMALL.clone();
    file[4096 + 100] ^= 1;
    assertThat(
            ShardChecks.check(Depth.DEEP, SMALL_EXPECTED, KeyRing.of(ShardSamples.OTHER_KEY), file)
                .status())
        .isEqualTo(ShardCheckStatus.CORRUPT);
  }

  @ParameterizedTest
  @ValueSource(bytes = {1, 3})
  void otherHeaderFormatIsNeverHealthy(byte format) {
    var file = SMALL.clone();
    file[9] = format;
    file[1000] = 1;
    var checksum = new CRC32C();
    checksum.update(file, 0, 124);
    ByteBuffer.wrap(file).putInt(124, (int) checksum.getValue());
    assertThat(check(Depth.DEEP, expectedByName(WRITE, 1), file).status())
        .isEqualTo(ShardCheckStatus.UNKNOWN);
    assertThat(check(Depth.DEEP, SMALL_EXPECTED, file).status())
        .as("the manifest says that the format is a known one")
        .isEqualTo(ShardCheckStatus.CORRUPT);
  }

  @Test
  void lengthDifferingFromCatalogIsCorrupt() {
    var expected = ExpectedShard.of(ShardSamples.draft(WRITE, COPIES, 301).header(1));
    assertThat(reasons(check(Depth.NORMAL, expected, SMALL)))
        .containsExactly(Reason.HEADER_MISMATCH);
  }

  @Test
  void footerOfOtherWriteIsCorrupt() {
    var other = ShardSamples.shardFiles(OTHER_WRITE, COPIES, ShardSamples.data(300)).get(1);
    int footerOffset = 4096 + 428;
    var mixed =
        ShardSamples.concat(
            Arrays.copyOf(SMALL, footerOffset),
            Arrays.copyOfRange(other, footerOffset, other.length));
    assertThat(reasons(check(Depth.NORMAL, SMALL_EXPECTED, mixed)))
        .containsExactly(Reason.FOOTER_MISMATCH);
  }

  /// Blocks with valid checksums and identity but different data are detectable only by digest.
  @Test
  void deepComparesShardDigestWithManifest() {
    var data = ShardSamples.data(300);
    data[7]++;
    var other = ShardSamples.shardFiles(WRITE, COPIES, data).get(1);
    int footerOffset = 4096 + 428;
    var mixed =
        ShardSamples.concat(
            Arrays.copyOf(other, footerOffset),
            Arrays.copyOfRange(SMALL, footerOffset, SMALL.length));
    var result = check(Depth.DEEP, SMALL_EXPECTED, mixed);
    assertThat(result.status()).isEqualTo(ShardCheckStatus.CORRUPT);
    assertThat(reasons(result)).containsExactly(Reason.DIGEST_MISMATCH);
  }

  @Test
  void capsDefectListButCountsAll() {
    var geometry = new ErasureGeometry(1, 0);
    int blocks = 300;
    var header = ShardHeader.of(WRITE, 0, new StripeLayout(geometry, blocks * 262_016L), 500);
    var checker = new ShardChecker(Depth.DEEP, ExpectedShard.of(header), KEYS, header.fileBytes());
    var zeros = new byte[ShardChecker.MAX_READ_BYTES];
    checker.accept(header.encodePadded(), 0, 4096);
    for (var range = checker.nextRange(); range != null; range = checker.nextRange()) {
      checker.accept(zeros, 0, range.length());
    }
    assertThat(checker.result().defectCount()).isEqualTo(blocks + 1);
    assertThat(checker.result().defects()).hasSize(ShardChecker.MAX_DEFECTS);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  void arbitraryInputNeverThrows(long seed) {
    var random = new Random(seed);
    for (int round = 0; round < 500; round++) {
      var file = new byte[random.nextInt(2 * SMALL.length)];
      random.nextBytes(file);
      int intact = random.nextInt(Math.min(file.length, SMALL.length) + 1);
      System.arraycopy(SMALL, 0, file, 0, intact);
      if (intact >= 128 && random.nextBoolean()) {
        file[8 + random.nextInt(116)] = (byte) random.nextInt();
        var checksum = new CRC32C();
        checksum.update(file, 0, 124);
        ByteBuffer.wrap(file).putInt(124, (int) checksum.getValue());
      }
      assertThat(
              check(
                      random.nextBoolean() ? Depth.NORMAL : Depth.DEEP,
                      expectedByName(WRITE, 1),
                      file)
                  .status())
          .isIn(ShardCheckStatus.CORRUPT, ShardCheckStatus.UNKNOWN);
    }
  }

  /// The digest does not cover payloads, so only the tags can show this.
  @Test
  void deepCheckFindsForgedPayloadEvenIfFooterIsLost() {
    var file =
        ShardSamples.shardFiles(WRITE, new ErasureGeometry(2, 1), ShardSamples.data(300_000))
            .getFirst();
    BlockForgery.forgePayload(file, 4096);
    var expected = new ShardChecker.ExpectedShard(WRITE, 0, null);

    for (var bytes : List.of(file, Arrays.copyOf(file, file.length - 1))) {
      var result = ShardChecks.check(Depth.DEEP, expected, ShardSamples.KEYS, bytes);
      assertThat(reasons(result)).contains(Reason.BLOCK_TAG);
      assertThat(ShardChecks.isMetadataOnlyDamage(result)).isFalse();
    }
  }
}
