package io.kintsugi.common.sql;

import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.handler.timeout.IdleStateHandler;
import io.vertx.core.Vertx;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Closes a pooled connection that receives nothing, unless it waits for a synchronous standby.
///
/// A session that waits for the standby, or for a lock of such a session, does not notice that its
/// client has gone. The pool would open one connection after another until the server has none
/// left. Ending the session is no remedy, because that makes its unreplicated commit visible.
final class PgReadTimeoutHandler extends IdleStateHandler {
  private static final Logger LOG = LoggerFactory.getLogger(PgReadTimeoutHandler.class);
  private static final int CHECK_TIMEOUT_SECONDS = 3;

  /// Every role sees the wait events of its own sessions.
  private static final String WAITS_FOR_STANDBY =
      """
      SELECT FROM pg_stat_activity
       WHERE pid = ? AND (wait_event = 'SyncRep' OR wait_event_type = 'Lock')
         AND EXISTS (SELECT FROM pg_stat_activity
                      WHERE wait_event = 'SyncRep' AND datname = current_database())
      """;

  private final Vertx vertx;
  private final PgConnectionConfig server;
  private final int processId;
  private long reads;

  /// @param processId identifies the connection's session on the server
  PgReadTimeoutHandler(Vertx vertx, Duration timeout, PgConnectionConfig server, int processId) {
    super(timeout.toMillis(), 0, 0, TimeUnit.MILLISECONDS);
    this.vertx = vertx;
    this.server = server;
    this.processId = processId;
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) throws Exception {
    reads++;
    super.channelRead(context, message);
  }

  /// The client closes the connection when the event reaches it.
  @Override
  protected void channelIdle(ChannelHandlerContext context, IdleStateEvent event) {
    long readsBefore = reads;
    vertx
        .executeBlocking(this::waitsForStandby, false)
        .timeout(CHECK_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .onComplete(waits ->
            context
                .executor()
                .execute(() -> {
                  if (!Boolean.TRUE.equals(waits.result()) && reads == readsBefore) {
                    context.fireUserEventTriggered(event);
                  }
                }));
  }

  private boolean waitsForStandby() {
    try (var connection = server.connect(CHECK_TIMEOUT_SECONDS);
        var statement = connection.prepareStatement(WAITS_FOR_STANDBY)) {
      statement.setInt(1, processId);
      try (var rows = statement.executeQuery()) {
        return rows.next();
      }
    } catch (SQLException e) {
      LOG.debug("Cannot check a silent database session address={}", server, e);
      return false;
    }
  }
}
