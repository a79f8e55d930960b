package io.kintsugi.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.http.HttpConnection;

/// Enforces the idle timeout of one connection. The timer runs only while the server is waiting for
/// the client.
public final class ConnectionIdleTracker {
  private final RuntimeEnvironment env;
  private final HttpConnection connection;
  private Runnable onIdle;
  private boolean serverBusy;
  private long lastActivityNanos;
  private long pendingWriteBytes;

  public ConnectionIdleTracker(RuntimeEnvironment env, HttpConnection connection) {
    this.env = env;
    this.connection = connection;
    onIdle = this::close;
    lastActivityNanos = env.nanos();
  }

  private void close() {
    ChannelAccess.forceClose(connection);
  }

  /// Suspends the timer while the server is working.
  public void suspend() {
    serverBusy = true;
  }

  /// Restarts the timer when the server begins to wait for the client.
  void restart() {
    serverBusy = false;
    lastActivityNanos = env.nanos();
  }

  void recordActivity() {
    lastActivityNanos = env.nanos();
  }

  /// Sets the action for the next timeout. Later timeouts close the connection.
  public void onIdle(Runnable task) {
    onIdle = task;
  }

  public void checkIdle(long nowNanos, long idleNanos) {
    long pendingBytes = ChannelAccess.pendingWriteBytes(connection);
    if (pendingBytes != pendingWriteBytes) {
      // A client that reads its response slowly is not idle.
      pendingWriteBytes = pendingBytes;
      lastActivityNanos = nowNanos;
    }
    if (!serverBusy && nowNanos - lastActivityNanos > idleNanos) {
      var task = onIdle;
      onIdle = this::close;
      lastActivityNanos = nowNanos;
      task.run();
    }
  }
}
