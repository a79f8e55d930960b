package io.kintsugi.catalog.gc;

import io.kintsugi.catalog.db.CatalogErrors;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.catalog.CatalogGcContract.AcquireGcLease;
import io.kintsugi.contract.catalog.CatalogGcContract.GcLeaseStatus;
import io.kintsugi.core.FailureReason;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;

/// Manages the lease that limits garbage collection to one node at a time. Expiry uses PostgreSQL's
/// clock.
public final class GcLeaseRepository {
  /// Renews the holder's lease, or takes over an expired one with a new epoch.
  private static final String ACQUIRE =
      """
      INSERT INTO lease AS l (name, holder, epoch, lease_until)
      VALUES ('collection', $1, 1, clock_timestamp() + $2 * interval '1 ms')
      ON CONFLICT (name) DO UPDATE
         SET epoch = l.epoch + CASE WHEN l.holder = excluded.holder THEN 0 ELSE 1 END,
             holder = excluded.holder, lease_until = excluded.lease_until
       WHERE l.holder = excluded.holder OR l.lease_until < clock_timestamp()
      RETURNING epoch
      """;

  private static final String RELEASE =
      "UPDATE lease SET lease_until = '-infinity', epoch = epoch + 1, holder = ''"
          + " WHERE name = 'collection' AND holder = $1";

  private static final String HOLDER =
      "SELECT holder FROM lease WHERE name = 'collection' AND lease_until > clock_timestamp()";

  private static final String CHECK =
      "SELECT FROM lease WHERE name = 'collection' AND epoch = $1"
          + " AND lease_until > clock_timestamp() FOR SHARE";

  private final Database db;
  private final long leaseMillis;

  public GcLeaseRepository(Database db, long leaseMillis) {
    this.db = db;
    this.leaseMillis = leaseMillis;
  }

  public Future<GcLeaseStatus> acquire(AcquireGcLease request) {
    SqlIds.requireText("holder", request.holder());
    if (request.holder().isEmpty()) {
      throw CatalogErrors.invalid("holder must not be empty");
    }
    return request.release()
        ? db.query(RELEASE, request.holder()).compose(_ -> notAcquired())
        : db.query(ACQUIRE, request.holder(), (double) leaseMillis)
            .compose(rows -> {
              for (var row : rows) {
                return Future.succeededFuture(
                    new GcLeaseStatus(true, row.getLong(0), leaseMillis, request.holder()));
              }
              return notAcquired();
            });
  }

  private Future<GcLeaseStatus> notAcquired() {
    return db.query(HOLDER)
        .map(rows -> {
          var row = rows.iterator();
          var holder = row.hasNext() ? row.next().getString(0) : null;
          return new GcLeaseStatus(false, 0, leaseMillis, holder);
        });
  }

  /// Checks the epoch and blocks a takeover until the transaction ends. Must be the first statement
  /// of a transaction that depends on the lease.
  static Future<Void> requireEpoch(SqlConnection tx, long epoch) {
    return Database.run(tx, CHECK, epoch)
        .compose(rows ->
            rows.size() == 0
                ? Future.failedFuture(
                    CatalogErrors.conflict(
                        FailureReason.LEASE,
                        "The GC lease has expired or was taken over by another node"))
                : Future.succeededFuture());
  }
}
