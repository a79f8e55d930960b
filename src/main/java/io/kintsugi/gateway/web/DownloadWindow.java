package io.kintsugi.gateway.web;

import static java.util.Objects.requireNonNull;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.gateway.web.connection.ChannelAccess;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpConnection;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The stream that feeds one HTTP response or copy, with a window that follows the speed of the
/// client.
///
/// The window is about what the client has taken in the last 100 ms, as far as the
/// [GatewayMemoryLimiter] lends it. Credit is granted only for data that the socket has accepted,
/// so the window is all that a download holds in the gateway: 32 KiB for a slow client.
public final class DownloadWindow {
  /// Windows are whole blocks or eighths of one, so that the sender rarely has to split a block.
  private static final int BLOCK_BYTES = StripeLayout.PAYLOAD_BYTES;

  private static final int MIN_BYTES = BLOCK_BYTES / 8;
  private static final int MAX_BYTES = 8 * BLOCK_BYTES;

  /// An object of 1 MiB needs no further credit.
  private static final int INITIAL_BYTES = 5 * BLOCK_BYTES;

  private static final double DECAY_NANOS = 1e8;

  /// Linux doubles this value.
  private static final int CROWDED_SEND_BUFFER_BYTES = 128 * 1024;

  private final RuntimeEnvironment env;

  /// Null for a copy.
  private final @Nullable HttpConnection connection;

  private final GatewayMemoryLimiter.TransferBuffer memory;
  private final ByteStreamSource source;

  /// The bytes written so far, weighted by how recent they are.
  private double recentBytes = INITIAL_BYTES;

  private long updatedNanos;
  private long writtenBytes;
  private boolean sendBufferLimited;

  /// Opens a paused stream, which the caller must read to its end or cancel. Throws UNAVAILABLE
  /// with the reason SLOW_DOWN if the gateways have no memory left.
  public DownloadWindow(RuntimeEnvironment env, HttpConnection connection, String caller) {
    this(env, caller, connection);
    source.closed().onComplete(_ -> memory.close());
  }

  /// Runs a copy whose data passes through the gateway. Its client is the write that it feeds.
  public static <T> Future<T> runCopy(
      RuntimeEnvironment env, String caller, Function<DownloadWindow, Future<T>> copy) {
    var window = new DownloadWindow(env, caller, null);
    return Future.succeededFuture()
        .compose(_ -> copy.apply(window))
        .onFailure(cause -> window.source.cancel(KintsugiException.from(cause)))
        .andThen(_ -> window.memory.close());
  }

  private DownloadWindow(
      RuntimeEnvironment env, String caller, @Nullable HttpConnection connection) {
    this.env = env;
    this.connection = connection;
    memory = GatewayMemoryLimiter.SHARED.openTransfer(caller);
    updatedNanos = env.nanos();
    int initialBytes = windowBytes();
    memory.resize(initialBytes);
    source = env.streams().listen(initialBytes);
    source.setWindow(0);
    source.pause();
  }

  public ByteStreamSource source() {
    return source;
  }

  /// Grants new credit. Call it when the socket or write has accepted all data that was delivered.
  public void onWritten(int bytes) {
    long nowNanos = env.nanos();
    recentBytes = (recentBytes + bytes) * Math.exp((updatedNanos - nowNanos) / DECAY_NANOS);
    updatedNanos = nowNanos;
    writtenBytes += bytes;
    // A write that waits for memory keeps its last frame.
    memory.resize(source.grant(windowBytes()) + (connection == null ? bytes : 0));
    sizeSendBuffer();
  }

  /// Releases the data of a write that has failed. The connection may still be sending a part of
  /// it, if the client has reset only one HTTP/2 stream.
  void releaseUnwritten(Buffer bytes) {
    ChannelAccess.afterPendingWrites(requireNonNull(connection), () -> BufferLease.release(bytes));
  }

  private int windowBytes() {
    int bytes =
        Math.clamp(Math.min((long) recentBytes, memory.allowedBytes()), MIN_BYTES, MAX_BYTES);
    return bytes - bytes % (bytes < BLOCK_BYTES ? MIN_BYTES : BLOCK_BYTES);
  }

  /// A size lasts as long as the connection, so small responses do not set it.
  private void sizeSendBuffer() {
    if (connection == null || sendBufferLimited || writtenBytes <= CROWDED_SEND_BUFFER_BYTES) {
      return;
    }
    if (GatewayMemoryLimiter.SHARED.isCrowded()) {
      sendBufferLimited = true;
      ChannelAccess.limitSendBuffer(connection, CROWDED_SEND_BUFFER_BYTES);
    } else if (recentBytes >= MAX_BYTES && GatewayMemoryLimiter.SHARED.allowsLargeSendBuffers()) {
      ChannelAccess.growSendBuffer(connection);
    }
  }
}
