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

/// Opens, renews and closes write sessions, the leases under which shards are committed. Once a
/// session ends, its uncommitted shards can safely be collected. Expiry uses PostgreSQL's clock.
public final class WriteSessionRepository {
  /// Locks sessions in id order and returns those that are open and unexpired.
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

  /// Deletes the rejected writes of session `$1` that its low watermark `$2` already excludes.
  public static final String FORGET_REFUSED =
      "DELETE FROM refused_write WHERE write_id >= ($1 || repeat('0', 16))::uuid"
          + " AND write_id < ($1 || lpad(to_hex($2::bigint), 16, '0'))::uuid";

  /// The change log payload that tells a rebuild which writes can no longer be committed: those
  /// below the low watermark, or all if the session is closed.
  public record Settled(String sessionId, long lowWater, boolean closed) {}

  private final Database db;
  private final SerialTaskQueue lane;
  private final RuntimeEnvironment env;
  private final long leaseMillis;

  /// The last low watermark written to the change log, by session id.
  private final Map<String, Long> settled = new HashMap<>();

  public WriteSessionRepository(
      Database db, SerialTaskQueue lane, RuntimeEnvironment env, long leaseMillis) {
    this.db = db;
    this.lane = lane;
    this.env = env;
    this.leaseMillis = leaseMillis;
  }

  /// Locks a session for a transaction outside the commit queue. The fair lock keeps overlapping
  /// transactions from starving a renewal, which would block all commits.
  public static Future<RowSet<Row>> lock(SqlConnection tx, String sessionId) {
    AdvisoryLocks.share(tx, sessionId);
    return Database.run(tx, LOCK, (Object) new String[] {sessionId});
  }

  /// Opens a session. The id is generated outside the transaction, so a retry finds its own row.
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
                ? Future.failedFuture(SqlIds.conflict("session", "Cannot open a write session: the generated id is already in use"))
                : Future.succeededFuture());
  }

  /// Renews a session. An expired lease is never revived, since garbage collection may have relied
  /// on its expiry.
  public Future<Session> renew(RenewSession request) {
    if (request.lowWater() < 0) {
      throw SqlIds.invalid("The low watermark must not be negative");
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

  /// Closes expired sessions, releases their heal claims and returns their ids for [#logClosed].
  public static Future<List<String>> closeExpired(SqlClient client) {
    return Database.run(
            client,
            "UPDATE write_session SET closed = clock_timestamp() WHERE session_id IN ("
                + "SELECT session_id FROM write_session WHERE closed IS NULL"
                + " AND lease_until < clock_timestamp() ORDER BY session_id"
                + " FOR UPDATE SKIP LOCKED) RETURNING session_id")
        .compose(closed -> HealClaimRepository.giveBack(client, closed).map(ids(closed)));
  }

  public static Future<?> settleExpired(SqlConnection tx) {
    return closeExpired(tx).compose(closed -> noteClosed(tx, List.of(closed)));
  }

  private static List<String> ids(RowSet<Row> rows) {
    var ids = new ArrayList<String>();
    rows.forEach(row -> ids.add(row.getString(0)));
    return ids;
  }

  /// Must be the last statement of a transaction that closed sessions.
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

  /// Closes the sessions of the holder's earlier processes without waiting for their leases. Only
  /// sessions older than this process's first one are closed, so two processes that accidentally
  /// share a name do not keep closing each other's.
  private static Future<List<String>> closeEarlierLives(SqlClient client, OpenSession request) {
    return request.life() == null
        ? Future.succeededFuture(List.of())
        : Database.run(client, CLOSE_EARLIER_LIVES, request.holder(), request.life())
            .compose(closed -> HealClaimRepository.giveBack(client, closed).map(ids(closed)));
  }

  public static KintsugiException gone(String sessionId) {
    return SqlIds.conflict("session", "Write session " + sessionId + " is closed or has expired");
  }
}
