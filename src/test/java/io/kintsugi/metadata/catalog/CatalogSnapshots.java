package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogJournalContract.CREATE_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_SNAPSHOT;

import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import java.util.ArrayList;
import java.util.List;

/// Reads whole snapshots as the journal does.
public final class CatalogSnapshots {
  public record Snapshot(long seq, List<SnapshotRow> rows) {}

  private CatalogSnapshots() {}

  public static Snapshot take(CatalogFixture catalog) {
    return take(catalog, 1_000, () -> {});
  }

  public static Snapshot take(CatalogFixture catalog, int pageRows, Runnable beforeEachPage) {
    var created = catalog.call(CREATE_SNAPSHOT, new CreateSnapshot());
    var rows = new ArrayList<SnapshotRow>();
    Long next = 0L;
    while (next != null) {
      beforeEachPage.run();
      var page =
          catalog.call(
              READ_SNAPSHOT, new ReadSnapshot(created.snapshotId(), next, pageRows, 1 << 20));
      rows.addAll(page.rows());
      next = page.nextAfter();
    }
    return new Snapshot(created.seq(), rows);
  }
}
