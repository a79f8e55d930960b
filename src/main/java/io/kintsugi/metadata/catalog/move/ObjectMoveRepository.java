package io.kintsugi.metadata.catalog.move;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.retention.MoveScope;
import io.kintsugi.contract.retention.ObjectMoveContract;
import io.kintsugi.contract.retention.ObjectMoveContract.AuthorizedPage;
import io.kintsugi.contract.retention.ObjectMoveContract.EndMove;
import io.kintsugi.contract.retention.ObjectMoveContract.LeftObject;
import io.kintsugi.contract.retention.ObjectMoveContract.LeftReason;
import io.kintsugi.contract.retention.ObjectMoveContract.Move;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveCaller;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveCursor;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveId;
import io.kintsugi.contract.retention.ObjectMoveContract.MovePage;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveState;
import io.kintsugi.contract.retention.ObjectMoveContract.NewMove;
import io.kintsugi.contract.retention.ObjectMoveContract.RunningMove;
import io.kintsugi.contract.retention.ObjectMoveContract.RunningMoves;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.object.MoveTransaction;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.metadata.catalog.object.RetentionCap;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Stores moves and commits their pages.
///
/// A page locks the move's row, and advances it in the transaction that renames the objects. After
/// a crash, a page has therefore either happened and is counted, or has left no trace.
public record ObjectMoveRepository(Database db, RuntimeEnvironment env, RetentionCap lockCap) {
  private static final int MAX_RUNNING_PER_USER = 10;
  private static final int MAX_LISTED_LEFT = 100;

  private static final String COUNT_RUNNING =
      "SELECT count(*) FROM object_move WHERE user_name = $1 AND state = 'running'";

  /// Keeps the latest hundred moves of each user for a week.
  private static final String INSERT =
      """
      WITH trimmed AS (
        DELETE FROM object_move WHERE finished < now() - interval '7 days' OR id IN (
          SELECT id FROM object_move WHERE user_name = $7 AND state <> 'running'
           ORDER BY finished DESC OFFSET 100)
      )
      INSERT INTO object_move (id, bucket, bucket_created, source, target, names, overwrite,
        user_name, credential_id, delegation, connection, versioned, started, started_seq)
      SELECT $1, name, created, $3, $4, $5, $6, $7, $8, $9, $10, $11, now(),
             (SELECT seq FROM change_sequence)
        FROM bucket WHERE name = $2 RETURNING *
      """;

  private static final String SELECT = "SELECT * FROM object_move WHERE bucket = $1 AND id = $2";

  private static final String LIST_RUNNING =
      "SELECT bucket, id, moved FROM object_move WHERE state = 'running' ORDER BY started LIMIT 1000";

  private static final String ADVANCE =
      """
      UPDATE object_move SET next_entry = $2, after_key = $3, moved = $4, left_counts = $5,
             left_objects = $6, state = $7, finished = CASE WHEN $7 <> 'running' THEN now() END
       WHERE id = $1 RETURNING *
      """;

  private static final String END =
      "UPDATE object_move SET state = $3, error = $4, finished = now()"
          + " WHERE bucket = $1 AND id = $2 AND state = 'running'";

  public void register(CatalogDispatcher dispatcher) {
    var rate = dispatcher.metadataRate();
    dispatcher.handle(
        ObjectMoveContract.CREATE_MOVE, JOURNAL_SYNC, rate.byBucket(NewMove::bucket, this::create));
    dispatcher.handle(ObjectMoveContract.READ_MOVE_PAGE, CHECK_FENCE, this::readPage);
    dispatcher.handle(
        ObjectMoveContract.COMMIT_MOVE_PAGE,
        JOURNAL_SYNC,
        rate.byBucket(authorized -> authorized.page().id().bucket(), this::commitPage));
    // The end of a move is reported only once it would survive the loss of the database.
    dispatcher.handle(
        ObjectMoveContract.GET_MOVE,
        CHECK_FENCE,
        id ->
            get(id)
                .compose(move ->
                    move.state() == MoveState.RUNNING
                        ? Future.succeededFuture(move)
                        : dispatcher.changeLog().awaitJournal(move)));
    dispatcher.handle(ObjectMoveContract.END_MOVE, JOURNAL_SYNC, this::end);
    dispatcher.handle(
        ObjectMoveContract.LIST_RUNNING_MOVES,
        CHECK_FENCE,
        _ ->
            db.query(LIST_RUNNING)
                .map(rows ->
                    SqlRows.map(rows, row -> new RunningMove(toId(row), row.getLong("moved"))))
                .map(RunningMoves::new));
  }

  private Future<Move> create(NewMove request) {
    var scope = request.scope();
    SqlIds.requireText("bucket", request.bucket());
    SqlIds.requireText("target", scope.target());
    scope.entries().forEach(entry -> SqlIds.requireText("source", entry));
    return db.inTransactionAtMostOnce(tx -> {
      AdvisoryLocks.lockExclusive(tx, "/moves");
      return ObjectRowMapper.lockBucket(tx, request.bucket())
          .map(buckets -> requireWritable(request.bucket(), buckets.get(request.bucket())))
          .compose(bucket ->
              requireSources(tx, bucket, scope)
                  .compose(_ -> Database.run(tx, COUNT_RUNNING, request.caller().user()))
                  .compose(running -> insert(tx, request, bucket, requireRow(running).getLong(0))));
    });
  }

  private static LockedBucket requireWritable(String name, @Nullable LockedBucket bucket) {
    if (bucket == null) {
      throw KintsugiException.notFound(
          "There is no bucket %s. Only objects of buckets can be moved, not files of trees."
              .formatted(name),
          FailureReason.BUCKET);
    }
    bucket.fence().require(name, /* byReplication= */ false);
    return bucket;
  }

  private static Future<?> requireSources(SqlConnection tx, LockedBucket bucket, MoveScope scope) {
    var findMissing =
        """
        SELECT entry FROM unnest($2::text[]) AS entry
         WHERE NOT coalesce((
           SELECT key = entry OR (right(entry, 1) = '/' AND starts_with(key, entry)) FROM object
            WHERE bucket_id = $1 AND NOT marker AND key >= entry ORDER BY key LIMIT 1), false)
         LIMIT 1
        """;
    return Database.run(tx, findMissing, bucket.id(), scope.entries().toArray(String[]::new))
        .map(rows -> {
          if (rows.size() == 0) {
            return rows;
          }
          var entry = requireRow(rows).getString(0);
          throw MoveScope.namesFolder(entry)
              ? KintsugiException.notFound("The folder " + entry + " does not exist.")
              : KintsugiException.notFound(
                  "The object "
                      + entry
                      + " does not exist. The name of a folder ends with a slash.");
        });
  }

  private Future<Move> insert(
      SqlConnection tx, NewMove request, LockedBucket bucket, long running) {
    if (running >= MAX_RUNNING_PER_USER) {
      throw KintsugiException.conflict(
          "You have " + running + " moves running. Wait for one to finish.");
    }
    var scope = request.scope();
    var caller = request.caller();
    return Database.run(
            tx,
            INSERT,
            "%016x".formatted(env.random().nextLong()),
            request.bucket(),
            scope.source(),
            scope.target(),
            scope.names().toArray(String[]::new),
            scope.overwrite(),
            caller.user(),
            caller.credentialId(),
            caller.delegation(),
            new JsonObject(new HashMap<String, Object>(caller.connection())),
            bucket.versioning() != VersioningMode.NEVER)
        .map(rows -> toMove(requireRow(rows)));
  }

  private Future<Row> find(MoveId id) {
    SqlIds.requireText("move", id.bucket() + id.id());
    return db.query(SELECT, id.bucket(), id.id()).map(ObjectMoveRepository::requireRow);
  }

  private Future<Move> get(MoveId id) {
    return find(id).map(ObjectMoveRepository::toMove);
  }

  private Future<Move> end(EndMove request) {
    var id = request.id();
    var state = request.error() == null ? MoveState.CANCELLED : MoveState.FAILED;
    return db.query(END, id.bucket(), id.id(), state.label(), request.error())
        .compose(_ -> get(id));
  }

  private Future<MovePage> readPage(MoveId id) {
    return find(id)
        .compose(row -> {
          var scope = toScope(row);
          var start = toCursor(row);
          return new MovePageQuery(db)
              .read(id.bucket(), scope, start)
              .map(found ->
                  new MovePage(id, scope, toCaller(row), start, found.next(), found.candidates()));
        });
  }

  private Future<Move> commitPage(AuthorizedPage authorized) {
    var id = authorized.page().id();
    return db.inTransaction(tx ->
            Database.run(tx, SELECT + " FOR UPDATE", id.bucket(), id.id())
                .compose(rows -> commitPage(tx, requireRow(rows), authorized)))
        .onSuccess(_ -> CrashPoint.MOVE_PAGE_COMMITTED.hit());
  }

  private Future<Move> commitPage(SqlConnection tx, Row task, AuthorizedPage authorized) {
    var move = toMove(task);
    var page = authorized.page();
    if (move.state() != MoveState.RUNNING || !toCursor(task).equals(page.start())) {
      return Future.succeededFuture(move);
    }
    var name = page.id().bucket();
    return ObjectRowMapper.lockBucket(tx, name)
        .map(buckets -> requireWritable(name, requireSameBucket(task, buckets.get(name))))
        .compose(
            _ -> new MoveTransaction(env, lockCap, authorized, task.getLong("started_seq")).run(tx))
        .compose(left -> advance(tx, task, page, left))
        .onSuccess(_ -> CrashPoint.MOVE_PAGE_COMMITTING.hit())
        .map(rows -> toMove(requireRow(rows)));
  }

  private static LockedBucket requireSameBucket(Row task, @Nullable LockedBucket bucket) {
    if (bucket == null
        || !bucket.created().equals(task.getOffsetDateTime("bucket_created").toInstant())) {
      throw KintsugiException.invalid("The bucket was deleted during the move.");
    }
    return bucket;
  }

  private static Future<RowSet<Row>> advance(
      SqlConnection tx, Row task, MovePage page, List<LeftObject> left) {
    long moved = task.getLong("moved") + page.candidates().size() - left.size();
    var counts = task.getJsonObject("left_counts").copy();
    var listed = task.getJsonArray("left_objects").copy();
    for (var object : left) {
      var reason = object.reason().label();
      counts.put(reason, counts.getLong(reason, 0L) + 1);
      if (listed.size() < MAX_LISTED_LEFT) {
        listed.add(JsonArray.of(object.key(), reason, object.message()));
      }
    }
    var next = page.next();
    var state = MoveState.RUNNING;
    if (next.entry() >= page.scope().entries().size()) {
      if (moved == 0 && counts.isEmpty()) {
        throw KintsugiException.notFound("The source was deleted before it could be moved.");
      }
      state = counts.isEmpty() ? MoveState.DONE : MoveState.INCOMPLETE;
    }
    return Database.run(
        tx,
        ADVANCE,
        page.id().id(),
        next.entry(),
        next.after(),
        moved,
        counts,
        listed,
        state.label());
  }

  private static Row requireRow(RowSet<Row> rows) {
    if (rows.size() == 0) {
      throw KintsugiException.notFound("The bucket has no such move.");
    }
    return rows.iterator().next();
  }

  private static MoveId toId(Row row) {
    return new MoveId(row.getString("bucket"), row.getString("id"));
  }

  private static MoveScope toScope(Row row) {
    return new MoveScope(
        row.getString("source"),
        row.getString("target"),
        List.of(row.getArrayOfStrings("names")),
        row.getBoolean("overwrite"));
  }

  private static MoveCursor toCursor(Row row) {
    return new MoveCursor(row.getInteger("next_entry"), row.getString("after_key"));
  }

  private static MoveCaller toCaller(Row row) {
    var connection = new HashMap<String, String>();
    row.getJsonObject("connection")
        .forEach(entry -> connection.put(entry.getKey(), (String) entry.getValue()));
    return new MoveCaller(
        row.getString("user_name"),
        row.getString("credential_id"),
        row.getString("delegation"),
        connection);
  }

  private static Move toMove(Row row) {
    Map<String, Long> counts = new HashMap<>();
    row.getJsonObject("left_counts")
        .forEach(entry -> counts.put(entry.getKey(), ((Number) entry.getValue()).longValue()));
    var left =
        row.getJsonArray("left_objects").stream()
            .map(JsonArray.class::cast)
            .map(fields ->
                new LeftObject(
                    fields.getString(0),
                    LabeledEnum.parse(LeftReason.class, fields.getString(1)),
                    fields.getString(2)));
    return new Move(
        toId(row),
        toScope(row),
        row.getString("credential_id"),
        LabeledEnum.parse(MoveState.class, row.getString("state")),
        row.getLong("moved"),
        counts,
        left.toList(),
        row.getBoolean("versioned"),
        row.getOffsetDateTime("started").toInstant(),
        SqlRows.instantOrNull(row, "finished"),
        row.getString("error"));
  }
}
