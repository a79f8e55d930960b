package io.kintsugi.catalog.db;

import io.kintsugi.catalog.object.SegmentRowMapper;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import io.vertx.sqlclient.SqlConnection;
import io.vertx.sqlclient.Tuple;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs statements and transactions on a connection pool and translates their errors. Deadlocks,
/// serialization failures and lost connections are retried, so the work passed to [#inTransaction]
/// must be idempotent.
public final class Database {
  private static final Logger LOG = LoggerFactory.getLogger(Database.class);
  private static final List<Duration> PAUSES =
      List.of(Duration.ofMillis(20), Duration.ofMillis(200), Duration.ofMillis(1000));

  /// Forces index access. These transactions touch few rows, but before its first ANALYZE the
  /// planner would scan an entire table.
  private static final String BEGIN =
      "BEGIN; SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off;"
          + " SET LOCAL enable_mergejoin = off";

  private final Pool pool;
  private final RuntimeEnvironment env;
  private final CatalogRollbackDetector progress;
  private final String begin;

  public Database(Pool pool, RuntimeEnvironment env, CatalogRollbackDetector progress) {
    this(pool, env, progress, BEGIN);
  }

  private Database(
      Pool pool, RuntimeEnvironment env, CatalogRollbackDetector progress, String begin) {
    this.pool = pool;
    this.env = env;
    this.progress = progress;
    this.begin = begin;
  }

  /// Returns a view whose commits do not wait for the disk, for work that is redone if lost in a
  /// power failure.
  public Database relaxed() {
    return with("synchronous_commit = off");
  }

  /// Returns a view that caches plans, for frequent transactions that access rows only by key.
  public Database keyed() {
    return with("plan_cache_mode = force_generic_plan");
  }

  /// Returns a view whose transactions read from a single snapshot.
  public Database unchanging() {
    return with("transaction_isolation = 'repeatable read'");
  }

  private Database with(String setting) {
    return new Database(pool, env, progress, begin + "; SET LOCAL " + setting);
  }

  public CatalogRollbackDetector progress() {
    return progress;
  }

  /// Runs one idempotent statement in its own transaction.
  public Future<RowSet<Row>> query(String sql, @Nullable Object... values) {
    return repeated(_ -> current(run(pool, sql, values)), new Attempts());
  }

  /// Returns the segments of a version or part that overlap the inclusive byte range.
  public Future<List<Segment>> segments(UUID owner, long first, long last) {
    return repeated(
        _ -> current(SegmentRowMapper.ofOwner(pool, owner, first, last)), new Attempts());
  }

  private <T> Future<T> current(Future<T> response) {
    return response.map(told -> {
      progress.requireCurrent();
      return told;
    });
  }

  public <T> Future<T> tx(Function<SqlConnection, Future<T>> work) {
    return repeated(attempts -> attempt(work, attempts), new Attempts());
  }

  /// Runs a non-idempotent transaction. It is retried once, and only after a conflict rolled it
  /// back.
  public <T> Future<T> once(Function<SqlConnection, Future<T>> work) {
    var attempts = new Attempts();
    return attempt(work, attempts)
        .recover(cause ->
            SqlErrorKind.of(cause) == SqlErrorKind.COLLISION && !attempts.unknown
                ? attempt(work, attempts)
                : Future.failedFuture(cause))
        .recover(cause -> told(cause, attempts));
  }

  /// Disables cached plans for the rest of the transaction, as they may date from nearly empty
  /// tables.
  public static void planAnew(SqlConnection tx) {
    tx.query("SET LOCAL plan_cache_mode = force_custom_plan").execute();
  }

  /// Enables cached plans for the rest of the transaction, which must access rows only by key.
  public static void planOnce(SqlConnection tx) {
    tx.query("SET LOCAL plan_cache_mode = force_generic_plan").execute();
  }

  /// Disables bitmap scans for the rest of the transaction. With stale statistics, `ORDER BY ...
  /// LIMIT` would otherwise fetch and sort all rows.
  public static void inOrder(SqlClient tx) {
    tx.query("SET LOCAL enable_bitmapscan = off").execute();
  }

  public static Future<RowSet<Row>> run(SqlClient client, String sql, @Nullable Object... values) {
    return client.preparedQuery(sql).execute(Tuple.from(values));
  }

  private static final class Attempts {
    int count;
    boolean unknown;
  }

  private <T> Future<T> repeated(Function<Attempts, Future<T>> work, Attempts attempts) {
    return work.apply(attempts)
        .recover(cause -> {
          var trouble = SqlErrorKind.of(cause);
          boolean again =
              trouble == SqlErrorKind.COLLISION
                  || trouble == SqlErrorKind.LOST
                  || (attempts.unknown && trouble == SqlErrorKind.DOWN);
          if (!again || attempts.count == PAUSES.size()) {
            return told(cause, attempts);
          }
          return pause(attempts.count++).compose(_ -> repeated(work, attempts));
        });
  }

  private static <T> Future<T> told(Throwable cause, Attempts attempts) {
    var trouble = SqlErrorKind.of(cause);
    var failure = SqlErrorKind.failure(cause, attempts.unknown);
    if (trouble == SqlErrorKind.BUG) {
      LOG.atError().setCause(cause).addKeyValue("code", failure.code()).log("SQL statement failed");
    } else if (trouble != SqlErrorKind.OURS) {
      LOG.atWarn()
          .addKeyValue("code", failure.code())
          .log("Database operation failed kind={} error={}", trouble, cause.getMessage());
    }
    return Future.failedFuture(failure);
  }

  private Future<Void> pause(int attempt) {
    Promise<Void> promise = Promise.promise();
    var millis = PAUSES.get(attempt).toMillis();
    env.after(Duration.ofMillis(millis + env.random().nextLong(millis)), promise::complete);
    return promise.future();
  }

  /// BEGIN is pipelined with the first statements to save a round trip.
  private <T> Future<T> attempt(Function<SqlConnection, Future<T>> work, Attempts attempts) {
    return pool.getConnection()
        .compose(connection -> {
          var begun = connection.query(begin).execute();
          return begin(work, connection)
              .compose(result -> begun.map(result))
              .compose(result -> commit(connection, result, attempts))
              .recover(cause ->
                  connection.query("ROLLBACK").execute().transform(_ -> Future.failedFuture(cause)))
              .eventually(connection::close);
        });
  }

  /// Checks for a rollback again, since one may have been detected while waiting for the
  /// connection.
  private <T> Future<T> begin(Function<SqlConnection, Future<T>> work, SqlConnection connection) {
    try {
      progress.requireCurrent();
      return work.apply(connection);
    } catch (RuntimeException refusal) {
      return Future.failedFuture(refusal);
    }
  }

  /// The outcome is in doubt from sending COMMIT until its response arrives.
  private static <T> Future<T> commit(SqlConnection connection, T result, Attempts attempts) {
    attempts.unknown = true;
    return connection
        .query("COMMIT")
        .execute()
        .transform(done -> {
          if (done.succeeded()) {
            attempts.unknown = false;
            return Future.succeededFuture(result);
          }
          if (SqlErrorKind.of(done.cause()) != SqlErrorKind.LOST) {
            attempts.unknown = false;
          }
          return Future.failedFuture(done.cause());
        });
  }
}
