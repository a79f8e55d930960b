package io.kintsugi.common.sql;

import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.internal.VertxInternal;
import io.vertx.core.net.NetClientOptions;
import io.vertx.pgclient.PgConnectOptions;
import io.vertx.pgclient.impl.PgConnectionFactory;
import io.vertx.pgclient.spi.PgDriver;
import io.vertx.sqlclient.codec.SocketConnectionBase;
import io.vertx.sqlclient.spi.connection.Connection;
import io.vertx.sqlclient.spi.connection.ConnectionFactory;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/// Gives up a connection attempt after a time limit. The Vert.x client has none for the login, so a
/// server that vanishes during it would occupy a place in the pool for good.
final class TimeLimitedPgDriver extends PgDriver {
  private final Duration limit;

  TimeLimitedPgDriver(Duration limit) {
    this.limit = limit;
  }

  @Override
  public ConnectionFactory<PgConnectOptions> createConnectionFactory(
      Vertx vertx, NetClientOptions transportOptions) {
    return new PgConnectionFactory((VertxInternal) vertx, transportOptions) {
      @Override
      public Future<Connection> connect(Context context, PgConnectOptions options) {
        var attempt = super.connect(context, options);
        return attempt
            .timeout(limit.toMillis(), TimeUnit.MILLISECONDS)
            .onFailure(
                _ -> attempt.onSuccess(late -> ((SocketConnectionBase) late).socket().close()));
      }
    };
  }
}
