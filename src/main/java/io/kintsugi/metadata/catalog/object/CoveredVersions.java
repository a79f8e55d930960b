package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.List;
import java.util.UUID;

/// Keeps a restore from filling the quota of a versioned bucket, also one that is set later.
///
/// A restore adds a copy above the version that it brings back, and above the delete markers that
/// hid it. These get the attribute [VersionAttributes#COVERED], and count for no limit on objects
/// or bytes. An attribute is journaled, so a rebuild arrives at the same usage. When the copy is
/// deleted, the SQL function `uncover_originals` makes one version with its data count again.
public final class CoveredVersions {
  /// For each source `$3`, selects the live markers above it and the live versions of its key that
  /// have its data. Besides the source and the owner, it looks at the key's latest 100 versions.
  private static final String FIND_ORIGINALS =
      """
      SELECT $2::text AS bucket, v.bucket_id, v.key, v.version_id, v.attributes, v.size_bytes
        FROM unnest($3::uuid[]) u (source_id),
             LATERAL (SELECT * FROM version WHERE version_id = source_id OFFSET 0) s,
             LATERAL (SELECT source_id AS id UNION SELECT s.data_id
                      UNION SELECT version_id FROM object WHERE bucket_id = $1 AND key = s.key
                      UNION (SELECT version_id FROM version WHERE bucket_id = $1 AND key = s.key
                                AND noncurrent ORDER BY seq DESC LIMIT 100)) ids,
             LATERAL (SELECT * FROM version WHERE version_id = ids.id OFFSET 0) v
       WHERE v.key = s.key AND v.deleted_seq IS NULL AND v.attributes ->> '%s' IS DISTINCT FROM '1'
         AND CASE WHEN v.marker THEN v.seq > s.seq
                  ELSE coalesce(v.data_id, v.version_id) = coalesce(s.data_id, s.version_id) END
      """
          .formatted(VersionAttributes.COVERED);

  private static final String FIND_OLD_VERSIONS =
      """
      SELECT $2::text AS bucket, v.bucket_id, v.key, v.version_id, v.attributes, v.size_bytes
        FROM unnest($3::text[], $4::int[]) u (key, newer), LATERAL (
          SELECT * FROM version WHERE bucket_id = $1 AND key = u.key AND noncurrent
           ORDER BY seq DESC OFFSET newer - 1 LIMIT 1) v
      """;

  /// A noncurrent version or delete marker, by its place in the history of its key.
  public record OldVersion(String key, int newerVersions) {}

  private CoveredVersions() {}

  /// Covers what the copies of these sources are going to stand for. It must precede the copies in
  /// the journal, because a null copy may replace one of the versions. The keys, which must be
  /// distinct, and the owners of the data must be locked.
  static Future<?> coverOriginals(
      SqlConnection tx,
      int bucketId,
      String bucket,
      List<UUID> sourceIds,
      ChangeSequencer sequencer) {
    return sourceIds.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, FIND_ORIGINALS, bucketId, bucket, sourceIds.toArray(UUID[]::new))
            .compose(rows -> cover(tx, rows, sequencer));
  }

  /// Covers versions that this transaction has added.
  public static Future<?> coverOldVersions(
      SqlConnection tx, int bucketId, String bucket, List<OldVersion> versions) {
    if (versions.isEmpty()) {
      return Future.succeededFuture();
    }
    var keys = versions.stream().map(OldVersion::key).toArray(String[]::new);
    var places = versions.stream().map(OldVersion::newerVersions).toArray(Integer[]::new);
    var sequencer = new ChangeSequencer();
    return Database.runInIndexOrder(tx, FIND_OLD_VERSIONS, bucketId, bucket, keys, places)
        .compose(rows -> cover(tx, rows, sequencer))
        .compose(_ -> sequencer.append(tx));
  }

  private static Future<?> cover(SqlConnection tx, RowSet<Row> rows, ChangeSequencer sequencer) {
    return Future.all(SqlRows.map(rows, row -> cover(tx, row, sequencer)));
  }

  private static Future<Row> cover(SqlConnection tx, Row row, ChangeSequencer sequencer) {
    var attributes = new HashMap<>(ObjectRowMapper.toStringMap(row.getJsonObject("attributes")));
    attributes.put(VersionAttributes.COVERED, "1");
    sequencer.addUsage(
        row.getInteger("bucket_id"), BucketUsage.ofCovered(row.getLong("size_bytes")));
    return KeptVersionRepository.setAttributes(tx, row, attributes, sequencer);
  }
}
