package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class PackRecordTest {
  private static final WriteId ID = new WriteId(0x0123456789abcdefL, 7);
  private static final ShardHeader HEADER =
      ShardHeader.of(ID, 1, new StripeLayout(new ErasureGeometry(2, 1), 1000), 700);
  private static final StoragePaths.ShardName NAME =
      new StoragePaths.ShardName(ID, 1, new WriteId(9, 9));

  @Test
  void packNameConsistsOfSessionAndNumber() {
    var name = new PackName(0xabcdL, 12);
    assertThat(name.path()).isEqualTo("packs/000000000000abcd-12");
    assertThat(PackName.parse(name.path())).contains(name);
    assertThat(PackName.parseFileName("ffffffffffffffff-0")).contains(new PackName(-1, 0));
    for (var invalid :
        List.of(
            "packs/000000000000abcd",
            "packs/000000000000abcd-",
            "packs/000000000000abcd-01",
            "packs/000000000000abcd--1",
            "packs/000000000000ABCD-1",
            "packs/abcd-1",
            "packs/000000000000abcd-99999999999999999999",
            "packs/../000000000000abcd-1",
            "000000000000abcd-1",
            "objects/000000000000abcd-1",
            "")) {
      assertThat(PackName.parse(invalid)).as(invalid).isEmpty();
    }
    assertThatThrownBy(() -> new PackName(1, -1)).isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void recordOmitsHeaderPadding() {
    assertThat(PackRecord.recordBytes(HEADER)).isEqualTo(128 + 128 + 500 + 700);
    assertThat(PackRecord.fileBytes(PackRecord.recordBytes(HEADER))).isEqualTo(HEADER.fileBytes());
    assertThat(PackRecord.fileBytes(127)).isEqualTo(127);
    assertThat(PackRecord.fileBytes(128)).isEqualTo(4096);
    assertThat(PackRecord.toRecordOffset(127)).isEqualTo(127);
    assertThat(PackRecord.toRecordOffset(4096)).isEqualTo(128);
    assertThat(PackRecord.toRecordOffset(5000)).isEqualTo(1032);
    assertThatThrownBy(() -> PackRecord.toRecordOffset(128))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> PackRecord.toRecordOffset(4095))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void recordsAreAlignedTo64Bytes() {
    assertThat(PackRecord.alignUp(0)).isZero();
    assertThat(PackRecord.alignUp(1)).isEqualTo(64);
    assertThat(PackRecord.alignUp(64)).isEqualTo(64);
    assertThat(PackRecord.alignUp(65)).isEqualTo(128);
    assertThat(PackRecord.isValidRange(0, 1)).isTrue();
    assertThat(PackRecord.isValidRange(64, 1000)).isTrue();
    assertThat(PackRecord.isValidRange(63, 1000)).isFalse();
    assertThat(PackRecord.isValidRange(-64, 1000)).isFalse();
    assertThat(PackRecord.isValidRange(64, 0)).isFalse();
    assertThat(PackRecord.isValidRange(Long.MAX_VALUE & -64, 1)).isFalse();
    assertThat(PackRecord.isValidRange(0, Long.MAX_VALUE)).isFalse();
  }

  @Test
  void validateRejectsMismatchedRecord() {
    var head = HEADER.encode();
    long size = PackRecord.recordBytes(HEADER);
    assertThat(PackRecord.validate(NAME, head, size)).isNull();
    assertThat(PackRecord.validate(NAME, head, size + 1)).contains("instead of " + size);
    assertThat(PackRecord.validate(NAME, HEADER.withIndex(2).encode(), size))
        .contains("another index, 2");
    assertThat(PackRecord.validate(NAME, Arrays.copyOf(head, 100), 100)).contains("truncated");
    var other = new StoragePaths.ShardName(new WriteId(1, 1), 1, NAME.attemptId());
    assertThat(PackRecord.validate(other, head, size)).contains("another write, " + ID);
    for (int pos = 0; pos < head.length; pos++) {
      var flipped = head.clone();
      flipped[pos] ^= 1;
      assertThat(PackRecord.validate(NAME, flipped, size)).as("byte %s", pos).isNotNull();
    }
  }
}
