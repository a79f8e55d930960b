package io.kintsugi.metadata.journal;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.Pure;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.changelog.StoredChange;
import io.kintsugi.core.changelog.StoredSnapshotRow;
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
