package io.kintsugi.web.connection;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.http.Http1ServerConfig;
import io.vertx.core.http.HttpConnection;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
  private static final double BASE_LAG_NANOS = 1e9;

  /// The limits of one gateway instance.
  ///
  /// @param maxHeldBytes the memory for request heads and buffered bodies
  public record Limits(int maxConnections, long maxHeldBytes, Duration idleTimeout) {}

  private final RuntimeEnvironment env;
  private final Http1ServerConfig http;
  private final Limits limits;
  private final Map<HttpConnection, ConnectionIdleTracker> connections = new HashMap<>();
  private long heldBytes;
  private boolean contentionReported;

  public ConnectionLimiter(RuntimeEnvironment env, Http1ServerConfig http, Limits limits) {
    this.env = env;
    this.http = http;
    this.limits = limits;
    env.every(IDLE_CHECK_INTERVAL, this::checkIdleConnections);
    env.bus().subscribe(ObjectContract.MEMORY_CONTENDED, _ -> timeOutSlowTransfers());
  }

  public void onConnection(HttpConnection connection) {
    connections.put(
        connection, new ConnectionIdleTracker(env, connection, http, this::addHeldBytes));
    connection.closeHandler(_ -> close(connection));
    if (connections.size() > limits.maxConnections()) {
      closeCostliest(_ -> 1);
    }
  }

  /// Returns null if the connection has been closed.
  public @Nullable ConnectionIdleTracker onRequest(HttpConnection connection) {
    var tracker = connections.get(connection);
    if (tracker != null) {
      tracker.onRequestStarted();
    }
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

  private void addHeldBytes(long bytes) {
    heldBytes += bytes;
    boolean closable = bytes > 0;
    while (closable && heldBytes > limits.maxHeldBytes()) {
      closable = closeCostliest(ConnectionIdleTracker::heldBytes);
    }
  }

  /// Closes the connection with the largest product of lag and use of the exhausted resource.
  /// Returns false if the server is working for all connections that use it.
  private boolean closeCostliest(ToLongFunction<ConnectionIdleTracker> use) {
    long now = env.nanos();
    HttpConnection costliest = null;
    double maxCost = 0;
    for (var entry : connections.entrySet()) {
      var tracker = entry.getValue();
      double cost = (tracker.lagNanos(now) + BASE_LAG_NANOS) * use.applyAsLong(tracker);
      if (tracker.isWaitingForClient() && cost > maxCost) {
        costliest = entry.getKey();
        maxCost = cost;
      }
    }
    if (costliest != null) {
      close(costliest);
    }
    return costliest != null;
  }

  private void close(HttpConnection connection) {
    var tracker = connections.remove(connection);
    if (tracker != null) {
      tracker.close();
    }
  }

  private void checkIdleConnections() {
    long now = env.nanos();
    for (var tracker : List.copyOf(connections.values())) {
      tracker.checkIdle(now, limits.idleTimeout().toNanos());
    }
  }

  private void timeOutSlowTransfers() {
    long now = env.nanos();
    for (var tracker : List.copyOf(connections.values())) {
      if (tracker.hasActiveRequest() && tracker.lagNanos(now) > MAX_CONTENDED_LAG_NANOS) {
        tracker.timeOut();
      }
    }
  }
}
