package io.kintsugi.tool.extract;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.changelog.StoredChange;
import io.kintsugi.core.changelog.StoredSnapshotRow;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.metadata.journal.JournalCipher;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.metadata.journal.recovery.JournalCoverage;
import io.kintsugi.metadata.journal.recovery.JournalFileIndexer;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordSpan;
import io.kintsugi.metadata.journal.recovery.JournalInventory.Snapshot;
import io.kintsugi.metadata.journal.recovery.RecordSpanCursor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Reads the newest snapshot and the later changes into a [StoreIndex]. Unlike a rebuild, it never
/// stops at damage: it continues and describes what is missing.
final class JournalLoader {
  private static final String PHASE = "Reading the journal";
  private static final int MAX_LISTED_DOUBTS = 10;

  private final OriginSet origins;
  private final StoreIndex index;
  private final ExtractListener listener;
  private final @Nullable JournalCipher cipher;
  private final Map<Long, List<RecordSpan>> recordsByInstance = new TreeMap<>();
  private final List<Snapshot> snapshots = new ArrayList<>();
  private final Map<String, Path> rootsByName = new HashMap<>();
  private final Set<String> doubts = new LinkedHashSet<>();
  private long seq;

  JournalLoader(OriginSet origins, StoreIndex index, ExtractListener listener) {
    this.origins = origins;
    this.index = index;
    this.listener = listener;
    var keys = origins.keys();
    cipher = keys == null ? null : new JournalCipher(keys, origins.clusterId());
  }

  /// Returns the reasons why the index may differ from the catalog.
  ///
  /// @param bucket the only bucket whose objects are needed, or null for all
  List<String> load(@Nullable String bucket) {
    listener.onProgress(PHASE, 0, "");
    for (var origin : origins.origins()) {
      rootsByName.put(origin.root().toString(), origin.root());
      origin.forEachEntry(
          origin.root().resolve(JournalFileName.DIRECTORY),
          listener,
          file ->
              JournalFileName.parse(file.getFileName().toString())
                  .ifPresent(name -> indexFile(origin, file, name)));
    }
    discardAbandonedHistories();
    var applier = new JournalApplier(index, bucket);
    boolean gapBefore = !index.isJournalComplete();
    replay(applier);
    if (applier.mayHaveSkippedWanted()) {
      index.clear();
      if (gapBefore) {
        index.markGap();
      }
      replay(new JournalApplier(index, null));
    }
    checkEnd();
    return List.copyOf(doubts);
  }

  private void replay(JournalApplier applier) {
    var snapshot = snapshots.stream().max(Comparator.comparingLong(Snapshot::seq)).orElse(null);
    var parts = snapshot == null ? List.<RecordSpan>of() : List.of(snapshot.records());
    seq = snapshot == null ? 0 : snapshot.seq();
    var path =
        JournalCoverage.replayPath(
            seq + 1, recordsByInstance.values().stream().flatMap(List::stream).toList());
    double total = parts.size() + path.size();
    int done = 0;
    for (var part : parts) {
      readLines(
          part,
          line -> {
            if (!applier.skipRow(line)) {
              applyRow(applier, seq, JsonCodec.decode(line, StoredSnapshotRow.class));
            }
          });
      listener.onProgress(PHASE, ++done / total, "");
    }
    for (var record : path) {
      long last = record.lastSeq();
      var due = record.slice(Math.clamp(seq + 1, record.firstSeq(), last), last);
      readLines(due, line -> applyLine(applier, line, last));
      listener.onProgress(PHASE, ++done / total, "");
    }
  }

  /// With the key, only the copy that is replayed has to be decompressed.
  private void indexFile(SourceDisk origin, Path file, JournalFileName name) {
    var keys = origins.keys();
    var root = origin.root().toString();
    var indexer =
        keys == null
            ? new JournalFileIndexer(origins::decodeRecord, root, origins.clusterId(), name)
            : JournalFileIndexer.ofHeaders(keys, root, origins.clusterId(), name);
    try (var source = origins.openFile(file)) {
      int length = JournalFileIndexer.CHUNK_BYTES;
      while (length > 0) {
        var chunk = source.read(indexer.offset(), length);
        length = indexer.index(chunk, chunk.length < length);
      }
    } catch (IOException | RuntimeException e) {
      listener.onWarning("Cannot read " + file + ": " + ExtractException.describe(e) + ".");
    }
    if (indexer.rejection() != null) {
      listener.onWarning("Skipped an invalid journal record: " + indexer.rejection() + ".");
    }
    recordsByInstance
        .computeIfAbsent(name.instanceId(), _ -> new ArrayList<>())
        .addAll(indexer.changes());
    var snapshot = indexer.snapshot();
    if (snapshot != null) {
      snapshots.add(snapshot);
    }
  }

  /// A disk that was absent during a rebuild holds changes that the store has abandoned. Where two
  /// processes disagree about their last common change, the one that wrote it later is followed.
  private void discardAbandonedHistories() {
    var spans = new HashMap<Long, JournalCoverage.Span>();
    recordsByInstance.values().removeIf(List::isEmpty);
    recordsByInstance.forEach((instance, records) ->
        spans.put(
            instance,
            new JournalCoverage.Span(
                records.stream().mapToLong(RecordSpan::firstSeq).min().orElseThrow(),
                records.stream().mapToLong(RecordSpan::lastSeq).max().orElseThrow())));
    spans.forEach((instance, span) ->
        spans.forEach((other, otherSpan) -> {
          long common = Math.min(span.last(), otherSpan.last());
          if (instance.equals(other) || common < Math.max(span.first(), otherSpan.first())) {
            return;
          }
          var change = findChange(instance, common);
          var otherChange = findChange(other, common);
          if (change != null && otherChange != null && change.at().isBefore(otherChange.at())) {
            addDoubt(
                "the disks hold two histories that differ at change "
                    + common
                    + "; the newer one was used");
            truncate(instance, otherSpan.first() - 1);
          }
        }));
  }

  private void truncate(long instance, long lastSeq) {
    var records = Objects.requireNonNull(recordsByInstance.get(instance));
    records.removeIf(record -> record.firstSeq() > lastSeq);
    records.replaceAll(span -> span.slice(span.firstSeq(), Math.min(span.lastSeq(), lastSeq)));
    snapshots.removeIf(snapshot ->
        snapshot.seq() > lastSeq
            && JournalFileName.parse(snapshot.file()).orElseThrow().instanceId() == instance);
  }

  private @Nullable StoredChange findChange(long instance, long wanted) {
    return recordsByInstance.getOrDefault(instance, List.of()).stream()
        .filter(record -> record.firstSeq() <= wanted && wanted <= record.lastSeq())
        .limit(1)
        .<StoredChange>mapMulti(
            (span, sink) -> read(span.slice(wanted, wanted), StoredChange.class, sink))
        .filter(change -> change.seq() == wanted)
        .findFirst()
        .orElse(null);
  }

  private <T extends Record> void read(RecordSpan location, Class<T> type, Consumer<T> action) {
    readLines(location, line -> action.accept(JsonCodec.decode(line, type)));
  }

  private void readLines(RecordSpan location, Consumer<String> action) {
    var file =
        Objects.requireNonNull(rootsByName.get(location.originId()))
            .resolve(JournalFileName.DIRECTORY)
            .resolve(location.file());
    var cursor = new RecordSpanCursor(decoderFor(location), location);
    try (var source = origins.openFile(file)) {
      var ahead = readAhead(source, cursor);
      while (ahead != null) {
        var lines = await(ahead);
        ahead = readAhead(source, cursor);
        lines.forEach(action);
      }
    } catch (IOException | IllegalArgumentException | KintsugiException e) {
      addGap("a record in " + file + " cannot be read: " + ExtractException.describe(e));
    }
  }

  /// Authenticates and decompresses the next records on another thread. Returns null at the end.
  private static @Nullable CompletableFuture<List<String>> readAhead(
      SourceFile source, RecordSpanCursor cursor) {
    if (!cursor.hasNext()) {
      return null;
    }
    return CompletableFuture.supplyAsync(() -> {
      try {
        var chunk = source.read(cursor.readOffset(), cursor.readBytes());
        var lines = new ArrayList<String>();
        for (var record : cursor.next(chunk, JournalFileIndexer.CHUNK_BYTES)) {
          lines.addAll(JournalBodyFormat.entryLines(record.body()));
        }
        return lines;
      } catch (IOException e) {
        throw new CompletionException(e);
      }
    });
  }

  private static List<String> await(CompletableFuture<List<String>> lines) throws IOException {
    try {
      return lines.join();
    } catch (CompletionException e) {
      switch (e.getCause()) {
        case IOException cause -> throw cause;
        case RuntimeException cause -> throw cause;
        case Error cause -> throw cause;
        case null, default -> throw e;
      }
    }
  }

  /// A file may begin long before the span. With the key, those records are not decompressed.
  private JournalFileIndexer.RecordDecoder decoderFor(RecordSpan span) {
    var keys = origins.keys();
    var reached = new AtomicBoolean();
    return (bytes, at, end) -> {
      if (keys != null
          && !reached.get()
          && JournalRecord.decodeHeader(bytes, at, end, keys)
              instanceof JournalRecord.Decoded.Ok head) {
        if (head.record().kind() == JournalRecord.Kind.CHANGES
            && head.record().lastSeq() < span.firstSeq()) {
          return head;
        }
        reached.set(true);
      }
      return origins.decodeRecord(bytes, at, end);
    };
  }

  // Without the key, an entry can contain anything, so other exceptions mean that it is invalid.
  private void applyRow(JournalApplier applier, long snapshotSeq, StoredSnapshotRow row) {
    try {
      var json =
          cipher == null ? row.rowJson() : cipher.revealRowDigests(snapshotSeq, row.rowJson());
      applier.applyRow(new StoredSnapshotRow(row.table(), json));
    } catch (ExtractException e) {
      throw e;
    } catch (RuntimeException _) {
      addGap("a snapshot row is invalid");
    }
  }

  private void applyLine(JournalApplier applier, String line, long lastSeq) {
    var head = LinePrefix.CHANGE.read(line);
    if (head.size() >= 2
        && head.getFirst().equals(Long.toString(seq + 1))
        && seq < lastSeq
        && applier.skipsChange(ChangeKind.of(head.get(1)), head.size() == 4 ? head.get(3) : null)) {
      seq++;
      return;
    }
    var change = JsonCodec.decode(line, StoredChange.class);
    if (isDue(change.seq(), lastSeq)) {
      advanceTo(change.seq());
      applyChange(applier, change);
    }
  }

  private boolean isDue(long changeSeq, long lastSeq) {
    return changeSeq > seq && changeSeq <= lastSeq;
  }

  private void advanceTo(long nextSeq) {
    if (nextSeq > seq + 1) {
      addGap(
          "changes "
              + new JournalCoverage.Span(seq + 1, nextSeq - 1)
              + " are on none of the disks");
    }
    seq = nextSeq;
  }

  private void applyChange(JournalApplier applier, StoredChange change) {
    try {
      var json =
          cipher == null ? change.bodyJson() : cipher.revealChangeDigests(seq, change.bodyJson());
      if (!applier.applyChange(new StoredChange(seq, change.kind(), change.at(), json))) {
        addDoubt("a newer version of Kintsugi wrote changes that this one does not know");
      }
    } catch (ExtractException e) {
      throw e;
    } catch (RuntimeException _) {
      addGap("change " + seq + " is invalid");
    }
  }

  private void checkEnd() {
    var membership = origins.membership();
    if (seq == 0) {
      addGap("none of the disks holds a journal");
    } else if (membership != null) {
      if (membership.seq() > seq) {
        addGap("it ends at change " + seq + ", but change " + membership.seq() + " was written");
      }
      var unread = membership.possiblyNewerMembers(origins::wasRead);
      if (!unread.isEmpty()) {
        addGap(
            "later changes may be on the origins "
                + unread.stream().map(PoolMembership.Member::id).toList());
      }
    }
  }

  private void addGap(String description) {
    index.markGap();
    addDoubt(description);
  }

  private void addDoubt(String description) {
    doubts.add(doubts.size() < MAX_LISTED_DOUBTS ? description : "and more");
  }
}
