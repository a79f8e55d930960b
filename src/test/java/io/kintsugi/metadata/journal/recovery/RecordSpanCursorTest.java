package io.kintsugi.metadata.journal.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordSpan;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class RecordSpanCursorTest {
  private static final String CLUSTER = "c".repeat(32);
  private static final KeyRing KEYS = KeyRing.of(ClusterKey.parse("5a".repeat(32)));

  private static byte[] file(String padding, long... seqs) {
    var body = JournalBodyFormat.encode(CLUSTER, List.of()) + padding;
    var out = new ByteArrayOutputStream();
    for (long seq : seqs) {
      var record = new JournalRecord(JournalRecord.Kind.CHANGES, 7, seq, seq, 1, body);
      out.writeBytes(record.encode(KEYS.current()));
    }
    return out.toByteArray();
  }

  private static byte[] read(byte[] file, long offset, int length) {
    return Arrays.copyOfRange(file, (int) offset, (int) Math.min(file.length, offset + length));
  }

  private static List<RecordSpan> index(byte[] file) {
    return index(file, CLUSTER);
  }

  private static List<RecordSpan> index(byte[] file, String clusterId) {
    var indexer =
        JournalFileIndexer.ofHeaders(KEYS, "disk", clusterId, new JournalFileName(7, 1, false));
    for (int length = JournalFileIndexer.CHUNK_BYTES; length > 0; ) {
      var chunk = read(file, indexer.offset(), length);
      length = indexer.index(chunk, chunk.length < length);
    }
    return indexer.changes();
  }

  private static List<List<Long>> pages(byte[] file, RecordSpan span) {
    var cursor = new RecordSpanCursor(JournalRecord::decodeUnauthenticated, span);
    var pages = new ArrayList<List<Long>>();
    while (cursor.hasNext()) {
      var records = cursor.next(read(file, cursor.readOffset(), cursor.readBytes()), 1 << 20);
      pages.add(records.stream().map(JournalRecord::lastSeq).toList());
    }
    pages.removeIf(List::isEmpty);
    return pages;
  }

  @Test
  void fileOfManyRecordsIsOneSpan() {
    var file = file("", LongStream.rangeClosed(1, 20_000).toArray());
    var spans = index(file);
    assertThat(spans).hasSize(1);
    assertThat(pages(file, spans.getFirst()).stream().mapToInt(List::size).sum()).isEqualTo(20_000);
    var last = spans.getFirst().slice(20_000, 20_000);
    assertThat(last.endOffset() - last.offset()).isEqualTo(file.length / 20_000);
  }

  @Test
  void repeatedChangeContinuesASpanAndAGapEndsIt() {
    var file = file("", 5, 6, 6, 7, 1, 2, 8);
    assertThat(index(file).stream().flatMap(span -> pages(file, span).stream()))
        .containsExactly(List.of(5L, 6L, 7L), List.of(1L, 2L), List.of(8L));
  }

  @Test
  void compressedRecordsOfAnotherClusterOrWithAForgedMacAreNotIndexed() {
    var file = file("x".repeat(1_000), 1, 2, 3);
    assertThat(index(file, "d".repeat(32))).isEmpty();

    file[file.length / 3 * 2 - 1] ^= 1;
    assertThat(index(file)).extracting(RecordSpan::lastSeq).containsExactly(1L, 3L);
  }

  @Test
  void pageIsBoundedAfterDecompression() {
    var file = file("x".repeat(600_000), 1, 2, 3);
    assertThat(pages(file, index(file).getFirst())).containsExactly(List.of(1L, 2L), List.of(3L));
  }

  @Test
  void readsRecordsThatAreLargerThanAChunk() {
    var noise = new byte[3 << 20];
    new Random(1).nextBytes(noise);
    var file = file(Base64.getEncoder().encodeToString(noise), 1, 2);
    assertThat(pages(file, index(file).getFirst())).containsExactly(List.of(1L), List.of(2L));
  }

  @Test
  void rejectsRecordsThatWereSwappedOrCutOffAfterIndexing() {
    var span = index(file("", 1, 2, 3)).getFirst();
    for (var forged : List.of(file("", 1, 3, 2), file("", 1, 2, 2), file("", 1, 2))) {
      assertThatThrownBy(() -> pages(forged, span)).hasMessageContaining("no longer valid");
    }
  }
}
