package io.kintsugi.gateway.web.connection;

import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.core.AcceptHookTransport;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.netty.channel.Channel;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.AttributeKey;
import io.vertx.core.http.Http1ServerConfig;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServerRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Keeps idle and slow clients from exhausting the connections and memory of one gateway instance.
///
/// At a limit it closes the connection that lags most instead of refusing the newest, so that such
/// clients cannot lock out others. A slow transfer is left alone until its memory is needed.
public final class ConnectionLimiter {
  private static final Duration IDLE_CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final Duration CONTENTION_REPORT_INTERVAL = Duration.ofMillis(200);

  /// How far a transfer may lag while other requests are rejected for lack of memory.
  private static final long MAX_CONTENDED_LAG_NANOS = Duration.ofSeconds(5).toNanos();

  /// Added to every lag, so that a connection that has only just begun to hold memory has a cost.
  private static final double BASE_LAG_NANOS = 1e8;

  /// Replaces the lag while the server works for the client. Such a connection is closed only if it
  /// holds many times as much as every other.
  private static final double BUSY_LAG_NANOS = BASE_LAG_NANOS / 16;

  /// How much more a connection counts if it has no request in progress. In a fast flood no
  /// connection is old, and a transfer that pauses for a moment would otherwise lag most.
  private static final int IDLE_WEIGHT = 16;

  /// At the limit, one tenant leaves an eighth of the connections to the others.
  private static final int OTHER_TENANTS_DIVISOR = 8;

  private static final AttributeKey<ConnectionIdleTracker> TRACKER =
      AttributeKey.valueOf("kintsugi.tracker");

  /// The limits of one gateway instance.
  ///
  /// @param maxConnections includes the files that anonymous requests may have open
  /// @param maxHeldBytes the memory for request heads, and for bodies that no other budget covers
  /// @param maxBufferBytes the memory for input that TLS and the decoders cannot process yet
  public record Limits(
      int maxConnections, long maxHeldBytes, long maxBufferBytes, Duration idleTimeout) {}

  /// How much of a response is encrypted into one buffer. By default, every record of 16 KiB gets
  /// its own buffer and write. HTTP/2 keeps that, because its small frames would be copied
  /// together.
  private static final int TLS_WRITE_BYTES = 128 * 1024;

  /// How often a socket with more of a body is read before the event loop polls again.
  private static final int MAX_READS_PER_TURN = 4;

  private final RuntimeEnvironment env;
  private final Http1ServerConfig http;
  private final Limits limits;
  private final boolean monitored;
  private final Set<ConnectionIdleTracker> connections = new HashSet<>();
  private final List<Channel> recentlyClosed = new ArrayList<>();
  private long heldBytes;
  private long bufferBytes;
  private int descriptors;
  private boolean contentionReported;

  private ConnectionLimiter(
      RuntimeEnvironment env, Http1ServerConfig http, Limits limits, boolean monitored) {
    this.env = env;
    this.http = http;
    this.limits = limits;
    this.monitored = monitored;
    env.every(IDLE_CHECK_INTERVAL, this::checkIdleConnections);
    env.bus().subscribe(ObjectContract.MEMORY_CONTENDED, _ -> timeOutSlowTransfers());
  }

  /// For an HTTP/1 gateway that calls [#onRequest] and reports its progress to the tracker. Its
  /// sockets are read in chunks of the maximum size.
  public static ConnectionLimiter reported(
      RuntimeEnvironment env, Http1ServerConfig http, Limits limits) {
    return new ConnectionLimiter(env, http, limits, false);
  }

  /// For a gateway that only describes its requests through [MonitoredRequest].
  public static ConnectionLimiter monitored(
      RuntimeEnvironment env, Http1ServerConfig http, Limits limits) {
    return new ConnectionLimiter(env, http, limits, true);
  }

  /// Counts the sockets of a port from the moment they are accepted.
  public void watchPort(int port) {
    AcceptHookTransport.register(
        port,
        channel -> {
          var tracker = track(channel);
          var tls = channel.pipeline().get(SslHandler.class);
          if (tls != null) {
            if (!monitored) {
              tls.setWrapDataSize(TLS_WRITE_BYTES);
            }
            channel.pipeline().addFirst(new PlainHttpResponder(!monitored));
          }
          ChannelAccess.afterProtocolDetection(
              channel,
              () -> {
                // HTTP/2 can be monitored only after its first settings.
                if (channel.pipeline().get(HttpRequestDecoder.class) != null) {
                  tracker.onProtocolChosen(http);
                }
              });
        });
  }

  public void onConnection(HttpConnection connection) {
    track(ChannelAccess.channel(connection)).onProtocolChosen(http);
  }

  public ConnectionIdleTracker trackerOf(HttpConnection connection) {
    return track(ChannelAccess.channel(connection));
  }

  private ConnectionIdleTracker track(Channel channel) {
    var known = channel.attr(TRACKER).get();
    if (known != null) {
      return known;
    }
    if (!monitored) {
      // The option of Vert.x for this would also fix the size of the socket's buffer.
      var reads = new FixedRecvByteBufAllocator(http.getMaxChunkSize());
      channel.config().setRecvByteBufAllocator(reads.maxMessagesPerRead(MAX_READS_PER_TURN));
    }
    var tracker = new ConnectionIdleTracker(env, channel, this);
    channel.attr(TRACKER).set(tracker);
    InputBufferMeter.install(channel, tracker, this);
    if (monitored) {
      tracker.startMonitor();
    }
    connections.add(tracker);
    addDescriptors(1);
    var _ = channel.closeFuture().addListener(_ -> tracker.close());
    return tracker;
  }

  /// Counts a request on a monitored connection. Returns false if the connection has been closed,
  /// possibly because of this request.
  public boolean admit(HttpServerRequest request) {
    var tracker = track(ChannelAccess.channel(request.connection()));
    var monitor = tracker.monitor();
    if (monitor != null && !tracker.isClosed()) {
      monitor.onRequest(request);
    }
    return !tracker.isClosed();
  }

  /// Returns null if the connection has been closed.
  public @Nullable ConnectionIdleTracker onRequest(HttpConnection connection) {
    var tracker = track(ChannelAccess.channel(connection));
    if (tracker.isClosed()) {
      return null;
    }
    tracker.onRequestStarted();
    return tracker;
  }

  /// Makes room for the client's retry if the request was rejected for lack of memory.
  public void onRequestFailed(Throwable cause) {
    if (!contentionReported
        && cause instanceof KintsugiException failure
        && failure.is(FailureReason.SLOW_DOWN)) {
      contentionReported = true;
      env.after(CONTENTION_REPORT_INTERVAL, () -> contentionReported = false);
      env.bus()
          .publish(ObjectContract.MEMORY_CONTENDED, new ObjectContract.MemoryContended(env.node()));
    }
  }

  void addHeldBytes(long bytes) {
    heldBytes += bytes;
    boolean closable = bytes > 0;
    while (closable && heldBytes > limits.maxHeldBytes()) {
      closable = freeMemory(ConnectionIdleTracker::heldBytes, limits.maxHeldBytes());
    }
  }

  void addBufferBytes(long bytes) {
    bufferBytes += bytes;
    boolean closable = bytes > 0;
    while (closable && bufferBytes > limits.maxBufferBytes()) {
      closable = freeMemory(ConnectionIdleTracker::bufferBytes, limits.maxBufferBytes());
    }
  }

  /// Closes one connection, and returns false if none holds memory.
  private boolean freeMemory(ToLongFunction<ConnectionIdleTracker> bytes, long maxBytes) {
    var spared = findSmallTenants(bytes, maxBytes);
    return closeCostliest(
        tracker -> spared.contains(tracker.tenant()) ? 0 : bytes.applyAsLong(tracker));
  }

  /// Returns the tenants whose connections must stay open. The requests of a flood are new and have
  /// little lag, so another tenant's upload would otherwise be closed first.
  ///
  /// A tenant is small if it holds less than half as much as the largest holder. All
  /// unauthenticated clients count as one holder. If the small tenants together hold more than half
  /// of `maxBytes`, none is returned, because they could then lock out new clients.
  private Set<@Nullable String> findSmallTenants(
      ToLongFunction<ConnectionIdleTracker> bytes, long maxBytes) {
    var totals = sumByTenant(bytes);
    long largest = totals.values().stream().mapToLong(Long::longValue).max().orElse(0);
    totals.remove(null);
    totals.values().removeIf(total -> total >= largest / 2);
    if (totals.values().stream().mapToLong(Long::longValue).sum() > maxBytes / 2) {
      totals.clear();
    }
    return totals.keySet();
  }

  /// Frees the input buffers of closed connections. Netty would first read from all other ready
  /// connections, which may be thousands. Must not be called from a decoder.
  void releaseClosedBuffers() {
    recentlyClosed.forEach(ChannelAccess::releaseDecoderBuffers);
    recentlyClosed.clear();
  }

  void addDescriptors(int count) {
    descriptors += count;
    boolean closable = count > 0;
    while (closable && descriptors > limits.maxConnections()) {
      // If all connections of this tenant are busy, none lags as much as another tenant's new one.
      int maxCount = limits.maxConnections() - limits.maxConnections() / OTHER_TENANTS_DIVISOR;
      var crowding = findTenantAbove(maxCount);
      closable =
          closeCostliest(tracker -> {
            if (crowding != null && !crowding.equals(tracker.tenant())) {
              return 0;
            }
            return tracker.hasActiveRequest() ? 1 : IDLE_WEIGHT;
          });
    }
  }

  private @Nullable String findTenantAbove(int maxConnections) {
    for (var total : sumByTenant(_ -> 1).entrySet()) {
      if (total.getKey() != null && total.getValue() > maxConnections) {
        return total.getKey();
      }
    }
    return null;
  }

  /// The key null stands for the connections without a tenant.
  private Map<@Nullable String, Long> sumByTenant(ToLongFunction<ConnectionIdleTracker> use) {
    var totals = new HashMap<@Nullable String, Long>();
    for (var tracker : connections) {
      totals.merge(tracker.tenant(), use.applyAsLong(tracker), Long::sum);
    }
    return totals;
  }

  /// Closes the connection with the largest product of lag and use of the exhausted resource.
  /// Returns false if no connection uses it.
  private boolean closeCostliest(ToLongFunction<ConnectionIdleTracker> use) {
    long now = env.nanos();
    ConnectionIdleTracker costliest = null;
    double maxCost = 0;
    for (var tracker : connections) {
      double lagNanos =
          tracker.isWaitingForClient() ? tracker.lagNanos(now) + BASE_LAG_NANOS : BUSY_LAG_NANOS;
      double cost = lagNanos * use.applyAsLong(tracker);
      if (cost > maxCost) {
        costliest = tracker;
        maxCost = cost;
      }
    }
    if (costliest != null) {
      costliest.close();
    }
    return costliest != null;
  }

  void remove(ConnectionIdleTracker tracker, Channel channel) {
    recentlyClosed.add(channel);
    connections.remove(tracker);
    descriptors--;
  }

  private void checkIdleConnections() {
    releaseClosedBuffers();
    long now = env.nanos();
    for (var tracker : List.copyOf(connections)) {
      tracker.checkIdle(now, limits.idleTimeout().toNanos());
    }
  }

  private void timeOutSlowTransfers() {
    long now = env.nanos();
    for (var tracker : List.copyOf(connections)) {
      if (tracker.hasActiveRequest() && tracker.lagNanos(now) > MAX_CONTENDED_LAG_NANOS) {
        tracker.timeOut();
      }
    }
  }
}
