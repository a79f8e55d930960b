package io.kintsugi.common.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.crypto.tink.subtle.AesGcmHkdfStreaming;
import io.kintsugi.contract.model.object.ByteRange;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class CipherLayoutTest {
  @Test
  void sizesMatchTink() throws Exception {
    var tink = new AesGcmHkdfStreaming(new byte[32], "HmacSha256", 32, CipherLayout.CHUNK_BYTES, 0);
    assertThat(tink.getHeaderLength()).isEqualTo(CipherLayout.HEADER_BYTES);
    for (long base : new long[] {0, 5L << 30}) {
      for (long size = base; size < base + 40_000; size++) {
        long stored = CipherLayout.storedBytes(size);
        assertThat(stored).isEqualTo(tink.expectedCiphertextSize(size));
        assertThat(CipherLayout.plaintextBytes(stored)).isEqualTo(size);
      }
    }
  }

  @Test
  void partListMergesOnlyConsecutivePartsOfEqualSize() {
    var text = CipherLayout.format(new TreeMap<>(Map.of(1, 9L, 2, 9L, 3, 9L, 7, 9L, 8, 0L)));

    assertThat(text).isEqualTo("1-3:9,7-7:9,8-8:0");
    var layout = CipherLayout.parse(text);
    var plan = layout.plan(new ByteRange.Slice(0, 36));
    assertThat(plan.chunks()).extracting(c -> c.part().number()).containsExactly(1, 2, 3, 7, 8);
    assertThat(plan.header()).isNull();
    assertThat(plan.body()).isEqualTo(new ByteRange.Slice(0, layout.storedBytes()));
  }

  @Test
  void planIsMinimalAndWidenedRangeCoversBothInterpretations() {
    var layout = CipherLayout.parse("1-9999:5242880,10000-10000:17");
    long sizeBytes = 9999L * 5_242_880 + 17;
    var random = new Random(1);
    for (int round = 0; round < 200; round++) {
      long first = random.nextLong(sizeBytes);
      long last = Math.min(sizeBytes - 1, first + random.nextLong(1L << random.nextInt(25)));

      var plan = layout.plan(new ByteRange.Slice(first, last - first + 1));
      var widened = layout.widen(first, last);

      var start = plan.chunks().getFirst();
      var end = plan.chunks().getLast();
      assertThat(first - start.offset()).isBetween(0L, (long) CipherLayout.CHUNK_BYTES);
      assertThat(end.offset() + end.sizeBytes() - last)
          .isBetween(1L, (long) CipherLayout.CHUNK_BYTES);
      assertThat(widened.offset())
          .isLessThanOrEqualTo(Math.min(first, start.part().storedOffset()));
      assertThat(widened.offset() + widened.lengthBytes() - 1)
          .isGreaterThanOrEqualTo(Math.max(last, end.storedOffset() + end.storedBytes() - 1));
    }
    long lastStored = layout.storedBytes() - 1;
    var atEnd = layout.widen(lastStored, lastStored);
    assertThat(atEnd.offset() + atEnd.lengthBytes()).isEqualTo(layout.storedBytes());
  }
}
