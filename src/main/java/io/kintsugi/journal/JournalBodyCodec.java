package io.kintsugi.journal;

import io.kintsugi.catalog.changelog.format.JournalBodyFormat;
import io.kintsugi.catalog.changelog.format.StoredChange;
import io.kintsugi.catalog.changelog.format.StoredSnapshotRow;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.Pure;
import java.util.List;

/// Converts between the catalog's changes or snapshot rows and the body of a journal record.
@Pure
public final class JournalBodyCodec {
  private JournalBodyCodec() {}

  public static String encodeChanges(String clusterId, List<Change> changes) {
    return JournalBodyFormat.encode(
        clusterId,
        changes.stream()
            .map(change ->
                new StoredChange(change.seq(), change.kind(), change.at(), change.bodyJson()))
            .toList());
  }

  public static String encodeRows(String clusterId, List<SnapshotRow> rows) {
    return JournalBodyFormat.encode(
        clusterId,
        rows.stream().map(row -> new StoredSnapshotRow(row.table(), row.rowJson())).toList());
  }

  public static List<Change> decodeChanges(String body) {
    return JournalBodyFormat.decodeEntries(body, StoredChange.class).stream()
        .map(change -> new Change(change.seq(), change.kind(), change.at(), change.bodyJson()))
        .toList();
  }

  public static List<SnapshotRow> decodeRows(String body) {
    return JournalBodyFormat.decodeEntries(body, StoredSnapshotRow.class).stream()
        .map(row -> new SnapshotRow(row.table(), row.rowJson()))
        .toList();
  }
}
