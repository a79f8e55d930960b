package io.kintsugi.catalog.recovery;

import io.kintsugi.catalog.changelog.format.ObjectChanges.ObjectCommitted;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.object.SegmentRowMapper;
import io.kintsugi.catalog.recovery.VersionReplayer.ReplayedVersion;
import io.kintsugi.common.stored.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.core.JsonCodec;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;

/// Replays a batch of journaled object commits with distinct keys.
final class ObjectCommitReplayer {
  private final SqlConnection tx;
  private final VersionReplayer versions = new VersionReplayer();
  private final SegmentRowMapper segments = new SegmentRowMapper();
  private final SegmentCommitTimes times = new SegmentCommitTimes();

  ObjectCommitReplayer(SqlConnection tx, List<Change> changes) {
    this.tx = tx;
    changes.forEach(this::add);
  }

  private void add(Change change) {
    var entry = JsonCodec.decode(change.bodyJson(), ObjectCommitted.class);
    versions.add(
        change,
        new ReplayedVersion(
            entry.bucket(),
            entry.key(),
            entry.versionId(),
            StoredObjectMapper.fromStored(entry.info()),
            entry.segments().size(),
            List.of(),
            false,
            entry.nullVersion(),
            entry.deletedVersionIds()));
    var added = StoredObjectMapper.fromStored(entry.segments());
    segments.add(SqlIds.uuid(entry.versionId()), added);
    times.add(added, ChangeReplayer.timeOf(change));
  }

  Future<Void> apply() {
    return versions
        .apply(tx)
        .compose(_ -> segments.insert(tx))
        .compose(_ -> times.apply(tx))
        .mapEmpty();
  }
}
