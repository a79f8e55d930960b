package io.kintsugi.format;

import static io.kintsugi.format.ShardSamples.OTHER_WRITE;
import static io.kintsugi.format.ShardSamples.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.format.ShardBlock.BlockStatus;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

final class ShardBlockTest {
  private static final int PAYLOAD = 100;
  private static final int OFFSET = 10;
  private static final int LENGTH = 64 + PAYLOAD;

  private static byte[] block() {
    var bytes = new byte[OFFSET + LENGTH + 5];
    System.arraycopy(ShardSamples.data(PAYLOAD), 0, bytes, OFFSET + 64, PAYLOAD);
    ShardBlock.encodeHeader(bytes, OFFSET, WRITE, 3, 4, 2, 9, PAYLOAD);
    return bytes;
  }

  @Test
  void layoutMatchesSpecification() {
    assertThat(HexFormat.of().formatHex(block(), OFFSET + 4, OFFSET + 64))
        .isEqualTo(
            "4b54424b" // KTBK
                + "0000000000000009" // number
                + "0123456789abcdeffedcba9876543210"
                + "03040200" // index, k, m
                + "00000064" // payload bytes
                + "00".repeat(24));
  }

  @Test
  void detectsMisplacedBlock() {
    var bytes = block();
    assertThat(verify(bytes, WRITE, 3, 4, 2, 9)).isEqualTo(BlockStatus.GOOD);
    assertThat(verify(bytes, OTHER_WRITE, 3, 4, 2, 9)).isEqualTo(BlockStatus.WRONG_WRITE);
    assertThat(verify(bytes, WRITE, 2, 4, 2, 9)).isEqualTo(BlockStatus.WRONG_INDEX);
    assertThat(verify(bytes, WRITE, 3, 5, 2, 9)).isEqualTo(BlockStatus.WRONG_GEOMETRY);
    assertThat(verify(bytes, WRITE, 3, 4, 1, 9)).isEqualTo(BlockStatus.WRONG_GEOMETRY);
    assertThat(verify(bytes, WRITE, 3, 4, 2, 8)).isEqualTo(BlockStatus.WRONG_NUMBER);
    assertThat(ShardBlock.verify(bytes, OFFSET, LENGTH - 1, WRITE, 3, 4, 2, 9, PAYLOAD))
        .isEqualTo(BlockStatus.WRONG_LENGTH);
    assertThat(ShardBlock.verify(bytes, OFFSET, LENGTH - 1, WRITE, 3, 4, 2, 9, PAYLOAD - 1))
        .isEqualTo(BlockStatus.BAD_CHECKSUM);
  }

  @Test
  void detectsInvalidHeaderDespiteValidChecksum() {
    var length = block();
    length[OFFSET + 39]++;
    assertThat(verify(withUpdatedChecksum(length), WRITE, 3, 4, 2, 9))
        .isEqualTo(BlockStatus.WRONG_LENGTH);
    for (int reserved : new int[] {35, 40, 47, 48, 55, 56, 63}) {
      var bytes = block();
      bytes[OFFSET + reserved] = 1;
      assertThat(verify(withUpdatedChecksum(bytes), WRITE, 3, 4, 2, 9))
          .isEqualTo(BlockStatus.BAD_RESERVED);
    }
  }

  @Test
  void detectsBitFlips() {
    for (int bit = 0; bit < LENGTH * 8; bit++) {
      var bytes = block();
      bytes[OFFSET + bit / 8] ^= (byte) (1 << bit % 8);
      assertThat(verify(bytes, WRITE, 3, 4, 2, 9))
          .isIn(BlockStatus.BAD_CHECKSUM, BlockStatus.BAD_MAGIC);
    }
  }

  @Test
  void rejectsZeroedBlock() {
    assertThat(verify(new byte[OFFSET + LENGTH], WRITE, 3, 4, 2, 9))
        .isEqualTo(BlockStatus.BAD_MAGIC);
  }

  private static BlockStatus verify(
      byte[] bytes, WriteId id, int index, int k, int m, long number) {
    return ShardBlock.verify(bytes, OFFSET, LENGTH, id, index, k, m, number, PAYLOAD);
  }

  private static byte[] withUpdatedChecksum(byte[] bytes) {
    var checksum = new CRC32C();
    checksum.update(bytes, OFFSET + 4, LENGTH - 4);
    ByteBuffer.wrap(bytes).putInt(OFFSET, (int) checksum.getValue());
    return bytes;
  }
}
