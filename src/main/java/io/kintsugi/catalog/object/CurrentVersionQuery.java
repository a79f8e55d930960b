package io.kintsugi.catalog.object;

import io.kintsugi.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// Looks up the current versions of several keys and their shard locations in one statement.
final class CurrentVersionQuery {
  /// `OFFSET 0` forces one index lookup per row, whatever the statistics were when the plan was
  /// cached.
  private static final String SQL =
      "SELECT u.n, b.bucket_id, b.versioning, "
          + ObjectRowMapper.VERSION_COLUMNS
          + ", "
          + SegmentRowMapper.COLUMNS
          + """
           FROM (SELECT * FROM bucket WHERE name = $1 OFFSET 0) b
          CROSS JOIN unnest($2::text[]) WITH ORDINALITY AS u(key, n)
           LEFT JOIN LATERAL (
             SELECT * FROM version WHERE version_id =
               (SELECT version_id FROM object WHERE bucket_id = b.bucket_id AND key = u.key)
             OFFSET 0) v ON true
           LEFT JOIN LATERAL (
             SELECT * FROM segment WHERE write_id = v.version_id AND owner_id = write_id
                AND size_bytes = v.size_bytes AND NOT restriped OFFSET 0) s ON true
           LEFT JOIN LATERAL (SELECT * FROM location WHERE write_id = s.write_id OFFSET 0) l ON true
          """;

  private static final Comparator<Row> BY_SHARD_INDEX =
      Comparator.comparing(row -> row.getInteger("shard_index"));

  private CurrentVersionQuery() {}

  /// Returns the rows for each key: none if the bucket does not exist, and otherwise rows with the
  /// version's columns, which are null if the key does not exist. If the version's first segment is
  /// as large as the version and was not restriped, there is one row per shard location. If not,
  /// the segment's columns are null.
  static Future<List<List<Row>>> find(Database db, String bucket, List<String> keys) {
    return db.query(SQL, bucket, keys.toArray(String[]::new))
        .map(rows -> {
          var byKey = new ArrayList<List<Row>>();
          keys.forEach(_ -> byKey.add(new ArrayList<>()));
          rows.forEach(row -> byKey.get(row.getLong(0).intValue() - 1).add(row));
          byKey.forEach(keyRows -> keyRows.sort(BY_SHARD_INDEX));
          return byKey;
        });
  }
}
