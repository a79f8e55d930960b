package io.kintsugi.catalog.db;

import io.vertx.sqlclient.SqlClient;

/// Locks that are given in the order in which they are asked for, and end with their transaction.
/// Those of a row are not: new shared ones go past whoever waits to change it, for as long as they
/// overlap.
public final class AdvisoryLocks {
  private static final String KEY = "(hashtextextended($1, 13))";

  private AdvisoryLocks() {}

  /// The first statement of a transaction that shares the lock of a row with others which overlap.
  public static void share(SqlClient tx, String what) {
    Database.run(tx, "SELECT pg_advisory_xact_lock_shared" + KEY, what);
  }

  /// The first statement of one that changes the row: who comes later waits for it.
  public static void take(SqlClient tx, String what) {
    Database.run(tx, "SELECT pg_advisory_xact_lock" + KEY, what);
  }
}
