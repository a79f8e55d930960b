package io.kintsugi.metadata.catalog.db;

import io.vertx.sqlclient.SqlClient;

/// Fair, transaction-scoped locks that are taken before a row lock. PostgreSQL's row locks are not
/// fair: overlapping shared locks can starve a writer indefinitely.
public final class AdvisoryLocks {
  private static final String KEY = "(hashtextextended($1, 13))";

  private AdvisoryLocks() {}

  /// Must be the first statement of a transaction that takes a shared lock on the row.
  public static void lockShared(SqlClient tx, String name) {
    Database.run(tx, "SELECT pg_advisory_xact_lock_shared" + KEY, name);
  }

  /// Must be the first statement of a transaction that updates the row.
  public static void lockExclusive(SqlClient tx, String name) {
    Database.run(tx, "SELECT pg_advisory_xact_lock" + KEY, name);
  }
}
