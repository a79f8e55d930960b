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

/// Statements and transactions. What collides, or loses its connection, is done again a few times:
/// everything that goes through [#tx] must be idempotent.
public final class Database {
  private static final Logger LOG = LoggerFactory.getLogger(Database.class);
  private static final List<Duration> PAUSES =
      List.of(Duration.ofMillis(20), Duration.ofMillis(200), Duration.ofMillis(1000));

  /// Before its first ANALYZE a table is taken for one with many rows of each value, and read whole
  /// for a handful. These transactions touch few rows by index, however large it grows.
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

  /// For what is found and done again if a loss of power undoes the last moments of it: it does not
  /// wait for the disk.
  public Database relaxed() {
    return with("synchronous_commit = off");
  }

  /// For many transactions whose statements find every row by its key: there is but one way to go.
  public Database keyed() {
    return with("plan_cache_mode = force_generic_plan");
  }

  /// For transactions that read for long: all their statements see the moment of the first one.
  public Database unchanging() {
    return with("transaction_isolation = 'repeatable read'");
  }

  private Database with(String setting) {
    return new Database(pool, env, progress, begin + "; SET LOCAL " + setting);
  }

  public CatalogRollbackDetector progress() {
    return progress;
  }

  /// One statement that is a transaction of its own and may be repeated.
  public Future<RowSet<Row>> query(String sql, @Nullable Object... values) {
    return repeated(_ -> current(run(pool, sql, values)), new Attempts());
  }

  /// The segments of a version or part that hold something from byte `first` to byte `last`; they
  /// never change, but for where their shards lie.
  public Future<List<Segment>> segments(UUID owner, long first, long last) {
    return repeated(
        _ -> current(SegmentRowMapper.ofOwner(pool, owner, first, last)), new Attempts());
  }

  /// An answer of an older state tells nothing.
  private <T> Future<T> current(Future<T> response) {
    return response.map(told -> {
      progress.requireCurrent();
      return told;
    });
  }

  public <T> Future<T> tx(Function<SqlConnection, Future<T>> work) {
    return repeated(attempts -> attempt(work, attempts), new Attempts());
  }

  /// A transaction that would do something twice if it were repeated.
  public <T> Future<T> once(Function<SqlConnection, Future<T>> work) {
    var attempts = new Attempts();
    return attempt(work, attempts)
        .recover(cause ->
            SqlErrorKind.of(cause) == SqlErrorKind.COLLISION && !attempts.unknown
                ? attempt(work, attempts)
                : Future.failedFuture(cause))
        .recover(cause -> told(cause, attempts));
  }

  /// From here on a transaction finds rows by more than their keys: a plan that was kept may have
  /// been made when there were few of them.
  public static void planAnew(SqlConnection tx) {
    tx.query("SET LOCAL plan_cache_mode = force_custom_plan").execute();
  }

  /// From here on a transaction finds rows by their keys alone, as all of [#keyed] do.
  public static void planOnce(SqlConnection tx) {
    tx.query("SET LOCAL plan_cache_mode = force_generic_plan").execute();
  }

  /// From here on a transaction takes the first rows of many in the order of an index: with figures
  /// from a time when there were few, all of them would be gathered and sorted for that.
  public static void inOrder(SqlClient tx) {
    tx.query("SET LOCAL enable_bitmapscan = off").execute();
  }

  public static Future<RowSet<Row>> run(SqlClient client, String sql, @Nullable Object... values) {
    return client.preparedQuery(sql).execute(Tuple.from(values));
  }

  /// How one transaction goes, over all its attempts.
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
      LOG.atError().setCause(cause).addKeyValue("code", failure.code()).log("statement failed");
    } else if (trouble != SqlErrorKind.OURS) {
      LOG.atWarn()
          .addKeyValue("code", failure.code())
          .log("database trouble={} cause={}", trouble, cause.getMessage());
    }
    return Future.failedFuture(failure);
  }

  private Future<Void> pause(int attempt) {
    Promise<Void> promise = Promise.promise();
    var millis = PAUSES.get(attempt).toMillis();
    env.after(Duration.ofMillis(millis + env.random().nextLong(millis)), promise::complete);
    return promise.future();
  }

  /// BEGIN is not waited for: it travels with the first statements.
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

  /// A transaction that waited for its connection may have got one to an older state.
  private <T> Future<T> begin(Function<SqlConnection, Future<T>> work, SqlConnection connection) {
    try {
      progress.requireCurrent();
      return work.apply(connection);
    } catch (RuntimeException refusal) {
      return Future.failedFuture(refusal);
    }
  }

  /// Once COMMIT is on its way, only its answer tells whether the change was made.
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
