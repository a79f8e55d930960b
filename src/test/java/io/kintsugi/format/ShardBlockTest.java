package io.kintsugi.format;

import static io.kintsugi.format.ShardFormat.TAGGED;
import static io.kintsugi.format.ShardFormat.UNTAGGED;
import static io.kintsugi.format.ShardSamples.KEY;
import static io.kintsugi.format.ShardSamples.OTHER_WRITE;
import static io.kintsugi.format.ShardSamples.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.format.ShardBlock.BlockStatus;
import io.kintsugi.testing.BlockForgery;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class ShardBlockTest {
  private static final int PAYLOAD = 100;
  private static final int OFFSET = 10;
  private static final int LENGTH = 64 + PAYLOAD;
  private static final Position POSITION = new Position(WRITE, 3, 4, 2, 9);

  private record Position(WriteId writeId, int index, int k, int m, int number) {
    /// Describes a shard that ends with this block.
    ShardHeader header(ShardFormat format, int payloadBytes) {
      long segmentBytes = (long) k * (number * StripeLayout.PAYLOAD_BYTES + payloadBytes);
      var layout = new StripeLayout(new ErasureGeometry(k, m), segmentBytes);
      return ShardHeader.of(format, writeId, index, layout, 500);
    }
  }

  private static byte[] block(ShardFormat format, Position position, ClusterKey key) {
    var bytes = new byte[OFFSET + LENGTH + 5];
    System.arraycopy(ShardSamples.data(PAYLOAD), 0, bytes, OFFSET + 64, PAYLOAD);
    ShardBlock.encodeHeader(
        bytes, OFFSET, position.header(format, PAYLOAD), position.number(), key);
    return bytes;
  }

  private static byte[] block(ShardFormat format) {
    return block(format, POSITION, KEY);
  }

  @ParameterizedTest
  @EnumSource
  void layoutMatchesSpecification(ShardFormat format) {
    assertThat(HexFormat.of().formatHex(block(format), OFFSET + 4, OFFSET + 64))
        .isEqualTo(
            "4b54424b" // KTBK
                + "0000000000000009" // number
                + "0123456789abcdeffedcba9876543210"
                + "03040200" // index, k, m
                + "00000064" // payload bytes
                + (format == TAGGED
                    ? "89f892040a9e098cb86fa5b6a291969615ffbc5a457068df"
                    : "00".repeat(24)));
  }

  @ParameterizedTest
  @EnumSource
  void detectsMisplacedBlock(ShardFormat format) {
    var bytes = block(format);
    assertThat(verify(bytes, format, POSITION)).isEqualTo(BlockStatus.GOOD);
    assertThat(otherPositions())
        .map(position -> verify(bytes, format, position))
        .containsExactly(
            BlockStatus.WRONG_WRITE,
            BlockStatus.WRONG_INDEX,
            BlockStatus.WRONG_GEOMETRY,
            BlockStatus.WRONG_GEOMETRY,
            BlockStatus.WRONG_NUMBER);
    var shorter = ByteBuffer.wrap(bytes, OFFSET, LENGTH - 1);
    assertThat(ShardBlock.verify(shorter, POSITION.header(format, PAYLOAD), 9, KEY))
        .isEqualTo(BlockStatus.WRONG_LENGTH);
    assertThat(ShardBlock.verify(shorter, POSITION.header(format, PAYLOAD - 1), 9, KEY))
        .isEqualTo(BlockStatus.BAD_CHECKSUM);
  }

  @Test
  void detectsInvalidHeaderDespiteValidChecksum() {
    var length = block(UNTAGGED);
    length[OFFSET + 39]++;
    assertThat(verify(withUpdatedChecksum(length), UNTAGGED, POSITION))
        .isEqualTo(BlockStatus.WRONG_LENGTH);
    for (int reserved : new int[] {35, 40, 47, 48, 55, 56, 63}) {
      var bytes = block(UNTAGGED);
      bytes[OFFSET + reserved] = 1;
      assertThat(verify(withUpdatedChecksum(bytes), UNTAGGED, POSITION))
          .isEqualTo(BlockStatus.BAD_RESERVED);
    }
  }

  @ParameterizedTest
  @EnumSource
  void detectsBitFlips(ShardFormat format) {
    for (int bit = 0; bit < LENGTH * 8; bit++) {
      var bytes = block(format);
      bytes[OFFSET + bit / 8] ^= (byte) (1 << bit % 8);
      assertThat(verify(bytes, format, POSITION))
          .isIn(BlockStatus.BAD_CHECKSUM, BlockStatus.BAD_MAGIC);
    }
  }

  @Test
  void tagDetectsEveryBitFlipBehindValidChecksum() {
    for (int bit = 40 * 8; bit < LENGTH * 8; bit++) {
      var bytes = block(TAGGED);
      bytes[OFFSET + bit / 8] ^= (byte) (1 << bit % 8);
      assertThat(verify(withUpdatedChecksum(bytes), TAGGED, POSITION))
          .isEqualTo(BlockStatus.NOT_AUTHENTIC);
    }
  }

  @Test
  void tagIsBoundToPosition() {
    for (var other : otherPositions()) {
      var relabeled = block(TAGGED, other, KEY);
      System.arraycopy(block(TAGGED), OFFSET, relabeled, OFFSET, 40);
      assertThat(verify(withUpdatedChecksum(relabeled), TAGGED, POSITION))
          .as("%s", other)
          .isEqualTo(BlockStatus.NOT_AUTHENTIC);
    }
  }

  @Test
  void rejectsStrippedTagAndTagOfAnotherCluster() {
    var stripped = block(TAGGED);
    BlockForgery.stripTag(stripped, OFFSET);
    assertThat(stripped).isEqualTo(block(UNTAGGED));
    assertThat(verify(stripped, TAGGED, POSITION)).isEqualTo(BlockStatus.NOT_AUTHENTIC);
    assertThat(verify(block(TAGGED, POSITION, ShardSamples.OTHER_KEY), TAGGED, POSITION))
        .isEqualTo(BlockStatus.NOT_AUTHENTIC);
  }

  @Test
  void rejectsZeroedBlock() {
    assertThat(verify(new byte[OFFSET + LENGTH], TAGGED, POSITION))
        .isEqualTo(BlockStatus.BAD_MAGIC);
  }

  private static List<Position> otherPositions() {
    return List.of(
        new Position(OTHER_WRITE, 3, 4, 2, 9),
        new Position(WRITE, 2, 4, 2, 9),
        new Position(WRITE, 3, 5, 2, 9),
        new Position(WRITE, 3, 4, 1, 9),
        new Position(WRITE, 3, 4, 2, 8));
  }

  private static BlockStatus verify(byte[] bytes, ShardFormat format, Position position) {
    return ShardBlock.verify(
        ByteBuffer.wrap(bytes, OFFSET, LENGTH),
        position.header(format, PAYLOAD),
        position.number(),
        KEY);
  }

  private static byte[] withUpdatedChecksum(byte[] bytes) {
    var checksum = new CRC32C();
    checksum.update(bytes, OFFSET + 4, LENGTH - 4);
    ByteBuffer.wrap(bytes).putInt(OFFSET, (int) checksum.getValue());
    return bytes;
  }
}
