package io.kintsugi.metadata.catalog.gc;

import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.WriteSessionRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.UUID;

/// Purges the rows of deleted segments, versions and uploads once none of their shards remain on
/// any origin.
final class TombstonePurger {
  private static final int MAX_PAGE_SIZE = 1000;

  /// Without the row, a late retry of the commit would look like a new write, so it is refused.
  /// Waiting for the low watermark instead would let one slow upload hold back all garbage.
  private static final String DROP_SEGMENTS =
      """
      WITH dropped AS (
        DELETE FROM segment s WHERE s.write_id = ANY($1::uuid[]) AND s.retired
           AND NOT EXISTS (SELECT FROM garbage_shard r WHERE r.write_id = s.write_id)
        RETURNING s.write_id, s.owner_id
      ), refused AS (%s)
      SELECT owner_id FROM dropped
      """
          .formatted(WriteSessionRepository.REFUSE_WRITES.formatted("dropped"));

  private static final String DROP_VERSIONS =
      """
      DELETE FROM version v WHERE v.version_id = ANY($1::uuid[]) AND NOT holds_data(v)
         AND NOT EXISTS (SELECT FROM segment s WHERE s.write_id = v.version_id)
         AND NOT EXISTS (SELECT FROM segment s WHERE s.owner_id = v.version_id
                            AND s.owner_id <> s.write_id)
      RETURNING v.version_id
      """;

  /// After this, a repeated completion of the upload fails with NOT_FOUND.
  private static final String DROP_COMPLETED_UPLOADS =
      "DELETE FROM upload WHERE version_id = ANY($1::uuid[]) AND state = 'completed'";

  /// Delete markers and versions that share data have no shards whose deletion an origin confirms.
  /// An upload that was completed to such a version goes with the last one that has its parts.
  ///
  /// A replica that lags finds the new name of an object by its tombstone, so a primary keeps those
  /// for up to a week.
  private static final String DROP_MARKERS =
      """
      WITH due AS MATERIALIZED (
        SELECT ctid AS address, version_id FROM version_tombstone
         WHERE since <= least(now() - $1 * interval '1 ms', (
           SELECT greatest(replica_complete, now() - interval '7 days') FROM site
            WHERE role IN ('primary', 'demoted')))
         ORDER BY since LIMIT $2 FOR UPDATE SKIP LOCKED
      ), dropped AS (
        DELETE FROM version WHERE version_id = ANY(ARRAY(SELECT version_id FROM due))
           AND deleted_seq IS NOT NULL AND NOT retained
        RETURNING version_id, data_id, layout_id
      ), layouts AS (
        DELETE FROM upload WHERE state = 'completed' AND version_id = ANY(ARRAY(
          SELECT layout_id FROM dropped d WHERE layout_id IS NOT NULL AND NOT EXISTS (
            SELECT FROM version v WHERE v.data_id = d.data_id AND v.layout_id = d.layout_id
               AND v.version_id NOT IN (SELECT version_id FROM dropped))))
      )
      DELETE FROM version_tombstone WHERE ctid = ANY(ARRAY(SELECT address FROM due))
      """;

  private static final String DROP_ABORTED_UPLOADS =
      """
      DELETE FROM upload WHERE upload_id IN (
        SELECT upload_id FROM upload
         WHERE state = 'aborted' AND created <= now() - $1 * interval '1 ms'
         ORDER BY created LIMIT $2 FOR UPDATE SKIP LOCKED)
      """;

  private TombstonePurger() {}

  /// Purges those of the segments that have no garbage shards left. The caller must have locked
  /// them.
  static Future<Void> purgeSegments(SqlConnection tx, Object writeIds) {
    return Database.run(tx, DROP_SEGMENTS, writeIds)
        .compose(owners ->
            owners.size() == 0
                ? Future.succeededFuture()
                : Database.run(tx, DROP_VERSIONS, (Object) ids(owners)))
        .compose(versions ->
            versions == null || versions.size() == 0
                ? Future.succeededFuture()
                : Database.run(tx, DROP_COMPLETED_UPLOADS, (Object) ids(versions)))
        .mapEmpty();
  }

  /// Purges a batch of removed delete markers and aborted uploads older than the grace period.
  /// Returns whether more may remain.
  static Future<Boolean> purgeMarkersAndUploads(SqlConnection tx, long graceMillis) {
    var markers = Database.run(tx, DROP_MARKERS, (double) graceMillis, MAX_PAGE_SIZE);
    var uploads = Database.run(tx, DROP_ABORTED_UPLOADS, (double) graceMillis, MAX_PAGE_SIZE);
    return Future.all(markers, uploads)
        .map(_ ->
            markers.result().rowCount() == MAX_PAGE_SIZE
                || uploads.result().rowCount() == MAX_PAGE_SIZE);
  }

  static UUID[] ids(RowSet<Row> rows) {
    return SqlRows.uuids(rows).stream().distinct().toArray(UUID[]::new);
  }
}
