package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.SequentialFutures.AsyncAction;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalBodyCodec;
import io.kintsugi.metadata.journal.JournalCipher;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordSpan;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/// Reads inventoried journal records from their origins, in pages of a bounded decompressed size.
public final class JournalRecordReader {
  private static final int CHANGE_PAGE_CHARS = 5 << 19;

  /// Several records, which the catalog can load at the same time.
  private static final int SNAPSHOT_PAGE_CHARS = 7 << 20;

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final IoClass ioClass;

  public JournalRecordReader(RuntimeEnvironment env, KeyRing keys, IoClass ioClass) {
    this.env = env;
    this.keys = keys;
    this.ioClass = ioClass;
  }

  /// Passes on each change after `afterSeq` once, although the ascending spans may overlap.
  public Future<?> readChanges(
      long afterSeq, List<RecordSpan> path, AsyncAction<List<Change>> action) {
    var lastSeq = new AtomicLong(afterSeq);
    Function<JournalRecord, List<Change>> decode =
        record -> {
          long previous = lastSeq.getAndAccumulate(record.lastSeq(), Math::max);
          return record.lastSeq() <= previous
              ? List.of()
              : cipher(record)
                  .decryptChanges(JournalBodyCodec.decodeChanges(record.body()))
                  .stream()
                  .filter(change -> change.seq() > previous)
                  .toList();
        };
    return new Pager<>(CHANGE_PAGE_CHARS, decode, action).run(path);
  }

  /// Passes on the rows of a snapshot, as one list for each record.
  Future<?> readRows(RecordSpan snapshot, AsyncAction<List<List<SnapshotRow>>> action) {
    Function<JournalRecord, List<List<SnapshotRow>>> decode =
        record ->
            List.of(
                cipher(record)
                    .decryptRows(record.firstSeq(), JournalBodyCodec.decodeRows(record.body())));
    return new Pager<>(SNAPSHOT_PAGE_CHARS, decode, action).run(List.of(snapshot));
  }

  private JournalCipher cipher(JournalRecord record) {
    return new JournalCipher(keys, JournalBodyFormat.decodeClusterId(record.body()));
  }

  /// Reads each page while the action handles the one before, unless that holds a huge record.
  private final class Pager<T> {
    private final long maxChars;
    private final Function<JournalRecord, List<T>> decode;
    private final AsyncAction<List<T>> action;
    private final List<T> page = new ArrayList<>();
    private long chars;
    private Future<?> handled = Future.succeededFuture();

    Pager(long maxChars, Function<JournalRecord, List<T>> decode, AsyncAction<List<T>> action) {
      this.maxChars = maxChars;
      this.decode = decode;
      this.action = action;
    }

    Future<?> run(List<RecordSpan> spans) {
      return SequentialFutures.forEach(spans, this::readSpan)
          .compose(_ -> flush())
          .eventually(() -> handled)
          .compose(_ -> handled);
    }

    private Future<Void> readSpan(RecordSpan span) {
      var cursor =
          new RecordSpanCursor(
              (bytes, at, end) -> JournalRecord.decode(bytes, at, end, keys), span);
      return SequentialFutures.repeat(() -> {
        var range = new ReadJournal(span.file(), cursor.readOffset(), cursor.readBytes(), ioClass);
        var chunk =
            range.lengthBytes() == 0
                ? Future.succeededFuture(new byte[0])
                : JournalRequests.readFile(env, span.originId(), range)
                    .map(InlineBytes::toByteArray);
        return chunk
            .compose(bytes -> env.compute(() -> add(cursor.next(bytes, maxChars - chars))))
            .compose(full -> full ? flush() : Future.succeededFuture())
            .map(_ -> cursor.hasNext());
      });
    }

    /// Returns whether the page is full.
    private boolean add(List<JournalRecord> records) {
      for (var record : records) {
        chars += record.body().length();
        page.addAll(decode.apply(record));
      }
      return chars >= maxChars;
    }

    private Future<?> flush() {
      var entries = List.copyOf(page);
      var previous = handled;
      boolean huge = chars > 2L * SNAPSHOT_PAGE_CHARS;
      page.clear();
      chars = 0;
      handled = entries.isEmpty() ? previous : previous.compose(_ -> action.apply(entries));
      return huge ? handled : previous;
    }
  }
}
