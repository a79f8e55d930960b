package io.kintsugi.gateway.web.connection;

import io.kintsugi.core.RuntimeEnvironment;
import io.netty.channel.Channel;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.vertx.core.http.Http1ServerConfig;
import org.jspecify.annotations.Nullable;

/// Tracks how long one connection has kept the server waiting, and how much memory its requests
/// hold. The timers run only while the server is waiting for the client.
public final class ConnectionIdleTracker {
  /// A transfer that is slower than 16 KiB/s falls behind; see [#lagNanos].
  static final long NANOS_PER_EXPECTED_BYTE = 1_000_000_000 / (16 * 1024);

  private final RuntimeEnvironment env;
  private final Channel channel;
  private final ConnectionLimiter limiter;
  private final BodyReadGate bodyGate;
  private final ReceiveWindow receiveWindow;
  private @Nullable MeteredRequestDecoder decoder;
  private @Nullable ConnectionMonitor monitor;
  private @Nullable String tenant;
  private int openFiles;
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
  private long bufferBytes;

  ConnectionIdleTracker(RuntimeEnvironment env, Channel channel, ConnectionLimiter limiter) {
    this.env = env;
    this.channel = channel;
    this.limiter = limiter;
    bodyGate = new BodyReadGate(channel, () -> decoder != null);
    receiveWindow = new ReceiveWindow(channel);
    onIdle = this::close;
    restart();
  }

  void startMonitor() {
    monitor = new ConnectionMonitor(env, channel, this);
    channel.pipeline().addFirst(monitor);
  }

  /// Starts to count the memory of request heads, once the pipeline shows which protocol is used.
  void onProtocolChosen(Http1ServerConfig http) {
    var pipeline = channel.pipeline();
    var http2 = pipeline.get(Http2ConnectionHandler.class);
    if (closed) {
      return;
    }
    if (http2 != null && monitor != null) {
      decoder = null;
      setHeldBytes(0, bodyBytes);
      monitor.onHttp2(http2);
    } else if (decoder == null && pipeline.get(HttpRequestDecoder.class) != null) {
      decoder =
          new MeteredRequestDecoder(http, this::setHeadBytes, this::onBodyChunk, bodyGate::update);
      ChannelAccess.replaceRequestDecoder(channel, decoder);
      if (monitor == null) {
        pipeline.addAfter(pipeline.context(decoder).name(), null, new BodyChunkGatherer());
      }
    }
  }

  /// The decoder still reports the end of a request that has upgraded to HTTP/2.
  private void setHeadBytes(long bytes) {
    if (decoder != null) {
      setHeldBytes(bytes, bodyBytes);
    }
  }

  private void onBodyChunk(int sizeBytes) {
    bodyGate.onBodyChunk(sizeBytes);
    if (monitor != null) {
      monitor.onBodyChunk(0, sizeBytes);
    }
  }

  @Nullable ConnectionMonitor monitor() {
    return monitor;
  }

  public BodyReadGate bodyGate() {
    return bodyGate;
  }

  public ReceiveWindow receiveWindow() {
    return receiveWindow;
  }

  /// Attributes the connection to the user of its latest request.
  public void setTenant(String user) {
    tenant = user;
  }

  @Nullable String tenant() {
    return tenant;
  }

  /// Returns how much of the responses the socket has not taken yet.
  public long unsentBytes() {
    return ChannelAccess.pendingWriteBytes(channel);
  }

  public boolean isClosed() {
    return closed;
  }

  void close() {
    if (closed) {
      return;
    }
    setHeldBytes(0, 0);
    setBufferBytes(0);
    setOpenFiles(0);
    closed = true;
    receiveWindow.onClosed();
    limiter.remove(this, channel);
    if (decoder != null) {
      decoder.discard();
    }
    if (channel.isOpen()) {
      ChannelAccess.close(channel);
      if (monitor != null) {
        monitor.discard();
      }
    }
  }

  void onRequestStarted() {
    activeRequests++;
    bodyGate.onRequestStarted();
    onIdle = this::close;
    restart();
    suspend();
  }

  public void onResponseEnded() {
    activeRequests--;
    setBufferedBodyBytes(0);
    onHeadAnswered();
  }

  void onHeadAnswered() {
    bodyGate.onResponseEnded();
    receiveWindow.onResponseEnded();
    if (decoder != null) {
      decoder.onResponseEnded();
    }
  }

  /// Applies a sample of the [ConnectionMonitor].
  ///
  /// @param transfers the requests that hold memory of other budgets while they wait
  void setWaitingForClient(boolean waiting, int transfers) {
    activeRequests = transfers;
    if (!waiting) {
      suspend();
    } else if (serverBusy) {
      resume();
    }
  }

  void setOpenFiles(int count) {
    int added = count - openFiles;
    if (!closed && added != 0) {
      openFiles = count;
      limiter.addDescriptors(added);
    }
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
      limiter.addHeldBytes(addedBytes);
    }
  }

  /// Applies a measurement of the [InputBufferMeter].
  void setBufferBytes(long bytes) {
    long addedBytes = bytes - bufferBytes;
    if (!closed && addedBytes != 0) {
      bufferBytes = bytes;
      limiter.addBufferBytes(addedBytes);
    }
  }

  long bufferBytes() {
    return bufferBytes;
  }

  long heldBytes() {
    return headBytes + bodyBytes;
  }

  public boolean isWaitingForClient() {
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
    ChannelAccess.forceFlush(channel);
    long pendingBytes = ChannelAccess.pendingWriteBytes(channel);
    if (monitor != null) {
      monitor.checkDeadlines(nowNanos);
    } else if (pendingBytes != pendingWriteBytes) {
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
