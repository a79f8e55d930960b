package io.kintsugi.gateway.web.connection;

import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Exception;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/// Controls how much the client of one connection can send per round trip.
///
/// The kernel grows the receive buffer of a socket that is read quickly, to as much as 32 MiB, and
/// the client can fill it whenever the server stops reading. Setting a size ends that tuning for
/// good. This class therefore watches the size, and sets it only when it has grown without
/// permission or beyond the budget.
public final class ReceiveWindow {
  /// The HTTP/2 window of a request that has not been given more memory. Vert.x would allow 1 MiB.
  public static final int INITIAL_STREAM_BYTES = Http2CodecUtil.DEFAULT_WINDOW_SIZE;

  /// The buffer that any socket may have.
  private static final int BASE_BUFFER_BYTES = 256 * 1024;

  /// Linux allocates twice the size that Java sets and reports.
  private static final int KERNEL_FACTOR = 2;

  /// A buffer grows only in proportion to what is read from it, so its size is checked after each
  /// quarter.
  private static final int CHECKS_PER_BUFFER = 4;

  private final Channel channel;
  private @Nullable Semaphore budget;
  private @Nullable HttpServerRequest upload;
  private boolean mayGrow;
  private boolean fixed;
  private int reservedBytes;
  private int uncheckedBytes;

  ReceiveWindow(Channel channel) {
    this.channel = channel;
  }

  /// Starts an authorized body. The permission lasts until the next one, because the kernel may
  /// react to a body only after its end.
  ///
  /// @param budgetBytes covers the growth until the connection closes
  public void onUpload(HttpServerRequest request, Semaphore budgetBytes, boolean allowGrowth) {
    budget = budgetBytes;
    mayGrow = allowGrowth;
    upload = request.version() == HttpVersion.HTTP_2 ? null : request;
    discourageReuseIfFixed();
  }

  void onResponseEnded() {
    upload = null;
  }

  void onRead(int sizeBytes) {
    if (fixed) {
      return;
    }
    uncheckedBytes += sizeBytes;
    if (uncheckedBytes >= (BASE_BUFFER_BYTES + reservedBytes) / CHECKS_PER_BUFFER
        && channel.isOpen()) {
      uncheckedBytes = 0;
      checkBuffer();
    }
  }

  private void checkBuffer() {
    int coveredBytes = BASE_BUFFER_BYTES + reservedBytes;
    int addedBytes =
        KERNEL_FACTOR * channel.config().getOption(ChannelOption.SO_RCVBUF) - coveredBytes;
    if (addedBytes <= 0) {
      return;
    }
    if (mayGrow && budget != null && budget.tryAcquire(addedBytes)) {
      reservedBytes += addedBytes;
    } else {
      fixed = true;
      channel.config().setOption(ChannelOption.SO_RCVBUF, coveredBytes / KERNEL_FACTOR);
      discourageReuseIfFixed();
    }
  }

  /// The client's next upload then gets a socket that can grow.
  private void discourageReuseIfFixed() {
    if (fixed && upload != null && !upload.response().headWritten()) {
      upload.response().putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
    }
  }

  /// Raises the flow-control window of an HTTP/2 request to `windowBytes`. The window of the
  /// connection is large enough from the start.
  public void widenStream(HttpServerRequest request, int windowBytes) {
    if (request.version() != HttpVersion.HTTP_2 || windowBytes <= INITIAL_STREAM_BYTES) {
      return;
    }
    var http2 = channel.pipeline().get(Http2ConnectionHandler.class);
    var stream = http2 == null ? null : http2.connection().stream((int) request.streamId());
    if (http2 == null || stream == null) {
      return;
    }
    try {
      http2
          .decoder()
          .flowController()
          .incrementWindowSize(stream, windowBytes - INITIAL_STREAM_BYTES);
      channel.flush();
    } catch (Http2Exception _) {
      ChannelAccess.close(channel);
    }
  }

  void onClosed() {
    if (budget != null) {
      budget.release(reservedBytes);
    }
  }
}
