package io.kintsugi.format;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.format.JournalRecord.Decoded;
import io.kintsugi.format.JournalRecord.Kind;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JournalRecordTest {
  private static final ClusterKey KEY = ClusterKey.parse("5a".repeat(32));
  private static final KeyRing KEYS = KeyRing.of(KEY);
  private static final JournalRecord RECORD =
      new JournalRecord(Kind.CHANGES, 7, 41, 43, 3, "{\"cluster\":\"ü\"}\n{}\n{}\n{}\n");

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
