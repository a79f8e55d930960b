package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.JournalRecord.Decoded;
import io.kintsugi.metadata.journal.recovery.JournalFileIndexer.RecordDecoder;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordSpan;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Decodes the records of a span, which the caller reads in chunks. It verifies them and their
/// order again, because the origin may since have put other authentic records in their place.
@Pure
public final class RecordSpanCursor {
  private final RecordDecoder decoder;
  private final RecordSpan span;
  private final JournalFileName name;
  private byte[] buffered = new byte[0];
  private long readOffset;
  private int missingBytes;

  /// The next change, or the next part of a snapshot.
  private long next;

  public RecordSpanCursor(RecordDecoder decoder, RecordSpan span) {
    this.decoder = decoder;
    this.span = span;
    name = JournalFileName.parse(span.file()).orElseThrow();
    readOffset = span.offset();
    next = name.snapshot() ? 0 : span.firstSeq();
  }

  public boolean hasNext() {
    return next <= span.lastSeq();
  }

  public long readOffset() {
    return readOffset;
  }

  /// Returns the size of the chunk at [#readOffset] that [#next] needs, which may be 0.
  public int readBytes() {
    int wanted = Math.max(missingBytes, JournalFileIndexer.CHUNK_BYTES - buffered.length);
    return (int) Math.min(wanted, span.endOffset() - readOffset);
  }

  /// Returns the next records, possibly none, until their bodies reach `maxChars`. Throws CORRUPT
  /// if they are not the indexed ones.
  public List<JournalRecord> next(byte[] chunk, long maxChars) {
    require(chunk.length == readBytes());
    readOffset += chunk.length;
    var bytes =
        ByteBuffer.allocate(buffered.length + chunk.length).put(buffered).put(chunk).array();
    var records = new ArrayList<JournalRecord>();
    int position = 0;
    long chars = 0;
    missingBytes = 0;
    while (hasNext() && chars < maxChars && missingBytes == 0) {
      switch (decoder.decode(bytes, position, bytes.length)) {
        case Decoded.Ok(var record, var length) -> {
          require(isExpected(record));
          position += length;
          if (record.lastSeq() >= next) {
            next = record.lastSeq() + 1;
            chars += record.body().length();
            records.add(record);
          }
        }
        case Decoded.Torn(var missing) when readOffset < span.endOffset() -> missingBytes = missing;
        default -> require(false);
      }
    }
    buffered = Arrays.copyOfRange(bytes, position, bytes.length);
    return records;
  }

  private boolean isExpected(JournalRecord record) {
    return record.instanceId() == name.instanceId()
        && (record.kind() != JournalRecord.Kind.CHANGES) == name.snapshot()
        && (name.snapshot()
            ? record.firstSeq() == span.firstSeq() && record.lastSeq() == next
            : record.firstSeq() <= next);
  }

  private void require(boolean valid) {
    if (!valid) {
      throw KintsugiException.of(
          FailureCode.CORRUPT,
          "Journal record is no longer valid: " + span.originId() + " " + span.file());
    }
  }
}
