package io.kintsugi.sql;

import io.netty.handler.timeout.IdleStateHandler;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.pgclient.PgBuilder;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.PoolOptions;
import io.vertx.sqlclient.SqlConnection;
import io.vertx.sqlclient.impl.SocketConnectionBase;
import io.vertx.sqlclient.internal.SqlConnectionInternal;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/// Pools of connections for verticles.
public final class PgPoolFactory {
  /// Beyond this many waiting statements the next one fails at once instead of queueing in memory.
  private static final int WAITING_MAX = 10_000;

  private static final int CONNECTION_WAIT_SECONDS = 30;

  /// Longer than anybody waits for a statement.
  public static final Duration SILENCE_MAX = Duration.ofMinutes(12);

  private PgPoolFactory() {}

  /// A pool of at most `maxSize` connections; the caller closes it. Connections are made on demand.
  public static Pool open(Vertx vertx, PgConnectionConfig address, int maxSize) {
    return open(vertx, address, maxSize, Map.of(), SILENCE_MAX, SqlConnection::close);
  }

  /// A pool whose connections run with these settings of the server's.
  ///
  /// @param silence a server that says nothing for so long is taken for gone, whatever it was
  ///   asked: a machine that lost its power closes no connection, and nobody would ever be answered
  /// @param greeting looks at each new connection, and closes it to give it to whoever waits
  public static Pool open(
      Vertx vertx,
      PgConnectionConfig address,
      int maxSize,
      Map<String, String> settings,
      Duration silence,
      Handler<SqlConnection> greeting) {
    var connect = address.connectOptions();
    settings.forEach(connect::addProperty);
    var options =
        new PoolOptions()
            .setMaxSize(maxSize)
            .setMaxWaitQueueSize(WAITING_MAX)
            .setConnectionTimeout(CONNECTION_WAIT_SECONDS)
            .setConnectionTimeoutUnit(TimeUnit.SECONDS)
            // One that nobody uses is closed before its silence could be misread.
            .setIdleTimeout((int) silence.toMillis() * 3 / 4)
            .setIdleTimeoutUnit(TimeUnit.MILLISECONDS);
    return PgBuilder.pool()
        .with(options)
        .connectingTo(connect)
        .withConnectHandler(connection -> {
          endWhenSilent(connection, silence);
          greeting.handle(connection);
        })
        .using(vertx)
        .build();
  }

  /// The client heeds no timeouts of sockets, whatever its builder is told: so its socket gets one.
  private static void endWhenSilent(SqlConnection connection, Duration silence) {
    if (((SqlConnectionInternal) connection).unwrap().unwrap()
        instanceof SocketConnectionBase wire) {
      wire.socket()
          .channelHandlerContext()
          .pipeline()
          .addFirst(new IdleStateHandler(silence.toMillis(), 0, 0, TimeUnit.MILLISECONDS));
    }
  }
}
