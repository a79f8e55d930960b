package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.Supplier;

/// Keeps a restore from filling the quota of a versioned bucket, also one that is set later.
///
/// A restore adds a copy above the version that it brings back, and above the delete markers that
/// hid it. These get the attribute [VersionAttributes#COVERED], and count for no limit on objects
/// or bytes. An attribute is journaled, so a rebuild arrives at the same usage. When the copy is
/// deleted, the SQL function `uncover_originals` makes its originals count again.
public final class CoveredVersions {
  /// For each source `$2` whose key still has the head `$3`, selects the live markers above it and
  /// the live versions with its data. It looks at the latest 100 versions of a key. With suspended
  /// versioning and soft delete, a copy is the null version, which the next write replaces, so it
  /// covers nothing.
  private static final String FIND =
      """
      SELECT $4::text AS bucket, v.bucket_id, v.key, v.version_id, v.attributes, v.size_bytes
        FROM unnest($2::uuid[], $3::uuid[]) u (source_id, head_id),
             LATERAL (SELECT * FROM version
                       WHERE version_id = source_id AND (deleted_seq IS NULL OR retained) OFFSET 0) s,
             LATERAL (SELECT source_id AS id UNION SELECT head_id
                      UNION (SELECT version_id FROM version WHERE bucket_id = $1 AND key = s.key
                                AND noncurrent AND seq > s.seq ORDER BY seq DESC LIMIT 100)) ids,
             LATERAL (SELECT * FROM version WHERE version_id = ids.id OFFSET 0) v
       WHERE EXISTS (SELECT FROM bucket WHERE bucket_id = $1 AND NOT is_replica_bucket(name)
                        AND (versioning = 'Enabled' OR (versioning = 'Suspended' AND soft_delete_seconds IS NULL)))
         AND head_id = (SELECT version_id FROM object WHERE bucket_id = $1 AND key = s.key)
         AND v.deleted_seq IS NULL AND v.attributes ->> '%s' IS DISTINCT FROM '1'
         AND (v.marker OR coalesce(v.data_id, v.version_id) = coalesce(s.data_id, s.version_id))
      """
          .formatted(VersionAttributes.COVERED);

  private CoveredVersions() {}

  /// Marks what the copies are going to cover, and runs the `write` that adds them. Their keys must
  /// be locked.
  public static <T> Future<T> markAndWrite(
      SqlConnection tx,
      int bucketId,
      String bucket,
      List<SharedVersion> versions,
      Supplier<Future<T>> write) {
    var copies =
        versions.stream().filter(v -> v.sourceId() != null && v.expectedHeadId() != null).toList();
    var sources = idsOf(copies, v -> Objects.requireNonNull(v.sourceId()));
    var heads = idsOf(copies, v -> Objects.requireNonNull(v.expectedHeadId()));
    return Database.run(tx, FIND, bucketId, sources, heads, bucket)
        .map(found -> SqlRows.map(found, row -> row))
        .compose(rows -> rows.isEmpty() ? write.get() : markAndWrite(tx, bucketId, rows, write));
  }

  /// Updates the rows first, because all other commits wait from the first append on. Other keys
  /// may share their data, so its owners are locked in the usual order.
  private static <T> Future<T> markAndWrite(
      SqlConnection tx, int bucketId, List<Row> rows, Supplier<Future<T>> write) {
    var sequencer = new ChangeSequencer();
    long bytes = rows.stream().mapToLong(row -> row.getLong("size_bytes")).sum();
    Object ids = rows.stream().map(row -> row.getUUID("version_id")).toArray(UUID[]::new);
    return Database.run(tx, "SELECT lock_data_owners($1::uuid[])", ids)
        .compose(_ -> Future.all(rows.stream().map(row -> mark(tx, row, sequencer)).toList()))
        .compose(_ -> write.get())
        .compose(result ->
            sequencer
                .append(tx)
                .compose(_ -> BucketUsageCounters.addCovered(tx, bucketId, rows.size(), bytes))
                .map(_ -> result));
  }

  private static Future<Row> mark(SqlConnection tx, Row row, ChangeSequencer sequencer) {
    var attributes = new HashMap<>(ObjectRowMapper.toStringMap(row.getJsonObject("attributes")));
    attributes.put(VersionAttributes.COVERED, "1");
    return KeptVersionRepository.setAttributes(tx, row, attributes, sequencer);
  }

  private static UUID[] idsOf(List<SharedVersion> versions, Function<SharedVersion, String> id) {
    return versions.stream().map(id).map(SqlIds::uuid).toArray(UUID[]::new);
  }
}
