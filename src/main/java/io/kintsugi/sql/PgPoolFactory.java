package io.kintsugi.sql;

import io.netty.handler.timeout.IdleStateHandler;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.pgclient.PgBuilder;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.PoolOptions;
import io.vertx.sqlclient.SqlConnectOptions;
import io.vertx.sqlclient.SqlConnection;
import io.vertx.sqlclient.codec.SocketConnectionBase;
import io.vertx.sqlclient.internal.SqlConnectionInternal;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/// Creates Vert.x PostgreSQL connection pools with a bounded wait queue and a read timeout.
public final class PgPoolFactory {
  /// Further statements fail immediately instead of queueing in memory.
  private static final int MAX_WAIT_QUEUE_SIZE = 10_000;

  private static final int CONNECTION_WAIT_SECONDS = 30;

  /// Longer than any statement timeout.
  public static final Duration DEFAULT_READ_TIMEOUT = Duration.ofMinutes(12);

  private PgPoolFactory() {}

  /// Opens a pool that connects on demand. The caller must close it.
  public static Pool open(Vertx vertx, PgConnectionConfig address, int maxSize) {
    return open(vertx, address, maxSize, Map.of(), DEFAULT_READ_TIMEOUT, SqlConnection::close);
  }

  /// Opens a pool whose connections use the given session settings.
  ///
  /// @param readTimeout closes a connection that receives nothing for this long. A server that
  ///   loses power does not close its sockets, so statements would otherwise hang forever
  /// @param connectHandler called for each new connection; must close it to release it to the pool
  public static Pool open(
      Vertx vertx,
      PgConnectionConfig address,
      int maxSize,
      Map<String, String> settings,
      Duration readTimeout,
      Handler<SqlConnection> connectHandler) {

    var options =
        new PoolOptions()
            .setMaxSize(maxSize)
            .setMaxWaitQueueSize(MAX_WAIT_QUEUE_SIZE)
            .setConnectionTimeout(CONNECTION_WAIT_SECONDS)
            .setConnectionTimeoutUnit(TimeUnit.SECONDS)
            // Evict idle connections before the read timeout fires.
            .setIdleTimeout((int) readTimeout.toMillis() * 3 / 4)
            .setIdleTimeoutUnit(TimeUnit.MILLISECONDS);
    var builder = PgBuilder.pool().with(options);
    if (address.otherHosts().isEmpty()) {
      builder.connectingTo(connectOptions(address, settings));
    } else {
      var locator = new PrimaryLocator(vertx, address);
      builder.connectingTo(
          () -> locator.locate().map(primary -> connectOptions(primary, settings)));
    }
    return builder
        .withConnectHandler(connection -> {
          setReadTimeout(connection, readTimeout);
          connectHandler.handle(connection);
        })
        .using(vertx)
        .build();
  }

  private static SqlConnectOptions connectOptions(
      PgConnectionConfig server, Map<String, String> settings) {
    var options = server.connectOptions();
    settings.forEach(options::addProperty);
    return options;
  }

  /// Adds the timeout to the Netty pipeline, because the client ignores its builder's socket
  /// timeouts.
  private static void setReadTimeout(SqlConnection connection, Duration readTimeout) {
    if (((SqlConnectionInternal) connection).unwrap().unwrap()
        instanceof SocketConnectionBase socketConnection) {
      socketConnection
          .socket()
          .channelHandlerContext()
          .pipeline()
          .addFirst(new IdleStateHandler(readTimeout.toMillis(), 0, 0, TimeUnit.MILLISECONDS));
    }
  }
}
