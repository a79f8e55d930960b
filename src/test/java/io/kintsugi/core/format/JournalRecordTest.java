package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.JournalRecord.Decoded;
import io.kintsugi.core.format.JournalRecord.Kind;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class JournalRecordTest {
  private static final ClusterKey KEY = ClusterKey.parse("5a".repeat(32));
  private static final KeyRing KEYS = KeyRing.of(KEY);
  private static final JournalRecord RECORD =
      new JournalRecord(Kind.CHANGES, 7, 41, 43, 3, "{\"cluster\":\"ü\"}\n{}\n{}\n{}\n");
  private static final String REPETITIVE_BODY = "{\"kind\":\"übertragen\"}\n".repeat(1000);

  @Test
  void roundTrips() {
    var bytes = RECORD.encode(KEY);
    assertThat(JournalRecord.decode(bytes, 0, bytes.length, KEYS))
        .isEqualTo(new Decoded.Ok(RECORD, bytes.length));
    var shifted = new byte[bytes.length + 20];
    System.arraycopy(bytes, 0, shifted, 10, bytes.length);
    assertThat(JournalRecord.decode(shifted, 10, shifted.length, KEYS))
        .isEqualTo(new Decoded.Ok(RECORD, bytes.length));
  }

  @ParameterizedTest
  @EnumSource(names = {"CHANGES", "SNAPSHOT_PIECE"})
  void compressesChangesAndSnapshotRows(Kind kind) {
    var record = new JournalRecord(kind, 7, 1, 1000, 1000, REPETITIVE_BODY);
    var bytes = record.encode(KEY);
    assertThat(bytes.length).isLessThan(REPETITIVE_BODY.length() / 10);
    assertThat(JournalRecord.decode(bytes, 0, bytes.length, KEYS))
        .isEqualTo(new Decoded.Ok(record, bytes.length));
  }

  /// Without the key, the header's claim about the plain size cannot be trusted.
  @ParameterizedTest
  @ValueSource(ints = {-1, 0, 100, 1_000_000, Integer.MAX_VALUE})
  void compressedBodyOfAnotherSizeIsCorrupt(int plainBytes) {
    var bytes = new JournalRecord(Kind.CHANGES, 7, 1, 1000, 1000, REPETITIVE_BODY).encode(KEY);
    int checksumOffset = bytes.length - JournalRecord.TRAILER_BYTES;
    var fields = ByteBuffer.wrap(bytes).putInt(52, plainBytes);
    var checksum = new CRC32C();
    checksum.update(bytes, 0, checksumOffset);
    fields.putInt(checksumOffset, (int) checksum.getValue());
    assertThat(JournalRecord.decodeUnauthenticated(bytes, 0, bytes.length))
        .isEqualTo(new Decoded.Corrupt("invalid compressed body"));
  }

  @Test
  void truncatedRecordIsTorn() {
    var bytes = RECORD.encode(KEY);
    for (int end = 0; end < bytes.length; end++) {
      assertThat(JournalRecord.decode(bytes, 0, end, KEYS)).isInstanceOf(Decoded.Torn.class);
    }
  }

  @Test
  void recordWithZeroTrailerIsUnfinished() {
    var bytes = RECORD.encode(KEY);
    for (int end : new int[] {20, 66, bytes.length - JournalRecord.TRAILER_BYTES}) {
      var truncated = Arrays.copyOf(Arrays.copyOf(bytes, end), bytes.length + 1000);
      assertThat(JournalRecord.decode(truncated, 0, truncated.length, KEYS))
          .isEqualTo(new Decoded.Unfinished());
      assertThat(JournalRecord.isBlank(truncated, end, truncated.length)).isTrue();
      assertThat(JournalRecord.isBlank(truncated, 0, truncated.length)).isFalse();
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void detectsBitFlips(long seed) {
    var random = new Random(seed);
    for (int i = 0; i < 500; i++) {
      var bytes = RECORD.encode(KEY);
      bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
      assertThat(JournalRecord.decode(bytes, 0, bytes.length, KEYS))
          .isNotInstanceOf(Decoded.Ok.class);
    }
  }

  @Test
  void recordSignedWithOtherKeyIsUnknown() {
    var bytes = RECORD.encode(ClusterKey.parse("6b".repeat(32)));
    assertThat(JournalRecord.decode(bytes, 0, bytes.length, KEYS))
        .isInstanceOf(Decoded.Unknown.class);
  }

  @Test
  void findsCompleteOrTruncatedMagic() {
    var bytes = RECORD.encode(KEY);
    var noise = Arrays.copyOf(new byte[] {1, 2, 3}, 3 + bytes.length);
    System.arraycopy(bytes, 0, noise, 3, bytes.length);
    assertThat(JournalRecord.findNextMagic(noise, 0)).isEqualTo(3);
    assertThat(JournalRecord.findNextMagic(noise, 4)).isEqualTo(noise.length);
    assertThat(JournalRecord.findNextMagic(Arrays.copyOf(noise, 6), 0)).isEqualTo(3);
  }

  @Test
  void parsesOnlyJournalFileNames() {
    for (var name :
        new JournalFileName[] {
          new JournalFileName(-1, 1, false), new JournalFileName(5, 9, true)
        }) {
      assertThat(JournalFileName.parse(name.fileName())).contains(name);
    }
    assertThat(JournalFileName.parse("notes.txt")).isEmpty();
    assertThat(JournalFileName.parse("../journal")).isEmpty();
  }
}
