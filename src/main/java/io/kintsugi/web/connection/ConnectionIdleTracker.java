package io.kintsugi.web.connection;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.http.Http1ServerConfig;
import io.vertx.core.http.HttpConnection;
import java.util.function.LongConsumer;

/// Tracks how long one connection has kept the server waiting, and how much memory its requests
/// hold. The timers run only while the server is waiting for the client.
public final class ConnectionIdleTracker {
  /// A transfer that is slower than 16 KiB/s falls behind; see [#lagNanos].
  private static final long NANOS_PER_EXPECTED_BYTE = 1_000_000_000 / (16 * 1024);

  private final RuntimeEnvironment env;
  private final HttpConnection connection;
  private final LongConsumer onHeldBytesAdded;
  private final MeteredRequestDecoder decoder;
  private Runnable onIdle;
  private boolean serverBusy;
  private boolean closed;
  private int activeRequests;
  private long lastActivityNanos;
  private long progressNanos;
  private long suspendedLagNanos;
  private long pendingWriteBytes;
  private long headBytes;
  private long bodyBytes;

  /// @param onHeldBytesAdded receives every change of [#heldBytes], which may be negative
  ConnectionIdleTracker(
      RuntimeEnvironment env,
      HttpConnection connection,
      Http1ServerConfig http,
      LongConsumer onHeldBytesAdded) {
    this.env = env;
    this.connection = connection;
    this.onHeldBytesAdded = onHeldBytesAdded;
    decoder = new MeteredRequestDecoder(http, bytes -> setHeldBytes(bytes, bodyBytes));
    ChannelAccess.replaceRequestDecoder(connection, decoder);
    onIdle = this::close;
    restart();
  }

  void close() {
    setHeldBytes(0, 0);
    closed = true;
    decoder.discard();
    ChannelAccess.forceClose(connection);
  }

  void onRequestStarted() {
    activeRequests++;
    onIdle = this::close;
    restart();
    suspend();
  }

  public void onResponseEnded() {
    activeRequests--;
    setBufferedBodyBytes(0);
    decoder.onResponseEnded();
  }

  /// Suspends the timers while the server is working.
  public void suspend() {
    if (!serverBusy) {
      suspendedLagNanos = env.nanos() - progressNanos;
    }
    serverBusy = true;
  }

  /// Restarts the timers when the server begins to wait for the client.
  public void restart() {
    serverBusy = false;
    lastActivityNanos = env.nanos();
    progressNanos = lastActivityNanos;
  }

  /// Like [#restart], but keeps the lag, so that a slow upload cannot clear it by causing a pause.
  public void resume() {
    long lagNanos = serverBusy ? suspendedLagNanos : env.nanos() - progressNanos;
    restart();
    progressNanos -= lagNanos;
  }

  public void recordProgress(long transferredBytes) {
    lastActivityNanos = env.nanos();
    progressNanos =
        Math.min(lastActivityNanos, progressNanos + transferredBytes * NANOS_PER_EXPECTED_BYTE);
  }

  /// Declares how much of the current request's body is held in memory.
  public void setBufferedBodyBytes(long bytes) {
    setHeldBytes(headBytes, bytes);
  }

  private void setHeldBytes(long newHeadBytes, long newBodyBytes) {
    long addedBytes = newHeadBytes + newBodyBytes - heldBytes();
    if (!closed && addedBytes != 0) {
      headBytes = newHeadBytes;
      bodyBytes = newBodyBytes;
      onHeldBytesAdded.accept(addedBytes);
    }
  }

  long heldBytes() {
    return headBytes + bodyBytes;
  }

  boolean isWaitingForClient() {
    return !serverBusy;
  }

  boolean hasActiveRequest() {
    return activeRequests > 0;
  }

  /// Returns how far the client is behind the expected transfer rate. Unlike the idle time, it
  /// keeps growing while the client sends or reads a byte now and then.
  long lagNanos(long nowNanos) {
    return serverBusy ? 0 : nowNanos - progressNanos;
  }

  /// Sets the action for the next timeout. Later timeouts close the connection.
  public void onIdle(Runnable task) {
    onIdle = task;
  }

  void checkIdle(long nowNanos, long idleNanos) {
    long pendingBytes = ChannelAccess.pendingWriteBytes(connection);
    if (pendingBytes != pendingWriteBytes) {
      // A client that reads its response slowly is not idle.
      recordProgress(Math.max(0, pendingWriteBytes - pendingBytes));
      pendingWriteBytes = pendingBytes;
    }
    if (!serverBusy && nowNanos - lastActivityNanos > idleNanos) {
      timeOut();
    }
  }

  void timeOut() {
    var task = onIdle;
    onIdle = this::close;
    restart();
    task.run();
  }
}
