package io.kintsugi.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.http.HttpConnection;

/// Whose move it is on one connection, and since when. Only a client that owes a move can be idle.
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

  /// The next move is this side's: time does not count.
  public void ours() {
    ours = true;
  }

  /// The next move is the client's: time counts from now.
  void theirs() {
    ours = false;
    touchedNanos = env.nanos();
  }

  /// A sign of life of the client.
  void touch() {
    touchedNanos = env.nanos();
  }

  /// What to do, once, with a client that is idle in the midst of its request.
  public void onIdle(Runnable task) {
    onIdle = task;
  }

  public void look(long nowNanos, long idleNanos) {
    long untaken = ChannelAccess.untakenBytes(connection);
    if (untaken != untakenBytes) {
      // However slowly it takes its answer, it does.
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
