package io.kintsugi.gateway.web.connection;

import io.vertx.core.Context;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServerRequest;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/// What a gateway has reported to the [ConnectionMonitor] about one request.
///
/// A request starts as anonymous: its connection counts as waiting for the client, and its body
/// counts against the listener's memory and must arrive within [#BODY_TIMEOUT].
public final class MonitoredRequest {
  private static final Duration BODY_TIMEOUT = Duration.ofSeconds(30);

  private final @Nullable Context context = Vertx.currentContext();
  private final long startNanos;
  private final Runnable onChange;
  private long bodyTimeoutNanos = BODY_TIMEOUT.toNanos();
  private boolean authenticated;
  private boolean bodyReserved;
  private long bodyBytes;
  private long framedBytes;

  /// The value of `framedBytes` after each frame that may be unread.
  private final Deque<Long> frameEnds = new ArrayDeque<>(0);

  MonitoredRequest(long startNanos, Runnable onChange) {
    this.onChange = onChange;
    this.startNanos = startNanos;
  }

  /// Returns the request that is being handled. Must be called on that request's context, that is,
  /// before the first asynchronous step.
  public static MonitoredRequest current(HttpConnection connection) {
    var monitor = ChannelAccess.channel(connection).pipeline().get(ConnectionMonitor.class);
    var request = monitor == null ? null : monitor.findCurrent();
    // If the connection has been closed, nobody reads the result.
    return request == null ? new MonitoredRequest(0, () -> {}) : request;
  }

  /// Protects the connection from timeouts and floods while the server works on this request.
  public void onAuthenticated() {
    authenticated = true;
    onChange.run();
  }

  /// Declares that another budget covers the body, and extends the deadline by the time that a slow
  /// client needs for it.
  ///
  /// @param sizeBytes the size of the body, or `Long.MAX_VALUE` for a stream without a deadline
  public void onBodyReserved(long sizeBytes) {
    bodyReserved = true;
    bodyBytes = 0;
    bodyTimeoutNanos =
        sizeBytes == Long.MAX_VALUE
            ? Long.MAX_VALUE
            : BODY_TIMEOUT.toNanos() + sizeBytes * ConnectionIdleTracker.NANOS_PER_EXPECTED_BYTE;
  }

  boolean isCurrent() {
    return context != null && context.equals(Vertx.currentContext());
  }

  boolean isAuthenticated() {
    return authenticated;
  }

  /// A body that continues after the response is only discarded, and gets no extra time.
  boolean isOverdue(HttpServerRequest request, long nowNanos) {
    long timeoutNanos = request.response().ended() ? BODY_TIMEOUT.toNanos() : bodyTimeoutNanos;
    return !request.isEnded() && nowNanos - startNanos > timeoutNanos;
  }

  void addBodyBytes(long bytes) {
    bodyBytes += bodyReserved ? 0 : bytes;
  }

  void onFrame(int sizeBytes) {
    if (bodyReserved) {
      framedBytes += sizeBytes;
      frameEnds.add(framedBytes);
    }
  }

  /// Returns how many HTTP/2 frames hold the unread end of a reserved body. The reservation covers
  /// only their data, and a window has room for millions of tiny ones.
  int countUnreadFrames(int unreadBytes) {
    while (!frameEnds.isEmpty() && frameEnds.element() <= framedBytes - unreadBytes) {
      frameEnds.remove();
    }
    return frameEnds.size();
  }

  long bodyBytes() {
    return bodyBytes;
  }
}
