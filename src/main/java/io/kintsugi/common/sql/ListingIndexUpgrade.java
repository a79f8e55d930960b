package io.kintsugi.common.sql;

import java.sql.SQLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Replaces the listing index of a catalog that was too large for its migration to do so. Listings
/// use the old index until then. After an interruption, the next start begins again.
public final class ListingIndexUpgrade {
  /// SQL condition: the old index still exists.
  public static final String IS_DUE = "to_regclass('object_listed') IS NOT NULL";

  private static final Logger LOG = LoggerFactory.getLogger(ListingIndexUpgrade.class);
  private static final int TIMEOUT_SECONDS = 86_400;

  private ListingIndexUpgrade() {}

  /// Starts the work in the background, unless another node is doing it.
  public static void start(PgConnectionConfig address) {
    Thread.ofVirtual().name("listing-index").start(() -> run(address));
  }

  private static void run(PgConnectionConfig address) {
    var lock = "SELECT WHERE pg_try_advisory_lock(hashtext('object_listing'), 0) AND " + IS_DUE;
    try (var connection = address.connect(TIMEOUT_SECONDS);
        var statement = connection.createStatement()) {
      if (statement.executeQuery(lock).next()) {
        statement.execute("DROP INDEX CONCURRENTLY IF EXISTS object_listing");
        statement.execute(
            "CREATE INDEX CONCURRENTLY object_listing ON object (bucket_id, key)"
                + " INCLUDE (version_id, size_bytes, etag, created) WHERE NOT marker");
        statement.execute("DROP INDEX CONCURRENTLY object_listed");
        LOG.debug("Listing index replaced");
      }
    } catch (SQLException e) {
      LOG.warn("Listing index not replaced, the next start tries again error={}", e.getMessage());
    }
  }
}
