package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalBodyCodec;
import io.kintsugi.metadata.journal.JournalCipher;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordLocation;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/// Reads an inventoried journal record from its origin, verifies its MAC again and decodes it.
final class JournalRecordReader {
  /// Limits a group both as it is stored and after decompression.
  private static final int MAX_GROUP_BYTES = 2 << 20;

  private final RuntimeEnvironment env;
  private final KeyRing keys;

  JournalRecordReader(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  /// Groups records that follow each other in one file, so that each group takes a single read. A
  /// journal that was written slowly has one record per change.
  static List<List<RecordLocation>> groupAdjacent(List<RecordLocation> records) {
    var groups = new ArrayList<List<RecordLocation>>();
    long groupChars = 0;
    for (var record : records) {
      groupChars += record.bodyChars();
      if (groups.isEmpty()
          || groupChars > MAX_GROUP_BYTES
          || !continues(groups.getLast(), record)) {
        groups.add(new ArrayList<>());
        groupChars = record.bodyChars();
      }
      groups.getLast().add(record);
    }
    return groups;
  }

  private static boolean continues(List<RecordLocation> group, RecordLocation next) {
    var last = group.getLast();
    return last.originId().equals(next.originId())
        && last.file().equals(next.file())
        && last.offset() + last.bytes() <= next.offset()
        && next.offset() + next.bytes() - group.getFirst().offset() <= MAX_GROUP_BYTES;
  }

  /// Reads one group of [#groupAdjacent].
  Future<List<Change>> readChanges(List<RecordLocation> group) {
    return read(
        group,
        record -> cipher(record).decryptChanges(JournalBodyCodec.decodeChanges(record.body())));
  }

  Future<List<SnapshotRow>> readRows(RecordLocation location) {
    return read(
        List.of(location),
        record ->
            cipher(record)
                .decryptRows(record.firstSeq(), JournalBodyCodec.decodeRows(record.body())));
  }

  private JournalCipher cipher(JournalRecord record) {
    return new JournalCipher(keys, JournalBodyFormat.decodeClusterId(record.body()));
  }

  private <T> Future<List<T>> read(
      List<RecordLocation> group, Function<JournalRecord, List<T>> decodeEntries) {
    var first = group.getFirst();
    int lengthBytes = (int) (group.getLast().offset() - first.offset()) + group.getLast().bytes();
    return JournalRequests.readFile(
            env, first.originId(), first.file(), first.offset(), lengthBytes)
        .compose(response -> {
          var bytes = response.toByteArray();
          return env.compute(() ->
              group.stream()
                  .map(location ->
                      verify(location, bytes, (int) (location.offset() - first.offset())))
                  .flatMap(record -> decodeEntries.apply(record).stream())
                  .toList());
        });
  }

  private JournalRecord verify(RecordLocation location, byte[] bytes, int position) {
    if (position + location.bytes() <= bytes.length
        && JournalRecord.decode(bytes, position, position + location.bytes(), keys)
            instanceof JournalRecord.Decoded.Ok(var record, var length)
        && length == location.bytes()
        && isInventoried(record, location)) {
      return record;
    }
    throw KintsugiException.of(
        FailureCode.CORRUPT,
        "Journal record is no longer valid: "
            + location.originId()
            + " "
            + location.file()
            + " at offset "
            + location.offset());
  }

  /// The origin may since have put another authentic record in its place.
  private static boolean isInventoried(JournalRecord record, RecordLocation location) {
    var file = JournalFileName.parse(location.file()).orElseThrow();
    return record.instanceId() == file.instanceId()
        && (record.kind() != JournalRecord.Kind.CHANGES) == file.snapshot()
        && record.firstSeq() == location.firstSeq()
        && record.lastSeq() == location.lastSeq();
  }
}
