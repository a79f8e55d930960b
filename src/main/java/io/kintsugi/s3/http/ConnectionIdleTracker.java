package io.kintsugi.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.http.HttpConnection;

/// Enforces the idle timeout of one connection. The timer runs only while the server is waiting for
/// the client.
public final class ConnectionIdleTracker {
  private final RuntimeEnvironment env;
  private final HttpConnection connection;
  private Runnable onIdle;
  private boolean ours;
  private long touchedNanos;
  private long untakenBytes;

  public ConnectionIdleTracker(RuntimeEnvironment env, HttpConnection connection) {
    this.env = env;
    this.connection = connection;
    onIdle = this::close;
    touchedNanos = env.nanos();
  }

  private void close() {
    ChannelAccess.cut(connection);
  }

  /// Suspends the timer while the server is working.
  public void ours() {
    ours = true;
  }

  /// Restarts the timer when the server begins to wait for the client.
  void theirs() {
    ours = false;
    touchedNanos = env.nanos();
  }

  void touch() {
    touchedNanos = env.nanos();
  }

  /// Sets the action for the next timeout. Later timeouts close the connection.
  public void onIdle(Runnable task) {
    onIdle = task;
  }

  public void look(long nowNanos, long idleNanos) {
    long untaken = ChannelAccess.untakenBytes(connection);
    if (untaken != untakenBytes) {
      // A client that reads its response slowly is not idle.
      untakenBytes = untaken;
      touchedNanos = nowNanos;
    }
    if (!ours && nowNanos - touchedNanos > idleNanos) {
      var task = onIdle;
      onIdle = this::close;
      touchedNanos = nowNanos;
      task.run();
    }
  }
}
