package io.kintsugi.metadata.catalog.recovery;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.ObjectCommitted;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.SegmentRowMapper;
import io.kintsugi.metadata.catalog.recovery.VersionReplayer.ReplayedVersion;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Replays a batch of journaled object commits with distinct keys.
final class ObjectCommitReplayer implements VersionChangeBatch {
  private final SqlConnection tx;
  private final VersionReplayer versions = new VersionReplayer();
  private final SegmentRowMapper segments = new SegmentRowMapper();
  private final Set<String> keys = new HashSet<>();

  ObjectCommitReplayer(SqlConnection tx) {
    this.tx = tx;
  }

  @Override
  public boolean tryAdd(Change change) {
    if (ChangeKind.of(change.kind()) != ChangeKind.OBJECT_COMMITTED) {
      return false;
    }
    var entry = JsonCodec.decode(change.bodyJson(), ObjectCommitted.class);
    if (!keys.add(entry.bucket() + "/" + entry.key())) {
      return false;
    }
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
    segments.add(
        SqlIds.uuid(entry.versionId()),
        StoredObjectMapper.fromStored(entry.segments()),
        ChangeReplayer.timeOf(change));
    return true;
  }

  @Override
  public Future<?> apply() {
    return versions.apply(tx).compose(_ -> segments.insert(tx));
  }
}
