package io.kintsugi.common.sql;

import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.PrimaryFound;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.VertxMessageBus;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Closes the connections to a primary that has been replaced, so that their statements are retried
/// on the new one. A host that loses power or its network closes nothing itself.
///
/// A timeout cannot tell such a host from a slow statement. The monitor instead looks for the
/// primary while a request is waiting and no connection has received anything for [#MAX_SILENCE].
/// It closes connections only after another server has answered as the primary.
///
/// Each verticle has its own thread-safe monitor, and tells the others on its node when the primary
/// has changed.
final class FailoverMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(FailoverMonitor.class);
  private static final Duration MAX_SILENCE = Duration.ofSeconds(3);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final MessageBus bus;
  private final String database;
  private final PrimaryLocator locator;
  private final AtomicReference<String> primaryInstanceId = new AtomicReference<>("");

  /// The open connections, each with the instance id of its server.
  private final Map<ChannelHandlerContext, String> connections = new ConcurrentHashMap<>();

  private volatile long lastResponseNanos = System.nanoTime();

  FailoverMonitor(Vertx vertx, PgConnectionConfig address) {
    bus = new VertxMessageBus(vertx);
    database = address.toString();
    locator = new PrimaryLocator(vertx, address);
    bus.subscribe(DatabaseContract.PRIMARY_FOUND, this::onPrimaryFound);
  }

  /// Returns the server for a new connection. A server closes its connections when it is demoted,
  /// so one that has just answered on them need not be asked, which would double the cost.
  Future<PgConnectionConfig> locatePrimary() {
    return connections.isEmpty() || isSilent()
        ? searchPrimary()
        : Future.succeededFuture(locator.lastPrimary());
  }

  /// Returns the server that new connections go to.
  PgConnectionConfig lastPrimary() {
    return locator.lastPrimary();
  }

  private boolean isSilent() {
    return System.nanoTime() - lastResponseNanos > MAX_SILENCE.toNanos();
  }

  private Future<PgConnectionConfig> searchPrimary() {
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

  private void onPrimaryAnswered(String instanceId) {
    lastResponseNanos = System.nanoTime();
    closeConnectionsToOtherServers(instanceId);
    if (!primaryInstanceId.getAndSet(instanceId).equals(instanceId)) {
      bus.publish(
          DatabaseContract.PRIMARY_FOUND,
          new PrimaryFound(database, locator.lastPrimary().hostList(), instanceId));
    }
  }

  private void onPrimaryFound(PrimaryFound found) {
    if (found.database().equals(database)) {
      primaryInstanceId.set(found.instanceId());
      locator.prefer(found.host());
      closeConnectionsToOtherServers(found.instanceId());
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // Closing fails the connection's statements.
  private void closeConnectionsToOtherServers(String instanceId) {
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
        if (isSilent()) {
          searchPrimary().onFailure(cause -> LOG.debug("No database primary found", cause));
        }
        scheduleCheck(context);
      }
    }
  }
}
