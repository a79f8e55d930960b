package io.kintsugi.sql;

import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.shareddata.Shareable;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Closes the connections to a primary that has been replaced, so that their statements are retried
/// on the new one. A host that loses power or its network closes nothing itself.
///
/// A timeout cannot tell such a host from a slow statement. The monitor instead looks for the
/// primary while a request is waiting and no connection has received anything for [#MAX_SILENCE].
/// It closes connections only after another server has answered as the primary. All pools of a
/// Vert.x instance share one thread-safe monitor per address.
final class FailoverMonitor implements Shareable {
  private static final Logger LOG = LoggerFactory.getLogger(FailoverMonitor.class);
  private static final Duration MAX_SILENCE = Duration.ofSeconds(3);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final PrimaryLocator locator;

  /// The open connections, each with the instance id of its server.
  private final Map<ChannelHandlerContext, String> connections = new ConcurrentHashMap<>();

  private volatile long lastResponseNanos = System.nanoTime();

  private FailoverMonitor(PrimaryLocator locator) {
    this.locator = locator;
  }

  static FailoverMonitor of(Vertx vertx, PgConnectionConfig address) {
    return vertx
        .sharedData()
        .<String, FailoverMonitor>getLocalMap("kintsugi.sql")
        .computeIfAbsent(
            address.toString(), _ -> new FailoverMonitor(new PrimaryLocator(vertx, address)));
  }

  Future<PgConnectionConfig> locatePrimary() {
    return locator
        .locate()
        .onSuccess(primary -> onPrimaryAnswered(primary.instanceId()))
        .map(PrimaryLocator.Primary::address);
  }

  /// Watches a new connection to a primary.
  void watch(ChannelPipeline pipeline, String instanceId) {
    onPrimaryAnswered(instanceId);
    var detector = new SilenceDetector();
    pipeline.addFirst(detector);
    var context = pipeline.context(detector);
    connections.put(context, instanceId);
    pipeline.channel().closeFuture().addListener(_ -> connections.remove(context));
  }

  @SuppressWarnings("FutureReturnValueIgnored") // Closing fails the connection's statements.
  private void onPrimaryAnswered(String instanceId) {
    lastResponseNanos = System.nanoTime();
    connections.forEach((context, serverInstanceId) -> {
      if (!serverInstanceId.equals(instanceId) && connections.remove(context) != null) {
        LOG.warn(
            "Closing connection to a replaced database server address={}",
            context.channel().remoteAddress());
        context.close();
      }
    });
  }

  /// Confined to the event loop of its connection.
  private final class SilenceDetector extends ChannelDuplexHandler {
    private boolean waiting;
    private boolean checkScheduled;

    @Override
    public void flush(ChannelHandlerContext context) {
      waiting = true;
      scheduleCheck(context);
      context.flush();
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
      waiting = false;
      lastResponseNanos = System.nanoTime();
      context.fireChannelRead(message);
    }

    @SuppressWarnings("FutureReturnValueIgnored") // The check is never cancelled.
    private void scheduleCheck(ChannelHandlerContext context) {
      if (!checkScheduled) {
        checkScheduled = true;
        context
            .executor()
            .schedule(() -> check(context), CHECK_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
      }
    }

    private void check(ChannelHandlerContext context) {
      checkScheduled = false;
      if (waiting && context.channel().isOpen()) {
        if (System.nanoTime() - lastResponseNanos > MAX_SILENCE.toNanos()) {
          locatePrimary().onFailure(cause -> LOG.debug("No database primary found", cause));
        }
        scheduleCheck(context);
      }
    }
  }
}
