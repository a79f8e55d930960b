package io.kintsugi.metadata.catalog.db;

import io.kintsugi.common.sql.DatabaseDamage;
import io.kintsugi.common.sql.PlanCheckSchedule;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.DatabaseDamaged;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import io.vertx.sqlclient.SqlConnection;
import io.vertx.sqlclient.Tuple;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs statements and transactions on a connection pool and translates their errors. Deadlocks,
/// serialization failures and lost connections are retried, so the work passed to [#inTransaction]
/// must be idempotent.
public final class Database {
  private static final Logger LOG = LoggerFactory.getLogger(Database.class);
  private static final List<Duration> RETRY_DELAYS =
      List.of(Duration.ofMillis(20), Duration.ofMillis(200), Duration.ofMillis(1000));

  /// Forces index access. These transactions touch few rows, but before its first ANALYZE the
  /// planner would scan an entire table.
  private static final String BEGIN =
      "BEGIN; SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off;"
          + " SET LOCAL enable_mergejoin = off";

  private static final String GENERIC_PLANS = "plan_cache_mode = force_generic_plan";
  private static final String CHECK_PLANS = "; SELECT discard_outgrown_plans()";

  /// A generic plan assumes that an array has ten elements. For many more, planning costs little
  /// per element, and a nested loop over two arrays would cost much.
  private static final int MAX_GENERIC_PLAN_ITEMS = 32;

  private final Pool pool;
  private final RuntimeEnvironment env;
  private final CatalogRollbackDetector rollbackDetector;
  private final String beginSql;

  public Database(Pool pool, RuntimeEnvironment env, CatalogRollbackDetector rollbackDetector) {
    this(pool, env, rollbackDetector, BEGIN);
  }

  private Database(
      Pool pool,
      RuntimeEnvironment env,
      CatalogRollbackDetector rollbackDetector,
      String beginSql) {
    this.pool = pool;
    this.env = env;
    this.rollbackDetector = rollbackDetector;
    this.beginSql = beginSql;
  }

  /// Returns a view whose commits do not wait for the disk, for work that is redone if lost in a
  /// power failure.
  public Database withAsyncCommit() {
    return withSetting("synchronous_commit = off");
  }

  /// Returns an expression for the `RETURNING` clause of a single statement, which then commits as
  /// with [#withAsyncCommit] if the SQL condition is true.
  public static String asyncCommitIf(String condition) {
    return "CASE WHEN " + condition + " THEN set_config('synchronous_commit', 'off', true) END";
  }

  /// Returns a view that caches plans, for frequent transactions that access rows only by key.
  ///
  /// Plans are made again when a table has outgrown them. But they do not know the parameters, so a
  /// statement must have no plan that suits only an average bucket or object, such as one that
  /// filters all keys of a bucket.
  public Database withGenericPlans() {
    return withSetting(GENERIC_PLANS);
  }

  /// Returns [#withGenericPlans] if a transaction has few keys or parts, and this view otherwise.
  public Database withPlansFor(int items) {
    return items <= MAX_GENERIC_PLAN_ITEMS ? withGenericPlans() : this;
  }

  /// Returns a view whose transactions read from a single snapshot.
  public Database withRepeatableRead() {
    return withSetting("transaction_isolation = 'repeatable read'");
  }

  private Database withSetting(String setting) {
    return new Database(pool, env, rollbackDetector, beginSql + "; SET LOCAL " + setting);
  }

  public CatalogRollbackDetector rollbackDetector() {
    return rollbackDetector;
  }

  /// Runs one idempotent statement in its own transaction.
  public Future<RowSet<Row>> query(String sql, @Nullable Object... values) {
    return withRetries(_ -> failIfRolledBack(run(pool, sql, values)), new RetryState());
  }

  private <T> Future<T> failIfRolledBack(Future<T> response) {
    return response.map(result -> {
      rollbackDetector.requireNoRollback();
      return result;
    });
  }

  public <T> Future<T> inTransaction(Function<SqlConnection, Future<T>> work) {
    return withRetries(retryState -> runTransaction(work, retryState), new RetryState());
  }

  /// Runs a non-idempotent transaction. It is retried once, and only after a conflict rolled it
  /// back.
  public <T> Future<T> inTransactionAtMostOnce(Function<SqlConnection, Future<T>> work) {
    var retryState = new RetryState();
    return runTransaction(work, retryState)
        .recover(cause ->
            SqlErrorKind.classify(cause) == SqlErrorKind.TRANSACTION_CONFLICT
                    && !retryState.commitInDoubt
                ? runTransaction(work, retryState)
                : Future.failedFuture(cause))
        .recover(cause -> logAndFail(cause, retryState));
  }

  /// Disables cached plans for the rest of the transaction.
  public static void useCustomPlans(SqlConnection tx) {
    tx.query("SET LOCAL plan_cache_mode = force_custom_plan").execute();
  }

  /// Enables cached plans for the rest of the transaction, which must access rows only by key.
  public static void useGenericPlans(SqlConnection tx) {
    tx.query(withPlanCheck(tx, "SET LOCAL " + GENERIC_PLANS)).execute();
  }

  private static String withPlanCheck(SqlConnection connection, String settings) {
    return settings.contains(GENERIC_PLANS) && PlanCheckSchedule.claim(connection)
        ? settings + CHECK_PLANS
        : settings;
  }

  /// Chooses the plans for the rest of the transaction as [#withPlansFor] does.
  public static void usePlansFor(SqlConnection tx, int items) {
    if (items <= MAX_GENERIC_PLAN_ITEMS) {
      useGenericPlans(tx);
    } else {
      useCustomPlans(tx);
    }
  }

  /// Lets the transaction commit as with [#withAsyncCommit].
  public static void useAsyncCommit(SqlConnection tx) {
    tx.query("SET LOCAL synchronous_commit = off").execute();
  }

  /// Disables bitmap scans for the rest of the transaction. With stale statistics, `ORDER BY ...
  /// LIMIT` would otherwise fetch and sort all rows.
  public static void preferIndexOrder(SqlClient tx) {
    tx.query("SET LOCAL enable_bitmapscan = off").execute();
  }

  /// Runs a query that takes the order of its subqueries from indexes. A bucket that is newer than
  /// the statistics seems to have one row, so any index on its id would do: each lookup of a key
  /// could then read and sort the whole bucket.
  public static Future<RowSet<Row>> runInIndexOrder(
      SqlClient tx, String sql, @Nullable Object... values) {
    tx.query("SET LOCAL enable_sort = off").execute();
    return run(tx, sql, values)
        .compose(rows -> tx.query("SET LOCAL enable_sort = on").execute().map(rows));
  }

  public static Future<RowSet<Row>> run(SqlClient client, String sql, @Nullable Object... values) {
    return client.preparedQuery(sql).execute(Tuple.from(values));
  }

  private static final class RetryState {
    int retries;
    boolean commitInDoubt;
  }

  private <T> Future<T> withRetries(Function<RetryState, Future<T>> work, RetryState retryState) {
    return work.apply(retryState)
        .recover(cause -> {
          var kind = SqlErrorKind.classify(cause);
          boolean retryable =
              kind == SqlErrorKind.TRANSACTION_CONFLICT
                  || kind == SqlErrorKind.CONNECTION_LOST
                  || (retryState.commitInDoubt && kind == SqlErrorKind.UNAVAILABLE);
          if (!retryable || retryState.retries == RETRY_DELAYS.size()) {
            return logAndFail(cause, retryState);
          }
          return backOff(retryState.retries++).compose(_ -> withRetries(work, retryState));
        });
  }

  private <T> Future<T> logAndFail(Throwable cause, RetryState retryState) {
    var damage = DatabaseDamage.describe(cause);
    if (damage != null) {
      return reportDamage(damage);
    }
    var missingTable = DatabaseDamage.explainMissingTable(cause);
    if (missingTable != null) {
      LOG.error("{} cause=\"{}\"", missingTable.text(), cause.getMessage());
      rollbackDetector.onEmptied(missingTable.text());
      return Future.failedFuture(missingTable);
    }
    var kind = SqlErrorKind.classify(cause);
    var failure = SqlErrorKind.toException(cause, retryState.commitInDoubt);
    if (kind == SqlErrorKind.INTERNAL) {
      LOG.atError().setCause(cause).addKeyValue("code", failure.code()).log("SQL statement failed");
    } else if (kind != SqlErrorKind.APPLICATION) {
      LOG.atWarn()
          .addKeyValue("code", failure.code())
          .log("Database operation failed kind={} error={}", kind, cause.getMessage());
    }
    return Future.failedFuture(failure);
  }

  /// Fences the catalog, and returns the failure for the request that met the damage.
  public <T> Future<T> reportDamage(String damage) {
    env.bus().publish(DatabaseContract.DAMAGED, new DatabaseDamaged(damage));
    return Future.failedFuture(
        KintsugiException.unavailable(
            "The database is damaged. The catalog's status gives the remedy ('kintsugi system catalog').",
            FailureReason.CATALOG));
  }

  private Future<Void> backOff(int attempt) {
    var delay = RETRY_DELAYS.get(attempt);
    var jittered = delay.plusMillis(env.random().nextLong(delay.toMillis()));
    return Future.future(elapsed -> env.after(jittered, elapsed::complete));
  }

  /// BEGIN is pipelined with the first statements to save a round trip. If it fails, they only
  /// report that the transaction is aborted.
  private <T> Future<T> runTransaction(
      Function<SqlConnection, Future<T>> work, RetryState retryState) {
    return pool.getConnection()
        .compose(connection -> {
          var begun = connection.query(withPlanCheck(connection, beginSql)).execute();
          return startWork(work, connection)
              .recover(cause -> Future.failedFuture(begun.failed() ? begun.cause() : cause))
              .compose(result -> begun.map(result))
              .compose(result -> commit(connection, result, retryState))
              .recover(cause ->
                  connection.query("ROLLBACK").execute().transform(_ -> Future.failedFuture(cause)))
              .eventually(connection::close);
        });
  }

  /// Checks for a rollback again, since one may have been detected while waiting for the
  /// connection.
  private <T> Future<T> startWork(
      Function<SqlConnection, Future<T>> work, SqlConnection connection) {
    try {
      rollbackDetector.requireNoRollback();
      return work.apply(connection);
    } catch (RuntimeException failure) {
      return Future.failedFuture(failure);
    }
  }

  /// The outcome is in doubt from sending COMMIT until its response arrives.
  private static <T> Future<T> commit(SqlConnection connection, T result, RetryState retryState) {
    retryState.commitInDoubt = true;
    return SynchronousReplication.commit(connection)
        .transform(outcome -> {
          if (outcome.succeeded()) {
            retryState.commitInDoubt = false;
            return Future.succeededFuture(result);
          }
          if (SqlErrorKind.classify(outcome.cause()) != SqlErrorKind.CONNECTION_LOST) {
            retryState.commitInDoubt = false;
          }
          return Future.failedFuture(outcome.cause());
        });
  }
}
