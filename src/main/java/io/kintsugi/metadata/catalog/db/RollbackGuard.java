package io.kintsugi.metadata.catalog.db;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlClient;

/// Locks out 1.0.0-rc.2, which would destroy retained and shared data, before there is any.
public final class RollbackGuard {
  private RollbackGuard() {}

  /// Fails with CONFLICT while such a node runs. Afterwards it refuses to start.
  public static Future<Void> endRollback(SqlClient tx) {
    return tryEndRollback(tx)
        .map(ended -> {
          if (!ended) {
            throw KintsugiException.of(
                FailureCode.CONFLICT,
                "Cannot use replication, soft delete or restore while a node runs 1.0.0-rc.2. Upgrade or remove it.");
          }
          return null;
        });
  }

  /// Returns false instead of failing.
  public static Future<Boolean> tryEndRollback(SqlClient tx) {
    return Database.run(tx, "SELECT end_rollback()")
        .map(rows -> rows.iterator().next().getBoolean(0));
  }
}
