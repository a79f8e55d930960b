package io.kintsugi.metadata.catalog.db;

import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;

/// Finds lost rows by comparing the tables that describe an object: usage counters with buckets and
/// versions, versions with keys and segments, reference counts with references, segments with shard
/// locations, and tables with the second copies of their keys.
///
/// Unlike the index entries of lost rows, which VACUUM removes in time, this evidence lasts as long
/// as the object does.
public final class MissingRowQuery {
  /// An index may still list the lost rows, and answer without reading the table.
  private static final String READ_TABLES_ONLY =
      "SET LOCAL enable_seqscan = on; SET LOCAL enable_hashjoin = on; SET LOCAL jit = off;"
          + " SET LOCAL enable_indexscan = off; SET LOCAL enable_indexonlyscan = off;"
          + " SET LOCAL enable_bitmapscan = off";

  /// Each part adds up the rows that an id needs and subtracts those that it has.
  private static final String COUNT =
      """
      SELECT count(*) FROM (
        SELECT FROM (
          SELECT bucket_id, objects + retained_versions FROM bucket_usage
          UNION ALL SELECT bucket_id, -1 FROM version
           WHERE (retained OR (deleted_seq IS NULL AND NOT marker))
             AND bucket_id IN (SELECT bucket_id FROM bucket)
        ) versions(id, n) GROUP BY id HAVING sum(n) > 0
        UNION ALL SELECT FROM (
          SELECT version_id, 1 FROM version WHERE retained OR (deleted_seq IS NULL AND NOT noncurrent)
          UNION ALL SELECT version_id, -1 FROM object
          UNION ALL SELECT version_id, -1 FROM retained_version
        ) keys(id, n) GROUP BY id HAVING sum(n) <> 0
        UNION ALL SELECT FROM miscounted_data
        UNION ALL SELECT FROM (
          SELECT version_id, segments FROM version v WHERE holds_data(v)
          UNION ALL SELECT part_id, segments FROM part
          UNION ALL SELECT owner_id, -1 FROM segment WHERE live
        ) segments(id, n) GROUP BY id HAVING sum(n) > 0
        UNION ALL SELECT FROM (
          SELECT write_id, k FROM segment WHERE live
          UNION ALL SELECT write_id, -1 FROM location
        ) locations(id, n) GROUP BY id HAVING sum(n) > 0
        UNION ALL SELECT WHERE (SELECT count(*) FROM expected_version)
                             > (SELECT count(*) FROM version WHERE noncurrent)
        UNION ALL SELECT WHERE (SELECT count(*) FROM expected_upload)
                             > (SELECT count(*) FROM upload WHERE state <> 'aborted')
        UNION ALL SELECT WHERE (SELECT count(*) FROM expected_file) > (SELECT count(*) FROM tree_file)
        UNION ALL SELECT WHERE (SELECT count(*) FROM expected_part) > (SELECT count(*) FROM part)
        UNION ALL SELECT WHERE (SELECT count(*) FROM expected_bucket) > (SELECT count(name) FROM bucket)
      ) missing
      """;

  /// The tables do not agree while a rebuild loads them.
  private static final String COUNT_UNACCEPTED =
      "SELECT CASE WHEN EXISTS (SELECT FROM rebuild) THEN 0 ELSE (%s) - coalesce((SELECT accepted_missing_rows FROM cluster), 0) END AS missing"
          .formatted(COUNT);

  private static final String FIND =
      """
      SELECT missing, missing > 0 AND EXISTS (TABLE miscounted_data),
             pg_snapshot_xmin(pg_current_snapshot())::text::bigint FROM (%s OFFSET 0) counted
      """
          .formatted(COUNT_UNACCEPTED);

  /// The result of a comparison.
  ///
  /// @param miscounted whether a reference count is among what is wrong
  /// @param horizon all transactions with a lower id had ended before it began
  record Result(long missingRows, boolean miscounted, long horizon) {}

  private MissingRowQuery() {}

  static Future<Result> run(Database db) {
    return db.inTransaction(
            tx -> tx.query(READ_TABLES_ONLY).execute().compose(_ -> Database.run(tx, FIND)))
        .map(rows -> rows.iterator().next())
        .map(row -> new Result(row.getLong(0), row.getBoolean(1), row.getLong(2)));
  }

  /// Accepts what is missing at the end of a rebuild, since another would not restore it either.
  /// Disables index scans for the rest of the transaction.
  public static Future<?> acceptCurrent(SqlConnection tx) {
    return Future.all(
        tx.query(READ_TABLES_ONLY).execute(),
        Database.run(tx, "UPDATE cluster SET accepted_missing_rows = (" + COUNT + ")"));
  }
}
