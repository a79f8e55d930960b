package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.catalog.CatalogRetainedContract.MakeUndoable;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.VersionUndoable;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;

/// Marks the versions that the node removes by inference instead of on a client's request.
///
/// Whatever removes a marked version retains it for at least [#PERIOD], even in a bucket without
/// soft delete. The mark is a journaled change that precedes the removal, so a replay comes to the
/// same result, also for an overwrite that a rebuild imports from shard footers.
public final class UndoableVersions {
  static final Duration PERIOD = Duration.ofDays(7);

  private static final String MARK =
      "UPDATE version SET undoable = true WHERE version_id = ANY($1::uuid[]) AND deleted_seq IS NULL";

  private static final String MARK_ONE =
      MARK + " AND NOT undoable AND key = $3 AND bucket_id = (SELECT find_bucket($2, NULL))";

  private UndoableVersions() {}

  /// The caller has locked the keys, or a concurrent removal could see the mark for the version's
  /// row but not for its segments.
  public static Future<?> mark(SqlConnection tx, List<UUID> versionIds) {
    return versionIds.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, MARK, (Object) versionIds.toArray(UUID[]::new));
  }

  static Future<EmptyResponse> markOne(Database db, MakeUndoable request) {
    SqlIds.requireText("bucket", request.bucket());
    SqlIds.requireText("key", request.key());
    var ids = new UUID[] {SqlIds.uuid(request.versionId())};
    var change = new VersionUndoable(request.bucket(), request.key(), request.versionId());
    return db.inTransaction(tx ->
        ObjectRowMapper.lockExistingBucket(tx, request.bucket())
            .compose(_ ->
                ObjectRowMapper.lockHeads(
                    tx, Stream.of(new ObjectRowMapper.BucketKey(request.bucket(), request.key()))))
            .compose(_ -> Database.run(tx, MARK_ONE, ids, request.bucket(), request.key()))
            .compose(marked ->
                marked.rowCount() == 0
                    ? Future.<Void>succeededFuture()
                    : ChangeSequencer.appendOne(tx, ChangeKind.VERSION_UNDOABLE, change))
            .map(new EmptyResponse()));
  }
}
