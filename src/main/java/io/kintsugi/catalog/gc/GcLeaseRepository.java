package io.kintsugi.catalog.gc;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.catalog.CatalogGcContract.CollectionHeld;
import io.kintsugi.contract.catalog.CatalogGcContract.HoldCollection;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;

/// The right to collect, which one has at a time. It runs on PostgreSQL's clock.
public final class GcLeaseRepository {
  /// Whoever has it renews it, unless somebody else took it over meanwhile.
  private static final String HOLD =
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

  public Future<CollectionHeld> hold(HoldCollection request) {
    SqlIds.requireText("holder", request.holder());
    if (request.holder().isEmpty()) {
      throw SqlIds.invalid("holder must not be empty");
    }
    return request.release()
        ? db.query(RELEASE, request.holder()).compose(_ -> refused())
        : db.query(HOLD, request.holder(), (double) leaseMillis)
            .compose(rows -> {
              for (var row : rows) {
                return Future.succeededFuture(
                    new CollectionHeld(true, row.getLong(0), leaseMillis, request.holder()));
              }
              return refused();
            });
  }

  private Future<CollectionHeld> refused() {
    return db.query(HOLDER)
        .map(rows -> {
          var row = rows.iterator();
          var holder = row.hasNext() ? row.next().getString(0) : null;
          return new CollectionHeld(false, 0, leaseMillis, holder);
        });
  }

  /// The first statement of whatever hands out or moves something: until its transaction ends,
  /// nobody else can come to collect.
  static Future<Void> require(SqlConnection tx, long epoch) {
    return Database.run(tx, CHECK, epoch)
        .compose(rows ->
            rows.size() == 0
                ? Future.failedFuture(SqlIds.conflict("lease", "somebody else may collect by now"))
                : Future.succeededFuture());
  }
}
