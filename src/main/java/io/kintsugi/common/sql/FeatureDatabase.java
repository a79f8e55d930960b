package io.kintsugi.common.sql;

import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.DatabaseDamaged;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.VertxMessageBus;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxException;
import io.vertx.pgclient.PgException;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import io.vertx.sqlclient.Tuple;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The connection pool of a feature that owns a PostgreSQL schema next to the catalog.
///
/// The schema has its own migrations in `db/<schema>` and its own migration history. Its tables are
/// journaled only if a migration declares them so. The pool is unaffected by the catalog's fence.
/// Statements use unqualified table names.
public final class FeatureDatabase {
  private static final Duration READ_TIMEOUT = Duration.ofMinutes(1);

  private final Pool pool;

  private final MessageBus bus;

  private FeatureDatabase(MessageBus bus, Pool pool) {
    this.bus = bus;
    this.pool = pool;
  }

  /// Creates and migrates the schema, then opens the pool. The caller must close the result.
  public static Future<FeatureDatabase> open(
      Vertx vertx, PgConnectionConfig address, String schema, int poolSize) {
    return vertx
        .executeBlocking(() -> {
          SchemaMigrator.migrateSchema(address, schema);
          return true;
        })
        .map(_ ->
            new FeatureDatabase(
                new VertxMessageBus(vertx),
                new PgPoolFactory(vertx, address)
                    .withoutStatementCache()
                    .open(
                        schema,
                        poolSize,
                        Map.of("search_path", schema),
                        READ_TIMEOUT,
                        Future::succeededFuture)));
  }

  /// Runs one statement. Fails with UNAVAILABLE if the database cannot be reached.
  public Future<RowSet<Row>> query(String sql, @Nullable Object... parameters) {
    return pool.preparedQuery(sql)
        .execute(Tuple.from(Arrays.asList(parameters)))
        .recover(this::translateFailure);
  }

  /// Like [#query], but keeps the plan. For frequent statements that find their rows by key and
  /// return no `*`.
  public Future<RowSet<Row>> queryCached(String sql, @Nullable Object... parameters) {
    return query(PgPoolFactory.CACHED + sql, parameters);
  }

  /// Commits if the work succeeds and rolls back otherwise. Fails like [#query].
  @SuppressWarnings("NullAway") // The client declares a nullable result for all transactions.
  public <T> Future<T> inTransaction(Function<SqlConnection, Future<T>> work) {
    return pool.withTransaction(work).recover(this::translateFailure);
  }

  public Future<Void> close() {
    return pool.close();
  }

  private <T> Future<T> translateFailure(Throwable cause) {
    var missingTable = DatabaseDamage.explainMissingTable(cause);
    if (missingTable != null) {
      return Future.failedFuture(missingTable);
    }
    var damage = DatabaseDamage.describe(cause);
    if (damage != null) {
      bus.publish(DatabaseContract.DAMAGED, new DatabaseDamaged(damage));
    }
    boolean unavailable =
        damage != null
            || switch (cause) {
              // Connection, resource, shutdown, login and read-only errors.
              case PgException pg ->
                  "FATAL".equals(pg.getSeverity())
                      || String.valueOf(pg.getSqlState()).matches("(08|53|57|58|28|3D|25006).*");
              case IOException _, TimeoutException _, VertxException _ -> true;
              default -> false;
            };
    return Future.failedFuture(
        unavailable
            ? KintsugiException.unavailable("The database is unavailable").withCause(cause)
            : cause);
  }
}
