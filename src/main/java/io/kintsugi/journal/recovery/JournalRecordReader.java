package io.kintsugi.journal.recovery;

import io.kintsugi.catalog.changelog.format.JournalBodyFormat;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.JournalFileName;
import io.kintsugi.format.JournalRecord;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.JournalBodyCodec;
import io.kintsugi.journal.JournalCipher;
import io.kintsugi.journal.recovery.JournalInventory.RecordLocation;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Function;

/// Reads an inventoried journal record from its origin, verifies its MAC again and decodes it.
final class JournalRecordReader {
  private final RuntimeEnvironment env;
  private final KeyRing keys;

  JournalRecordReader(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  Future<List<Change>> readChanges(RecordLocation location) {
    return read(
        location,
        record -> cipher(record).decryptChanges(JournalBodyCodec.decodeChanges(record.body())));
  }

  Future<List<SnapshotRow>> readRows(RecordLocation location) {
    return read(
        location,
        record ->
            cipher(record)
                .decryptRows(record.firstSeq(), JournalBodyCodec.decodeRows(record.body())));
  }

  private JournalCipher cipher(JournalRecord record) {
    return new JournalCipher(keys, JournalBodyFormat.decodeClusterId(record.body()));
  }

  private <T> Future<List<T>> read(
      RecordLocation location, Function<JournalRecord, List<T>> decodeEntries) {
    return env.bus()
        .request(
            OriginJournalContract.READ_JOURNAL.at(location.originId()),
            new ReadJournal(location.file(), location.offset(), location.bytes()))
        .compose(response -> {
          var bytes = response.bytes().toByteArray();
          return env.compute(() -> decodeEntries.apply(verify(location, bytes)));
        });
  }

  private JournalRecord verify(RecordLocation location, byte[] bytes) {
    if (JournalRecord.decode(bytes, 0, bytes.length, keys)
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
