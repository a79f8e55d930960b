package io.kintsugi.metadata.journal.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordLocation;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class JournalRecordReaderTest {
  private static RecordLocation record(String origin, String file, long offset) {
    return new RecordLocation(origin, file, offset, 1024, 924, offset, offset);
  }

  @Test
  void smallRecordsShareReadsOfBoundedSize() {
    var records = LongStream.range(0, 5_000).mapToObj(n -> record("a", "f", n * 1024)).toList();

    assertThat(JournalRecordReader.groupAdjacent(records))
        .extracting(List::size)
        .containsExactly(2048, 2048, 904);
  }

  @Test
  void groupIsBoundedAfterDecompression() {
    var records =
        LongStream.range(0, 5)
            .mapToObj(n -> new RecordLocation("a", "f", n * 1024, 1024, 1 << 20, n, n))
            .toList();

    assertThat(JournalRecordReader.groupAdjacent(records))
        .extracting(List::size)
        .containsExactly(2, 2, 1);
  }

  @Test
  void groupEndsAtAnotherOriginAnotherFileOrAnEarlierOffset() {
    var records =
        List.of(
            record("a", "f", 0),
            record("b", "f", 1024),
            record("b", "g", 2048),
            record("b", "g", 0));

    assertThat(JournalRecordReader.groupAdjacent(records)).hasSize(4);
  }
}
