package io.kintsugi.metadata.catalog.cluster;

import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.CheckLeaseEpoch;
import io.kintsugi.contract.catalog.CatalogLeaseContract.LeaseStatus;
import io.kintsugi.contract.catalog.CatalogLeaseContract.ReleaseLease;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Stores named, exclusive leases with fencing epochs. Expiry uses PostgreSQL's clock.
///
/// The epoch is part of a unique key. The key-share lock of [#requireEpoch] therefore delays a
/// takeover, which changes the epoch, but not a renewal.
///
/// A node that owns its database has no other node to hand over to, and a restart frees its leases.
/// Its renewals therefore do not wait for the disk, and last longer while it is idle. A change of
/// the holder or the epoch is always durable.
public final class LeaseRepository {
  private static final long IDLE_LEASE_MILLIS = 120_000;

  /// Renews the given leases unless more than `$4` nodes are live, and lists all that are held.
  private static final String RENEW_AND_LIST =
      """
      WITH live AS (
        SELECT count(*) AS nodes FROM node WHERE %s
      ), renewed AS (
        UPDATE lease SET lease_until = clock_timestamp() + $3 * interval '1 ms'
         WHERE (name, holder) IN (SELECT * FROM unnest($1::text[], $2::text[]))
           AND (SELECT nodes FROM live) <= $4
        RETURNING name, holder, epoch
      ), held AS (
        SELECT name, holder, epoch, true AS renewed FROM renewed
        UNION ALL SELECT name, holder, epoch, false FROM lease
         WHERE lease_until > clock_timestamp() AND name NOT IN (SELECT name FROM renewed)
      )
      SELECT * FROM live LEFT JOIN held ON true
      """
          .formatted(NodeRepository.IS_LIVE);

  /// An expired lease that no other node has taken keeps its epoch.
  private static final String RENEW =
      "UPDATE lease SET lease_until = clock_timestamp() + $3 * interval '1 ms'"
          + " WHERE name = $1 AND holder = $2 RETURNING epoch, "
          + Database.asyncCommitIf("$4");

  /// Skips a locked row, so that a slow transaction under one lease cannot delay other renewals.
  private static final String TAKE =
      """
      WITH taken AS (
        UPDATE lease SET holder = $2, epoch = epoch + 1,
               lease_until = clock_timestamp() + $3 * interval '1 ms'
         WHERE name = (SELECT name FROM lease WHERE name = $1 AND lease_until < clock_timestamp()
                          FOR UPDATE SKIP LOCKED)
        RETURNING holder, epoch
      ), created AS (
        INSERT INTO lease (name, holder, epoch, lease_until)
        SELECT $1, $2, 1, clock_timestamp() + $3 * interval '1 ms'
         WHERE NOT EXISTS (SELECT FROM lease WHERE name = $1)
        ON CONFLICT DO NOTHING
        RETURNING holder, epoch
      )
      SELECT holder, epoch FROM taken
      UNION ALL SELECT holder, epoch FROM created
      UNION ALL SELECT holder, epoch FROM lease WHERE name = $1 AND lease_until > clock_timestamp()
      """;

  private static final String TAKE_PERMANENTLY =
      "INSERT INTO lease (name, holder, epoch, lease_until) VALUES ($1, $2, 1, 'infinity')"
          + " ON CONFLICT (name) DO UPDATE SET holder = lease.holder RETURNING holder, epoch";

  private static final String RELEASE =
      "UPDATE lease SET lease_until = '-infinity', holder = '' WHERE name = $1 AND holder = $2";

  private static final String CHECK =
      "SELECT FROM lease WHERE name = $1 AND epoch = $2"
          + " AND lease_until > clock_timestamp() FOR KEY SHARE";

  private final Database db;
  private final MessageBus bus;
  private final long leaseMillis;
  private final boolean ownsDatabase;
  private final Set<AcquireLease> attempts = new HashSet<>();
  private final List<AcquireLease> nextBatch = new ArrayList<>();
  private Future<RowSet<Row>> lastBatch = Future.succeededFuture();

  public LeaseRepository(Database db, MessageBus bus, long leaseMillis, boolean ownsDatabase) {
    this.ownsDatabase = ownsDatabase;
    this.bus = bus;
    this.db = db;
    this.leaseMillis = leaseMillis;
  }

  public Future<LeaseStatus> acquire(AcquireLease request) {
    SqlIds.requireText("name", request.name());
    SqlIds.requireText("holder", request.holder());
    if (request.holder().isEmpty()) {
      throw KintsugiException.invalid("holder must not be empty");
    }
    // Retries would pile up during an outage, until each waits longer than its caller does.
    if (!attempts.add(request)) {
      throw KintsugiException.unavailable(
          "An earlier request for the " + request.name() + " lease still waits for the database",
          FailureReason.LEASE);
    }
    return (bus.isClustered() ? compete(request) : renewOrTake(request))
        .andThen(_ -> attempts.remove(request));
  }

  /// The attempts that arrive during one statement share the next. One by one, they would queue for
  /// the connection until the leases of a busy node have expired.
  private Future<LeaseStatus> compete(AcquireLease request) {
    nextBatch.add(request);
    if (nextBatch.size() == 1) {
      lastBatch = lastBatch.transform(_ -> sendBatch());
    }
    return lastBatch.compose(rows -> {
      for (var row : rows) {
        var holder = row.getString("holder");
        boolean own = request.holder().equals(holder);
        if (request.name().equals(row.getString("name")) && (!own || row.getBoolean("renewed"))) {
          return Future.succeededFuture(
              new LeaseStatus(own, row.getLong("epoch"), leaseMillis, holder));
        }
      }
      return renewOrTake(request);
    });
  }

  /// A node that reaches the database but fewer than half of the live nodes gets no lease. It would
  /// otherwise keep services that most nodes cannot call. Exclusion does not depend on this check.
  private Future<RowSet<Row>> sendBatch() {
    var names = nextBatch.stream().map(AcquireLease::name).toArray(String[]::new);
    var holders = nextBatch.stream().map(AcquireLease::holder).toArray(String[]::new);
    nextBatch.clear();
    long connected = bus.reachablePeers().size() + 1L;
    return db.query(RENEW_AND_LIST, names, holders, (double) leaseMillis, 2 * connected)
        .map(rows -> {
          long live = rows.iterator().next().getLong("nodes");
          if (2 * connected < live) {
            throw KintsugiException.unavailable(
                "This node reaches only %d of %d live nodes".formatted(connected, live),
                FailureReason.LEASE);
          }
          return rows;
        });
  }

  private Future<LeaseStatus> renewOrTake(AcquireLease request) {
    boolean extended = ownsDatabase && Boolean.TRUE.equals(request.idle());
    long millis = extended ? Math.max(leaseMillis, IDLE_LEASE_MILLIS) : leaseMillis;
    return db.query(RENEW, request.name(), request.holder(), (double) millis, ownsDatabase)
        .compose(rows ->
            rows.size() == 0
                ? take(request)
                : Future.succeededFuture(
                    new LeaseStatus(
                        true, rows.iterator().next().getLong(0), millis, request.holder())));
  }

  private Future<LeaseStatus> take(AcquireLease request) {
    return db.query(TAKE, request.name(), request.holder(), (double) leaseMillis)
        .map(rows -> {
          if (rows.size() == 0) {
            return new LeaseStatus(false, 0, leaseMillis, null);
          }
          var row = rows.iterator().next();
          var holder = row.getString(0);
          return new LeaseStatus(
              holder.equals(request.holder()), row.getLong(1), leaseMillis, holder);
        });
  }

  public Future<LeaseStatus> acquirePermanently(AcquireLease request) {
    SqlIds.requireText("name", request.name());
    SqlIds.requireText("holder", request.holder());
    return db.query(TAKE_PERMANENTLY, request.name(), request.holder())
        .map(rows -> {
          var row = rows.iterator().next();
          var holder = row.getString(0);
          return new LeaseStatus(
              holder.equals(request.holder()), row.getLong(1), Long.MAX_VALUE, holder);
        });
  }

  public Future<EmptyResponse> release(ReleaseLease request) {
    return db.query(RELEASE, request.name(), request.holder()).map(new EmptyResponse());
  }

  /// Checks the epoch and blocks a takeover until the transaction ends. Must be the first statement
  /// of a transaction that depends on the lease.
  public static Future<Void> requireEpoch(SqlConnection tx, String name, long epoch) {
    return Database.run(tx, CHECK, name, epoch)
        .compose(rows ->
            rows.size() == 0
                ? Future.failedFuture(
                    KintsugiException.conflict(
                        "The " + name + " lease has expired or was taken over by another node",
                        FailureReason.LEASE))
                : Future.succeededFuture());
  }

  /// Like [#requireEpoch], but accepts an expired lease that no other holder has taken.
  public static Future<EmptyResponse> requireNoTakeover(SqlConnection tx, String name, long epoch) {
    return Database.run(
            tx, "SELECT FROM lease WHERE name = $1 AND epoch = $2 FOR KEY SHARE", name, epoch)
        .map(rows -> requireFound(rows.size(), name));
  }

  public static Future<EmptyResponse> checkEpoch(Database db, CheckLeaseEpoch request) {
    var held = "SELECT FROM lease WHERE name = $1 AND epoch = $2";
    var owner = request.owner();
    if (owner == null) {
      return db.query(held, request.name(), request.epoch())
          .map(rows -> requireFound(rows.size(), request.name()));
    }
    return db.query(
            held + " AND EXISTS (SELECT FROM origin_owner WHERE origin_id = $3 AND node = $4)",
            request.name(),
            request.epoch(),
            owner.originId(),
            owner.node())
        .map(rows -> requireFound(rows.size(), request.name() + " or origin"));
  }

  private static EmptyResponse requireFound(int rows, String name) {
    if (rows == 0) {
      throw KintsugiException.unavailable(
          "The " + name + " lease was taken over by another node", FailureReason.LEASE);
    }
    return new EmptyResponse();
  }
}
