package io.kintsugi.common.sql;

import java.sql.SQLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Builds the indexes of a catalog that was too large for its migrations to do so. Until then,
/// listings use the old index, charts omit versions, and scans call shared data by its first name.
/// An interrupted build starts again.
public final class ListingIndexUpgrade {
  /// SQL condition: an index is missing.
  public static final String IS_DUE =
      "(to_regclass('object_listed') IS NOT NULL OR to_regclass('version_time') IS NULL"
          + " OR to_regclass('version_data') IS NULL OR to_regclass('segment_class') IS NULL"
          + " OR to_regclass('segment_class_age') IS NULL OR to_regclass('version_former_name') IS NULL)";

  private static final Logger LOG = LoggerFactory.getLogger(ListingIndexUpgrade.class);
  private static final int TIMEOUT_SECONDS = 86_400;

  private ListingIndexUpgrade() {}

  /// Starts the work in the background, unless another node is doing it.
  public static void start(PgConnectionConfig address) {
    Thread.ofVirtual().name("listing-index").start(() -> run(address));
  }

  private static void run(PgConnectionConfig address) {
    var lock = "SELECT WHERE pg_try_advisory_lock(hashtext('object_listing'), 0) AND ";
    try (var connection = address.connect(TIMEOUT_SECONDS);
        var statement = connection.createStatement()) {
      if (statement.executeQuery(lock + "to_regclass('object_listed') IS NOT NULL").next()) {
        statement.execute("DROP INDEX CONCURRENTLY IF EXISTS object_listing");
        statement.execute(
            "CREATE INDEX CONCURRENTLY object_listing ON object (bucket_id, key)"
                + " INCLUDE (version_id, size_bytes, etag, created) WHERE NOT marker");
        statement.execute("DROP INDEX CONCURRENTLY object_listed");
        LOG.debug("Listing index replaced");
      }
      if (statement.executeQuery(lock + "to_regclass('version_time') IS NULL").next()) {
        statement.execute("DROP INDEX CONCURRENTLY IF EXISTS version_time_new");
        statement.execute(
            "CREATE INDEX CONCURRENTLY version_time_new ON version (bucket_id, coalesce(committed, created))"
                + " WHERE (marker OR NOT null_version) AND coalesce(committed, created) IS NOT NULL");
        statement.execute("ALTER INDEX version_time_new RENAME TO version_time");
      }
      if (statement.executeQuery(lock + "to_regclass('version_data') IS NULL").next()) {
        statement.execute("DROP INDEX CONCURRENTLY IF EXISTS version_data_new");
        statement.execute(
            "CREATE INDEX CONCURRENTLY version_data_new ON version"
                + " (data_id, name_rank(deleted_seq, retained, noncurrent), key) WHERE data_id IS NOT NULL");
        statement.execute(
            "ALTER INDEX version_data_new RENAME TO version_data; SELECT recount_shared_data()");
      }
      if (statement.executeQuery(lock + "to_regclass('segment_class') IS NULL").next()) {
        statement.execute("DROP INDEX CONCURRENTLY IF EXISTS segment_class_new");
        statement.execute(
            "CREATE INDEX CONCURRENTLY segment_class_new ON segment (owner_id, storage_class)"
                + " WHERE live AND owner_id <> write_id");
        statement.execute("ALTER INDEX segment_class_new RENAME TO segment_class");
      }
      if (statement.executeQuery(lock + "to_regclass('segment_class_age') IS NULL").next()) {
        statement.execute("DROP INDEX CONCURRENTLY IF EXISTS segment_class_age_new");
        statement.execute(
            "CREATE INDEX CONCURRENTLY segment_class_age_new ON segment (storage_class, created, write_id)"
                + " WHERE live AND storage_class <> 'STANDARD'");
        statement.execute("ALTER INDEX segment_class_age_new RENAME TO segment_class_age");
      }
      if (statement.executeQuery(lock + "to_regclass('version_former_name') IS NULL").next()) {
        statement.execute("DROP INDEX CONCURRENTLY IF EXISTS version_former_name_new");
        statement.execute(
            "CREATE INDEX CONCURRENTLY version_former_name_new ON version (bucket_id, key, created)"
                + " WHERE (data_id IS NOT NULL OR live_references IS NOT NULL)"
                + " AND (deleted_seq IS NOT NULL OR noncurrent)");
        statement.execute("ALTER INDEX version_former_name_new RENAME TO version_former_name");
      }
    } catch (SQLException e) {
      LOG.warn("Listing index not replaced, the next start tries again error={}", e.getMessage());
    }
  }
}
