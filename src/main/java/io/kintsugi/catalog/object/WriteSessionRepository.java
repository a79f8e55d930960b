package io.kintsugi.catalog.object;

import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.AdvisoryLocks;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SerialTaskQueue;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.heal.HealClaimRepository;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/// The rights to write. Leases run on PostgreSQL's clock.
public final class WriteSessionRepository {
  /// Locks sessions in id order until the transaction ends and answers those that may still write.
  static final String LOCK =
      "SELECT session_id, low_water FROM write_session WHERE session_id = ANY($1::text[])"
          + " AND closed IS NULL AND lease_until > clock_timestamp()"
          + " ORDER BY session_id FOR SHARE";

  private static final String CLOSE_EARLIER_LIVES =
      """
      UPDATE write_session SET closed = clock_timestamp() WHERE session_id IN (
        SELECT session_id FROM write_session
         WHERE closed IS NULL AND holder = $1 AND life IS DISTINCT FROM $2
           AND opened < coalesce((SELECT min(opened) FROM write_session
                                   WHERE holder = $1 AND life = $2), now())
         ORDER BY session_id FOR UPDATE)
      RETURNING session_id
      """;

  /// Refusals that say no more than the low water `$2` of the session `$1` does.
  public static final String FORGET_REFUSED =
      "DELETE FROM refused_write WHERE write_id >= ($1 || repeat('0', 16))::uuid"
          + " AND write_id < ($1 || lpad(to_hex($2::bigint), 16, '0'))::uuid";

  /// What the journal must know of a session: which of its writes can be committed no more, so that
  /// their shards are not taken for what was committed last.
  ///
  /// @param lowWater nothing below it
  /// @param closed nothing at all
  public record Settled(String sessionId, long lowWater, boolean closed) {}

  private final Database db;
  private final SerialTaskQueue lane;
  private final RuntimeEnvironment env;
  private final long leaseMillis;

  /// The low water that the journal knows of, by session.
  private final Map<String, Long> settled = new HashMap<>();

  public WriteSessionRepository(
      Database db, SerialTaskQueue lane, RuntimeEnvironment env, long leaseMillis) {
    this.db = db;
    this.lane = lane;
    this.env = env;
    this.leaseMillis = leaseMillis;
  }

  /// Locks a session for a transaction that overlaps with others of its kind, as commits in their
  /// [SerialTaskQueue] do not. Together they would keep a renewal waiting, and with it all commits.
  public static Future<RowSet<Row>> lock(SqlConnection tx, String sessionId) {
    AdvisoryLocks.share(tx, sessionId);
    return Database.run(tx, LOCK, (Object) new String[] {sessionId});
  }

  /// The id is drawn before the insert, so that a repeated insert finds its own row.
  public Future<Session> open(OpenSession request) {
    SqlIds.requireText("holder", request.holder());
    var id = HexFormat.of().toHexDigits(env.random().nextLong());
    return db.tx(tx ->
        Future.all(closeExpired(tx), closeEarlierLives(tx, request))
            .compose(closed -> insert(tx, id, request).compose(_ -> noteClosed(tx, closed.list())))
            .map(_ -> new Session(id, leaseMillis)));
  }

  private Future<?> insert(SqlClient tx, String id, OpenSession request) {
    return Database.run(
            tx,
            "INSERT INTO write_session (session_id, holder, life, lease_until)"
                + " VALUES ($1, $2, $3, clock_timestamp() + $4 * interval '1 ms')"
                + " ON CONFLICT (session_id) DO UPDATE"
                + " SET lease_until = excluded.lease_until"
                + " WHERE write_session.holder = excluded.holder"
                + " AND write_session.closed IS NULL"
                + " AND write_session.low_water = 0",
            id,
            request.holder(),
            request.life(),
            (double) leaseMillis)
        .compose(rows ->
            rows.rowCount() == 0
                ? Future.failedFuture(SqlIds.conflict("session", "id drawn twice"))
                : Future.succeededFuture());
  }

  /// An expired lease stays expired: somebody may already have acted on it.
  public Future<Session> renew(RenewSession request) {
    if (request.lowWater() < 0) {
      throw SqlIds.invalid("low water must not be negative");
    }
    boolean moved = request.lowWater() > settled.getOrDefault(request.sessionId(), 0L);
    return lane.run(() -> db.tx(tx -> renew(tx, request, moved)))
        .onSuccess(_ -> settled.merge(request.sessionId(), request.lowWater(), Math::max));
  }

  private Future<Session> renew(SqlConnection tx, RenewSession request, boolean moved) {
    AdvisoryLocks.take(tx, request.sessionId());
    return Database.run(
            tx,
            "UPDATE write_session SET low_water = greatest(low_water, $2),"
                + " lease_until = clock_timestamp() + $3 * interval '1 ms'"
                + " WHERE session_id = $1 AND closed IS NULL"
                + " AND lease_until > clock_timestamp()",
            request.sessionId(),
            request.lowWater(),
            (double) leaseMillis)
        .map(rows -> renewed(rows, request.sessionId()))
        .compose(session ->
            moved
                ? note(tx, List.of(new Settled(session.sessionId(), request.lowWater(), false)))
                    .map(session)
                : Future.succeededFuture(session));
  }

  private Session renewed(RowSet<Row> rows, String sessionId) {
    if (rows.rowCount() == 0) {
      throw gone(sessionId);
    }
    return new Session(sessionId, leaseMillis);
  }

  public Future<EmptyResponse> close(CloseSession request) {
    return lane.run(() ->
            db.tx(tx -> {
              AdvisoryLocks.take(tx, request.sessionId());
              return Database.run(
                      tx,
                      "UPDATE write_session SET closed = coalesce(closed, clock_timestamp())"
                          + " WHERE session_id = $1 RETURNING session_id",
                      request.sessionId())
                  .compose(closed -> HealClaimRepository.giveBack(tx, closed).map(ids(closed)))
                  .compose(closed -> noteClosed(tx, List.of(closed)))
                  .map(_ -> new EmptyResponse());
            }))
        .onSuccess(_ -> settled.remove(request.sessionId()));
  }

  /// A session whose lease ran out can commit nothing any more, and is closed by whoever passes.
  public static Future<List<String>> closeExpired(SqlClient client) {
    return Database.run(
            client,
            "UPDATE write_session SET closed = clock_timestamp() WHERE session_id IN ("
                + "SELECT session_id FROM write_session WHERE closed IS NULL"
                + " AND lease_until < clock_timestamp() ORDER BY session_id"
                + " FOR UPDATE SKIP LOCKED) RETURNING session_id")
        .compose(closed -> HealClaimRepository.giveBack(client, closed).map(ids(closed)));
  }

  /// The same as all of a transaction.
  public static Future<?> settleExpired(SqlConnection tx) {
    return closeExpired(tx).compose(closed -> noteClosed(tx, List.of(closed)));
  }

  private static List<String> ids(RowSet<Row> rows) {
    var ids = new ArrayList<String>();
    rows.forEach(row -> ids.add(row.getString(0)));
    return ids;
  }

  /// The last statement of a transaction that closed sessions.
  public static Future<?> noteClosed(SqlConnection tx, List<List<String>> closed) {
    return note(
        tx,
        closed.stream()
            .flatMap(List::stream)
            .map(id -> new Settled(id, Long.MAX_VALUE, true))
            .toList());
  }

  private static Future<?> note(SqlConnection tx, List<Settled> moves) {
    var tick = new ChangeSequencer();
    Future<?> forgotten = Future.succeededFuture();
    for (var moved : moves) {
      tick.change("writes-settled", moved);
      forgotten =
          forgotten.compose(
              _ -> Database.run(tx, FORGET_REFUSED, moved.sessionId(), moved.lowWater()));
    }
    return moves.isEmpty() ? forgotten : forgotten.compose(_ -> tick.take(tx));
  }

  /// A process that opens its first session says so of its earlier lives: they are over, and need
  /// not be waited for. Only what was opened before this life's first session is closed, so that
  /// two processes that bear one name by mistake do not close each other's in turn.
  private static Future<List<String>> closeEarlierLives(SqlClient client, OpenSession request) {
    return request.life() == null
        ? Future.succeededFuture(List.of())
        : Database.run(client, CLOSE_EARLIER_LIVES, request.holder(), request.life())
            .compose(closed -> HealClaimRepository.giveBack(client, closed).map(ids(closed)));
  }

  public static KintsugiException gone(String sessionId) {
    return SqlIds.conflict("session", "write session " + sessionId + " is closed or has expired");
  }
}
