package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.contract.catalog.CatalogGcContract.DiscardShards;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.SessionAdvanced;
import io.kintsugi.core.changelog.ObjectChanges.WritesRejected;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.healqueue.HealClaimReleaser;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;

/// Opens, renews and closes write sessions, the leases under which shards are committed. Once a
/// session ends, its uncommitted shards can safely be collected. Expiry uses PostgreSQL's clock.
public final class WriteSessionRepository {
  /// Locks sessions in id order and returns those that are open and unexpired.
  static final String LOCK =
      "SELECT session_id, low_watermark FROM write_session WHERE session_id = ANY($1::text[])"
          + " AND closed IS NULL AND lease_until > clock_timestamp()"
          + " ORDER BY session_id FOR SHARE";

  /// A session in doubt stays open until [LostCommitRepository] has settled it.
  private static final String NOT_IN_DOUBT =
      "session_id NOT IN (SELECT session_id FROM doubted_session)";

  private static final String CLOSE_PREVIOUS_INSTANCES =
      """
      UPDATE write_session SET closed = clock_timestamp() WHERE session_id IN (
        SELECT session_id FROM write_session
         WHERE closed IS NULL AND holder = $1 AND process_instance_id IS DISTINCT FROM $2
           AND opened < coalesce((SELECT min(opened) FROM write_session
                                   WHERE holder = $1 AND process_instance_id = $2), now())
           AND %s
         ORDER BY session_id FOR UPDATE)
      RETURNING session_id
      """
          .formatted(NOT_IN_DOUBT);

  /// Deletes the rejected writes of session `$1` that its low watermark `$2` already excludes.
  public static final String PURGE_REJECTED_WRITES =
      "DELETE FROM refused_write WHERE write_id >= ($1 || repeat('0', 16))::uuid"
          + " AND write_id < ($1 || lpad(to_hex($2::bigint), 16, '0'))::uuid";

  /// Refuses those writes of the relation `%s` that their session could still commit.
  public static final String REFUSE_WRITES =
      """
      INSERT INTO refused_write
      SELECT write_id FROM %s JOIN write_session w
          ON w.session_id = left(replace(write_id::text, '-', ''), 16)
       WHERE w.closed IS NULL
         AND ('x' || right(replace(write_id::text, '-', ''), 16))::bit(64)::bigint
             NOT BETWEEN 0 AND w.low_watermark - 1
      ON CONFLICT DO NOTHING
      """;

  private static final String FIND_REFUSED =
      "SELECT u.id FROM unnest($1::uuid[]) u(id),"
          + " LATERAL (SELECT FROM refused_write WHERE write_id = u.id OFFSET 0) r";

  private static final String REFUSE_UNCOMMITTED =
      REFUSE_WRITES.formatted(
              """
              (SELECT write_id FROM unnest($1::uuid[]) u(write_id)
                WHERE NOT EXISTS (SELECT FROM segment s WHERE s.write_id = u.write_id)) uncommitted
              """)
          + " RETURNING write_id";

  private static final String DISCARD =
      """
      INSERT INTO garbage_shard (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                                 container, length, since)
      SELECT u.*, 'epoch'
        FROM unnest($1::uuid[], $2::int[], $3::uuid[], $4::text[], $5::text[], $6::text[],
                    $7::bigint[])
             AS u(write_id, shard_index, attempt_id, origin_id, incarnation, container, length)
       WHERE NOT EXISTS (SELECT FROM location l WHERE l.write_id = u.write_id
                            AND l.shard_index = u.shard_index AND l.attempt_id = u.attempt_id OFFSET 0)
      ON CONFLICT DO NOTHING
      """;

  private static final int MAX_DISCARDED_SHARDS = 1000;

  private final Database db;
  private final Database extensionDb;
  private final KeyedSerialExecutor commitQueue;
  private final RuntimeEnvironment env;
  private final long leaseMillis;

  /// The last low watermark written to the change log, by session id.
  private final Map<String, Long> loggedWatermarks = new HashMap<>();

  /// @param ownsDatabase lets a renewal that only extends the lease skip the wait for the disk. If
  ///   a crash undoes it, the session at worst expires, and its commits are rejected
  public WriteSessionRepository(
      Database db,
      KeyedSerialExecutor commitQueue,
      RuntimeEnvironment env,
      long leaseMillis,
      boolean ownsDatabase) {
    this.db = db;
    extensionDb = ownsDatabase ? db.withAsyncCommit() : db;
    this.commitQueue = commitQueue;
    this.env = env;
    this.leaseMillis = leaseMillis;
  }

  /// Locks a session for a transaction outside the commit queue. The fair lock keeps overlapping
  /// transactions from starving a renewal, which would block all commits.
  public static Future<RowSet<Row>> lock(SqlConnection tx, String sessionId) {
    AdvisoryLocks.lockShared(tx, sessionId);
    return Database.run(tx, LOCK, (Object) new String[] {sessionId});
  }

  /// Opens a session. The id is generated outside the transaction, so a retry finds its own row.
  public Future<Session> open(OpenSession request) {
    SqlIds.requireText("holder", request.holder());
    var id = HexFormat.of().toHexDigits(env.random().nextLong());
    return db.inTransaction(tx ->
        Future.all(closeExpired(tx), closePreviousInstances(tx, request))
            .compose(closed -> insert(tx, id, request).compose(_ -> logClosed(tx, closed.list())))
            .map(_ -> new Session(id, leaseMillis)));
  }

  private Future<?> insert(SqlClient tx, String id, OpenSession request) {
    return Database.run(
            tx,
            "INSERT INTO write_session (session_id, holder, process_instance_id, lease_until)"
                + " VALUES ($1, $2, $3, clock_timestamp() + $4 * interval '1 ms')"
                + " ON CONFLICT (session_id) DO UPDATE"
                + " SET lease_until = excluded.lease_until"
                + " WHERE write_session.holder = excluded.holder"
                + " AND write_session.closed IS NULL"
                + " AND write_session.low_watermark = 0",
            id,
            request.holder(),
            request.processInstanceId(),
            (double) leaseMillis)
        .compose(rows ->
            rows.rowCount() == 0
                ? Future.failedFuture(
                    KintsugiException.conflict(
                        "Cannot open a write session: the generated id is already in use",
                        FailureReason.SESSION))
                : Future.succeededFuture());
  }

  /// Renews a session. An expired lease is never revived, since garbage collection may have relied
  /// on its expiry.
  public Future<Session> renew(RenewSession request) {
    if (request.lowWatermark() < 0) {
      throw KintsugiException.invalid("The low watermark must not be negative");
    }
    boolean advanced =
        request.lowWatermark() > loggedWatermarks.getOrDefault(request.sessionId(), 0L);
    return commitQueue
        .submit(
            () -> (advanced ? db : extensionDb).inTransaction(tx -> renew(tx, request, advanced)))
        .onSuccess(
            _ -> loggedWatermarks.merge(request.sessionId(), request.lowWatermark(), Math::max));
  }

  private Future<Session> renew(SqlConnection tx, RenewSession request, boolean advanced) {
    AdvisoryLocks.lockExclusive(tx, request.sessionId());
    return Database.run(
            tx,
            "UPDATE write_session SET low_watermark = greatest(low_watermark, $2),"
                + " lease_until = clock_timestamp() + $3 * interval '1 ms'"
                + " WHERE session_id = $1 AND closed IS NULL"
                + " AND lease_until > clock_timestamp()",
            request.sessionId(),
            request.lowWatermark(),
            (double) leaseMillis)
        .map(rows -> requireRenewed(rows, request.sessionId()))
        .compose(session ->
            advanced
                ? logChanges(
                        tx,
                        List.of(
                            new SessionAdvanced(
                                session.sessionId(), request.lowWatermark(), false)))
                    .map(session)
                : Future.succeededFuture(session));
  }

  private Session requireRenewed(RowSet<Row> rows, String sessionId) {
    if (rows.rowCount() == 0) {
      throw sessionClosed(sessionId);
    }
    return new Session(sessionId, leaseMillis);
  }

  public Future<EmptyResponse> close(CloseSession request) {
    return commitQueue
        .submit(() ->
            db.inTransaction(tx -> {
              AdvisoryLocks.lockExclusive(tx, request.sessionId());
              return Database.run(
                      tx,
                      "UPDATE write_session SET closed = coalesce(closed, clock_timestamp())"
                          + " WHERE session_id = $1 RETURNING session_id",
                      request.sessionId())
                  .compose(closed ->
                      HealClaimReleaser.releaseClaims(tx, closed).map(SqlRows.strings(closed)))
                  .compose(closed -> logClosed(tx, List.of(closed)))
                  .map(_ -> new EmptyResponse());
            }))
        .onSuccess(_ -> loggedWatermarks.remove(request.sessionId()));
  }

  /// Makes garbage of the shards that no location refers to, and refuses their later commit.
  ///
  /// The exclusive lock on the session waits for the commits that are running. Those that follow
  /// see the refusal. Garbage collection waits until it is journaled, so a rebuild sees it too.
  public Future<EmptyResponse> discard(DiscardShards request) {
    var sessionId = request.sessionId();
    CatalogErrors.requireAtMost(MAX_DISCARDED_SHARDS, request.shards(), "shards");
    var shards = new UnnestParameters(ID, INT, ID, TEXT, TEXT, TEXT, LONG);
    for (var shard : request.shards()) {
      var location = shard.location();
      CommitDecision.requireValidLocations(sessionId, List.of(location));
      shards.add(
          SqlIds.uuid(shard.writeId()),
          location.index(),
          SqlIds.uuid(location.attemptId()),
          location.originId(),
          location.incarnation(),
          location.packed() == null ? null : location.packed().pack(),
          shard.sizeBytes());
    }
    // A heal writes shards for the segments of other sessions.
    Object ownWrites =
        request.shards().stream()
            .map(WrittenShard::writeId)
            .filter(id -> id.startsWith(sessionId))
            .distinct()
            .map(SqlIds::uuid)
            .toArray(UUID[]::new);
    return commitQueue
        .submit(() ->
            db.inTransaction(tx -> {
              AdvisoryLocks.lockExclusive(tx, sessionId);
              return Database.run(
                      tx, "SELECT FROM write_session WHERE session_id = $1 FOR UPDATE", sessionId)
                  .compose(_ -> Database.run(tx, DISCARD, shards.values()))
                  .compose(_ -> Database.run(tx, REFUSE_UNCOMMITTED, ownWrites))
                  .compose(refused -> logRefused(tx, SqlRows.uuids(refused)))
                  .onSuccess(_ -> CrashPoint.DISCARD_COMMITTING.hit());
            }))
        .onSuccess(_ -> CrashPoint.DISCARD_COMMITTED.hit())
        .map(_ -> new EmptyResponse());
  }

  private static Future<?> logRefused(SqlConnection tx, List<UUID> writeIds) {
    return writeIds.isEmpty()
        ? Future.succeededFuture()
        : ChangeSequencer.appendOne(
            tx,
            ChangeKind.WRITES_REJECTED,
            new WritesRejected(writeIds.stream().map(SqlIds::hex).toList()));
  }

  /// Returns the write ids of those segments that must not be committed. Must follow the lock on
  /// the session, and the search for an earlier commit of the same segments.
  public static Future<List<String>> findRefused(SqlConnection tx, Stream<Segment> segments) {
    Object ids = segments.map(segment -> SqlIds.uuid(segment.writeId())).toArray(UUID[]::new);
    return Database.run(tx, FIND_REFUSED, ids)
        .map(rows -> SqlRows.map(rows, row -> SqlIds.hex(row.getUUID(0))));
  }

  /// The failure is transient, because an earlier attempt may have committed a version that has
  /// been deleted since.
  public static KintsugiException writeRefused() {
    return KintsugiException.unavailable(
        "Cannot commit: the write has ended and its shards are discarded");
  }

  /// Closes expired sessions, releases their heal claims and returns their ids for [#logClosed].
  public static Future<List<String>> closeExpired(SqlClient client) {
    return Database.run(
            client,
            "UPDATE write_session SET closed = clock_timestamp() WHERE session_id IN ("
                + "SELECT session_id FROM write_session WHERE closed IS NULL"
                + " AND lease_until < clock_timestamp() AND "
                + NOT_IN_DOUBT
                + " ORDER BY session_id FOR UPDATE SKIP LOCKED) RETURNING session_id")
        .compose(
            closed -> HealClaimReleaser.releaseClaims(client, closed).map(SqlRows.strings(closed)));
  }

  public static Future<?> closeAndLogExpired(SqlConnection tx) {
    return closeExpired(tx).compose(closed -> logClosed(tx, List.of(closed)));
  }

  /// Must be the last statement of a transaction that closed sessions.
  public static Future<?> logClosed(SqlConnection tx, List<List<String>> closed) {
    return logChanges(
        tx,
        closed.stream()
            .flatMap(List::stream)
            .map(id -> new SessionAdvanced(id, Long.MAX_VALUE, true))
            .toList());
  }

  private static Future<?> logChanges(SqlConnection tx, List<SessionAdvanced> changes) {
    var sequencer = new ChangeSequencer();
    Future<?> purged = Future.succeededFuture();
    for (var change : changes) {
      sequencer.addChange(ChangeKind.SESSION_ADVANCED, change);
      purged =
          purged.compose(_ ->
              Database.run(tx, PURGE_REJECTED_WRITES, change.sessionId(), change.lowWatermark()));
    }
    return changes.isEmpty() ? purged : purged.compose(_ -> sequencer.append(tx));
  }

  /// Closes the sessions of the holder's earlier processes without waiting for their leases. Only
  /// sessions older than this process's first one are closed, so two processes that accidentally
  /// share a name do not keep closing each other's.
  private static Future<List<String>> closePreviousInstances(
      SqlClient client, OpenSession request) {
    return request.processInstanceId() == null
        ? Future.succeededFuture(List.of())
        : Database.run(
                client, CLOSE_PREVIOUS_INSTANCES, request.holder(), request.processInstanceId())
            .compose(closed ->
                HealClaimReleaser.releaseClaims(client, closed).map(SqlRows.strings(closed)));
  }

  public static KintsugiException sessionClosed(String sessionId) {
    return KintsugiException.conflict(
        "Write session " + sessionId + " is closed or has expired", FailureReason.SESSION);
  }

  /// Fails with CONFLICT unless the session, as returned by [#lock], can commit the locations.
  public static void requireCanCommit(
      String sessionId, RowSet<Row> locked, List<ShardLocation> locations) {
    if (locked.size() == 0) {
      throw sessionClosed(sessionId);
    }
    long lowWatermark = locked.iterator().next().getLong(1);
    for (var location : locations) {
      if (CommitDecision.isBelowWatermark(location.attemptId(), lowWatermark)) {
        throw KintsugiException.conflict(
            "Cannot move the shard: it is below the low watermark of session " + sessionId,
            FailureReason.SESSION);
      }
    }
  }
}
