package io.kintsugi.common.sql;

import static java.util.Objects.requireNonNull;

import io.netty.channel.ChannelPipeline;
import io.netty.handler.flush.FlushConsolidationHandler;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.pgclient.PgConnection;
import io.vertx.sqlclient.ClientBuilder;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.PoolOptions;
import io.vertx.sqlclient.SqlConnectOptions;
import io.vertx.sqlclient.SqlConnection;
import io.vertx.sqlclient.codec.SocketConnectionBase;
import io.vertx.sqlclient.internal.SqlConnectionInternal;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/// Creates Vert.x PostgreSQL connection pools with a bounded wait queue and a read timeout. The
/// pools of one factory share a [FailoverMonitor], so each verticle creates one factory.
public final class PgPoolFactory {
  /// Further statements fail immediately instead of queueing in memory.
  private static final int MAX_WAIT_QUEUE_SIZE = 10_000;

  private static final int CONNECTION_WAIT_SECONDS = 30;

  /// The sum of a node's pools, plus its short-lived connections.
  public static final int CONNECTIONS_PER_NODE = 30;

  /// Marks a statement for the cache of a pool [#withoutStatementCache].
  static final String CACHED = "/* cached */ ";

  /// Applies until [FailoverMonitor] watches the connection.
  private static final Duration LOGIN_TIMEOUT = Duration.ofSeconds(10);

  /// Longer than any statement timeout.
  public static final Duration DEFAULT_READ_TIMEOUT = Duration.ofMinutes(12);

  private final Vertx vertx;
  private final PgConnectionConfig address;
  private final FailoverMonitor monitor;
  private boolean cachesStatements = true;

  public PgPoolFactory(Vertx vertx, PgConnectionConfig address) {
    this.vertx = vertx;
    this.address = address;
    monitor = new FailoverMonitor(vertx, address);
  }

  /// For callers that do not retry. A cached `SELECT *` fails once after a migration by another
  /// node has added a column. Only statements that start with [#CACHED] are then cached.
  PgPoolFactory withoutStatementCache() {
    cachesStatements = false;
    return this;
  }

  /// Opens a pool that connects on demand. The caller must close it.
  public static Pool open(Vertx vertx, PgConnectionConfig address, int maxSize) {
    return new PgPoolFactory(vertx, address)
        .open("default", maxSize, Map.of(), DEFAULT_READ_TIMEOUT, Future::succeededFuture);
  }

  /// Opens a pool whose connections use the given session settings.
  ///
  /// @param name labels the pool's meters, so it must be unique in the process
  /// @param readTimeout closes a connection that receives nothing for this long. It ends the
  ///   statements that [FailoverMonitor] does not, because no other primary has appeared. It spares
  ///   those that wait for a standby
  /// @param check runs on each new connection before the pool gets it
  public Pool open(
      String name,
      int maxSize,
      Map<String, String> settings,
      Duration readTimeout,
      Function<SqlConnection, Future<?>> check) {
    var options =
        new PoolOptions()
            .setName(name)
            .setMaxSize(maxSize)
            .setMaxWaitQueueSize(MAX_WAIT_QUEUE_SIZE)
            .setConnectionTimeout(CONNECTION_WAIT_SECONDS)
            .setConnectionTimeoutUnit(TimeUnit.SECONDS)
            // Evict idle connections before the read timeout fires.
            .setIdleTimeout((int) readTimeout.toMillis() * 3 / 4)
            .setIdleTimeoutUnit(TimeUnit.MILLISECONDS)
            .setPoolCleanerPeriod((int) readTimeout.toMillis() / 10);
    var builder = ClientBuilder.pool(new TimeLimitedPgDriver(LOGIN_TIMEOUT)).with(options);
    if (address.otherHosts().isEmpty()) {
      builder.connectingTo(() -> loadConnectOptions(name, address, settings));
    } else {
      builder.connectingTo(() ->
          monitor.locatePrimary().compose(primary -> loadConnectOptions(name, primary, settings)));
    }
    return builder
        .withConnectHandler(connection -> {
          setReadTimeout(connection, readTimeout);
          consolidateFlushes(connection);
          var channel = pipelineOf(connection).channel();
          watchForFailover(connection)
              .transform(_ -> check.apply(connection).mapEmpty())
              .onComplete(_ -> {
                // The pool drops a lost connection by itself, and would throw if it got it too.
                if (channel.isActive()) {
                  connection.close();
                }
              });
        })
        .using(vertx)
        .build();
  }

  /// Reads the certificates again for each connection, so that renewed ones take effect.
  private Future<SqlConnectOptions> loadConnectOptions(
      String poolName, PgConnectionConfig server, Map<String, String> settings) {
    if (server.tls().files().isEmpty()) {
      return Future.succeededFuture(connectOptions(poolName, server, settings));
    }
    return vertx
        .executeBlocking(() -> connectOptions(poolName, server, settings), false)
        .map(options -> requireNonNull(options))
        // Callers treat this like any other database that cannot be reached for the moment.
        .recover(cause -> Future.failedFuture(new ConnectException(cause.getMessage())));
  }

  private SqlConnectOptions connectOptions(
      String poolName, PgConnectionConfig server, Map<String, String> settings) {
    var options = server.connectOptions();
    options.setMetricsName(poolName);
    if (!cachesStatements) {
      options.setPreparedStatementCacheSqlFilter(sql -> sql.startsWith(CACHED));
    }
    // A disabled scan method inflates cost estimates, so PostgreSQL would JIT-compile statements
    // that
    // run in a millisecond. The embedded server turns JIT off; other servers have it on by default.
    options.addProperty("jit", "off");
    settings.forEach(options::addProperty);
    return options;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // Closing fails the connection's statements.
  private Future<?> watchForFailover(SqlConnection connection) {
    var pipeline = pipelineOf(connection);
    return connection
        .query(PrimaryLocator.IDENTIFY_PRIMARY)
        .execute()
        .timeout(LOGIN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .onFailure(_ -> pipeline.channel().close())
        .onSuccess(rows -> {
          var instanceId = rows.iterator().next().getString(0);
          if (instanceId != null) {
            monitor.watch(pipeline, instanceId);
          }
        });
  }

  /// Adds the timeout to the Netty pipeline, because the client ignores its builder's socket
  /// timeouts.
  private void setReadTimeout(SqlConnection connection, Duration readTimeout) {
    int processId = PgConnection.cast(connection).processId();
    pipelineOf(connection)
        .addFirst(new PgReadTimeoutHandler(vertx, readTimeout, monitor.lastPrimary(), processId));
  }

  /// The client flushes each statement. Pipelined ones should share a system call.
  private static void consolidateFlushes(SqlConnection connection) {
    pipelineOf(connection)
        .addFirst(
            new FlushConsolidationHandler(
                FlushConsolidationHandler.DEFAULT_EXPLICIT_FLUSH_AFTER_FLUSHES,
                /* consolidateWhenNoReadInProgress= */ true));
  }

  static ChannelPipeline pipelineOf(SqlConnection connection) {
    var transport = (SocketConnectionBase) ((SqlConnectionInternal) connection).unwrap().unwrap();
    return transport.socket().channelHandlerContext().pipeline();
  }
}
