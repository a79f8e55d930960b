package io.kintsugi.metadata.catalog.recovery;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TIME;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.ObjectChanges.VersionDeleted;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.object.ObjectDeleter;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;

/// Replays a batch of journaled deletions with distinct keys. Where the deleted version was
/// current, the newest remaining version of its key is promoted.
final class VersionDeletionReplayer {
  private static final String MARK_DELETED =
      "WITH removed(id, seq, at) AS (SELECT * FROM unnest($1::uuid[], $2::bigint[],"
          + " $3::timestamptz[])), "
          + ChangeSequencer.MARK_DELETED
          + " SELECT 1";

  private static final String RELEASE =
      """
      WITH deleted AS MATERIALIZED (
        SELECT owner AS id, ($2::timestamptz[])[array_position($1::uuid[], id)] AS at
          FROM release_versions($1::uuid[], false) WHERE dies)
      """
          + ChangeReplayer.MARK_SEGMENTS_DEAD;

  /// `OFFSET 0` keeps the lookup by key, which would otherwise scan the bucket before `ANALYZE`.
  private static final String FIND_CURRENT =
      """
      SELECT b.bucket_id, array_agg(u.key), array_agg(u.id)
        FROM unnest($1::text[], $2::text[], $3::uuid[]) AS u(bucket, key, id)
        JOIN bucket b ON b.name = u.bucket
       CROSS JOIN LATERAL (
         SELECT version_id FROM object WHERE bucket_id = b.bucket_id AND key = u.key OFFSET 0) o
       WHERE o.version_id = u.id GROUP BY b.bucket_id
      """;

  private final UnnestParameters deletions = new UnnestParameters(ID, LONG, TIME);
  private final UnnestParameters versions = new UnnestParameters(TEXT, TEXT, ID);

  void add(Change change, VersionDeleted entry) {
    var id = SqlIds.uuid(entry.versionId());
    deletions.add(id, change.seq(), ChangeReplayer.timeOf(change));
    versions.add(entry.bucket(), entry.key(), id);
  }

  /// Deletes or retains versions, each given by its id and the number and time of its change.
  static Future<?> markDeleted(SqlConnection tx, UnnestParameters deletions) {
    var values = deletions.values();
    return deletions.isEmpty()
        ? Future.succeededFuture()
        : Future.all(
            Database.run(tx, RELEASE, values[0], values[2]),
            Database.run(tx, "SELECT uncover_originals($1::uuid[])", values[0]),
            Database.run(tx, MARK_DELETED, values));
  }

  Future<?> apply(SqlConnection tx) {
    if (deletions.isEmpty()) {
      return Future.succeededFuture();
    }
    return markDeleted(tx, deletions)
        .compose(_ -> Database.run(tx, FIND_CURRENT, versions.values()))
        .compose(buckets ->
            SequentialFutures.forEach(
                buckets.stream().toList(),
                row ->
                    Database.run(
                        tx,
                        ObjectDeleter.PROMOTE,
                        row.getInteger(0),
                        row.getArrayOfStrings(1),
                        row.getArrayOfUUIDs(2))));
  }
}
