package io.kintsugi.core.format;

import static io.kintsugi.core.format.ShardSamples.KEY;
import static io.kintsugi.core.format.ShardSamples.OTHER_WRITE;
import static io.kintsugi.core.format.ShardSamples.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.ShardBlock.BlockStatus;
import io.kintsugi.testing.BlockForgery;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

final class ShardBlockTest {
  private static final int PAYLOAD = 100;
  private static final int OFFSET = 10;
  private static final int HEADER = 128;
  private static final int PIECE = 65_536;
  private static final int LENGTH = HEADER + PAYLOAD;
  private static final Position POSITION = new Position(WRITE, 3, 4, 2, 9);

  private record Position(WriteId writeId, int index, int k, int m, int number) {
    /// Describes a shard that ends with this block.
    ShardHeader header(int payloadBytes) {
      long segmentBytes = (long) k * (number * StripeLayout.PAYLOAD_BYTES + payloadBytes);
      var layout = new StripeLayout(new ErasureGeometry(k, m), segmentBytes);
      return ShardHeader.of(writeId, index, layout, 500);
    }
  }

  private static byte[] block(Position position, ClusterKey key) {
    var bytes = new byte[OFFSET + LENGTH + 5];
    System.arraycopy(ShardSamples.data(PAYLOAD), 0, bytes, OFFSET + HEADER, PAYLOAD);
    ShardBlock.encodeHeader(bytes, OFFSET, position.header(PAYLOAD), position.number(), key);
    return bytes;
  }

  private static byte[] block() {
    return block(POSITION, KEY);
  }

  @Test
  void layoutMatchesSpecification() {
    assertThat(HexFormat.of().formatHex(block(), OFFSET + 4, OFFSET + HEADER))
        .isEqualTo(
            "4b54424b" // KTBK
                + "0000000000000009" // number
                + "0123456789abcdeffedcba9876543210"
                + "03040200" // index, k, m
                + "00000064" // payload bytes
                + "1a1d72f1db2af0e8c52f4c132bc99410" // tag
                + "00".repeat(72));
  }

  @Test
  void detectsMisplacedBlock() {
    var bytes = block();
    assertThat(verify(bytes, POSITION)).isEqualTo(BlockStatus.GOOD);
    assertThat(otherPositions())
        .map(position -> verify(bytes, position))
        .containsExactly(
            BlockStatus.WRONG_WRITE,
            BlockStatus.WRONG_INDEX,
            BlockStatus.WRONG_GEOMETRY,
            BlockStatus.WRONG_GEOMETRY,
            BlockStatus.WRONG_NUMBER);
    var shorter = ByteBuffer.wrap(bytes, OFFSET, LENGTH - 1);
    assertThat(ShardBlock.verify(shorter, POSITION.header(PAYLOAD), 9, KEY))
        .isEqualTo(BlockStatus.WRONG_LENGTH);
    assertThat(ShardBlock.verify(shorter, POSITION.header(PAYLOAD - 1), 9, KEY))
        .isEqualTo(BlockStatus.BAD_CHECKSUM);
  }

  @Test
  void detectsInvalidHeaderDespiteValidChecksum() {
    var length = block();
    length[OFFSET + 39]++;
    assertThat(verify(withUpdatedChecksum(length), POSITION)).isEqualTo(BlockStatus.WRONG_LENGTH);
    var reserved = block();
    reserved[OFFSET + 35] = 1;
    assertThat(verify(withUpdatedChecksum(reserved), POSITION)).isEqualTo(BlockStatus.BAD_RESERVED);
  }

  @Test
  void detectsBitFlips() {
    for (int bit = 0; bit < LENGTH * 8; bit++) {
      var bytes = block();
      bytes[OFFSET + bit / 8] ^= (byte) (1 << bit % 8);
      assertThat(verify(bytes, POSITION)).isIn(BlockStatus.BAD_CHECKSUM, BlockStatus.BAD_MAGIC);
    }
  }

  @Test
  void tagDetectsEveryBitFlipBehindValidChecksum() {
    for (int bit = 40 * 8; bit < LENGTH * 8; bit++) {
      var bytes = block();
      bytes[OFFSET + bit / 8] ^= (byte) (1 << bit % 8);
      assertThat(verify(withUpdatedChecksum(bytes), POSITION)).isEqualTo(BlockStatus.NOT_AUTHENTIC);
    }
  }

  @Test
  void tagIsBoundToPosition() {
    for (var other : otherPositions()) {
      var relabeled = block(other, KEY);
      System.arraycopy(block(), OFFSET, relabeled, OFFSET, 40);
      assertThat(verify(withUpdatedChecksum(relabeled), POSITION))
          .as("%s", other)
          .isEqualTo(BlockStatus.NOT_AUTHENTIC);
    }
  }

  @Test
  void rejectsStrippedTagAndTagOfAnotherCluster() {
    var stripped = block();
    BlockForgery.stripTag(stripped, OFFSET);
    assertThat(verify(stripped, POSITION)).isEqualTo(BlockStatus.NOT_AUTHENTIC);
    assertThat(verify(block(POSITION, ShardSamples.OTHER_KEY), POSITION))
        .isEqualTo(BlockStatus.NOT_AUTHENTIC);
  }

  @Test
  void rejectsZeroedBlock() {
    assertThat(verify(new byte[OFFSET + LENGTH], POSITION)).isEqualTo(BlockStatus.BAD_MAGIC);
  }

  /// The expected tags were computed with Python's `hmac` and `openssl mac`.
  @Test
  void eachPieceHasItsOwnTag() {
    assertThat(HexFormat.of().formatHex(fullBlock(), 40, 104))
        .isEqualTo(
            "401eefcb2a6750c6c370bdf2512b75b2"
                + "87cf68e1748fc2f9187e18dba93bc7b1"
                + "17d0e0930b4c1fecbb923e0543dfd643"
                + "fff0e18aec558950b74d327e872bc248");
  }

  @Test
  void rangeVerifiesExactlyThePiecesThatItTouches() {
    var bytes = fullBlock();
    bytes[HEADER + 2 * PIECE + 7] ^= 1;
    BlockForgery.updateChecksum(bytes, 0);

    assertThat(verifyRange(bytes, 0, 2 * PIECE)).isEqualTo(BlockStatus.GOOD);
    assertThat(verifyRange(bytes, 3 * PIECE, StripeLayout.PAYLOAD_BYTES))
        .isEqualTo(BlockStatus.GOOD);
    assertThat(verifyRange(bytes, 0, 2 * PIECE + 1)).isEqualTo(BlockStatus.NOT_AUTHENTIC);
    assertThat(verifyRange(bytes, 3 * PIECE - 1, 3 * PIECE + 1))
        .isEqualTo(BlockStatus.NOT_AUTHENTIC);
  }

  @Test
  void pieceCannotBeMovedWithItsTag() {
    var bytes = fullBlock();
    System.arraycopy(bytes, HEADER, bytes, HEADER + PIECE, PIECE);
    System.arraycopy(bytes, 40, bytes, 56, 16);
    BlockForgery.updateChecksum(bytes, 0);

    assertThat(verifyRange(bytes, PIECE, PIECE + 1)).isEqualTo(BlockStatus.NOT_AUTHENTIC);
  }

  private static byte[] fullBlock() {
    var bytes =
        ShardSamples.concat(new byte[HEADER], ShardSamples.data(StripeLayout.PAYLOAD_BYTES));
    ShardBlock.encodeHeader(bytes, 0, POSITION.header(StripeLayout.PAYLOAD_BYTES), 9, KEY);
    return bytes;
  }

  private static BlockStatus verifyRange(byte[] bytes, int from, int to) {
    return ShardBlock.verifyRange(
        ByteBuffer.wrap(bytes), POSITION.header(StripeLayout.PAYLOAD_BYTES), 9, KEY, from, to);
  }

  private static List<Position> otherPositions() {
    return List.of(
        new Position(OTHER_WRITE, 3, 4, 2, 9),
        new Position(WRITE, 2, 4, 2, 9),
        new Position(WRITE, 3, 5, 2, 9),
        new Position(WRITE, 3, 4, 1, 9),
        new Position(WRITE, 3, 4, 2, 8));
  }

  private static BlockStatus verify(byte[] bytes, Position position) {
    return ShardBlock.verify(
        ByteBuffer.wrap(bytes, OFFSET, LENGTH), position.header(PAYLOAD), position.number(), KEY);
  }

  private static byte[] withUpdatedChecksum(byte[] bytes) {
    var checksum = new CRC32C();
    checksum.update(bytes, OFFSET + 4, LENGTH - 4);
    ByteBuffer.wrap(bytes).putInt(OFFSET, (int) checksum.getValue());
    return bytes;
  }
}
