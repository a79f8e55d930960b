package io.kintsugi.metadata.catalog.object;

import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/// Looks up the current versions of several keys in one statement.
final class CurrentVersionQuery {
  /// A batch omits the part sizes of a version with more segments, so that it stays small.
  private static final int MAX_BATCHED_SEGMENTS = 100;

  /// Takes further columns and joins. `OFFSET 0` forces one index lookup per row, whatever the
  /// statistics were when the plan was cached.
  ///
  /// The last column repeats the index conditions. Once a zeroed page has been filled again, the
  /// old index entries lead to other objects' rows, and PostgreSQL does not notice. It also checks
  /// that a key without a row is not lost.
  private static final String TEMPLATE =
      "SELECT u.n, b.bucket_id, b.versioning, "
          + ObjectRowMapper.COLUMNS_WITHOUT_PARTS
          + "%s, CASE WHEN o.current_id IS NULL THEN NOT require_key(b.bucket_id, u.key)"
          + " ELSE (v.version_id, v.bucket_id, v.key, b.name)"
          + " IS DISTINCT FROM (o.current_id, b.bucket_id, u.key, $1) END AS version_lost"
          + """
           FROM (SELECT * FROM bucket WHERE name = $1 OFFSET 0) b
          CROSS JOIN unnest($2::text[]) WITH ORDINALITY AS u(key, n)
           LEFT JOIN LATERAL (
             SELECT version_id AS current_id FROM object
              WHERE bucket_id = b.bucket_id AND key = u.key OFFSET 0) o ON true
           LEFT JOIN LATERAL (
             SELECT * FROM version WHERE version_id = o.current_id OFFSET 0) v ON true
           %s
          """;

  /// The segment tells the class of most versions, which saves each statement a look at the
  /// classes.
  private static final String CLASS_BY_SEGMENT =
      """
      , CASE WHEN s.storage_class = 'STANDARD' AND v.storage_class IS NULL AND v.data_id IS NULL
             THEN v.headers ->> 'x-amz-storage-class' ELSE reported_class(v.version_id) END AS reported_class
      """;

  /// Locations are aggregated, so that the version's columns are sent only once.
  private static final String WITH_SEGMENT =
      TEMPLATE.formatted(
          CLASS_BY_SEGMENT + ", " + SegmentRowMapper.SEGMENT_COLUMNS + ", l.*",
          """
          LEFT JOIN LATERAL (
            SELECT * FROM segment WHERE write_id = coalesce(v.data_id, v.version_id)
               AND owner_id = write_id
               AND size_bytes = v.size_bytes AND NOT restriped OFFSET 0) s ON true
          """
              + SegmentRowMapper.JOIN_LOCATION_ARRAYS);

  private static final String WITH_PART_SIZES =
      TEMPLATE.formatted(
          ObjectRowMapper.REPORTED_CLASS
              + ", CASE WHEN v.segments <= "
              + MAX_BATCHED_SEGMENTS
              + " THEN v.part_sizes END AS part_sizes",
          "");

  private CurrentVersionQuery() {}

  /// Returns the rows for each key: none if the bucket does not exist, and otherwise one with the
  /// version's columns, which are null if the key does not exist. The row has the first segment if
  /// that is as large as the version and was not restriped.
  static Future<List<List<Row>>> findWithSegment(Database db, String bucket, List<String> keys) {
    return find(db, WITH_SEGMENT, bucket, keys);
  }

  /// Like [#findWithSegment], but the row has `part_sizes` instead, or null if they may be many.
  static Future<List<List<Row>>> findWithPartSizes(Database db, String bucket, List<String> keys) {
    return find(db, WITH_PART_SIZES, bucket, keys);
  }

  private static Future<List<List<Row>>> find(
      Database db, String sql, String bucket, List<String> keys) {
    return db.query(sql, bucket, keys.toArray(String[]::new))
        .compose(rows -> {
          for (var row : rows) {
            if (row.getBoolean("version_lost")) {
              return db.reportDamage(
                  "an object refers to a missing version or to another object's");
            }
          }
          var byKey = new ArrayList<List<Row>>(Collections.nCopies(keys.size(), List.of()));
          rows.forEach(row -> byKey.set(row.getLong(0).intValue() - 1, List.of(row)));
          return Future.<List<List<Row>>>succeededFuture(byKey);
        });
  }
}
