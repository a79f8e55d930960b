package io.kintsugi.gateway.web.connection;

import static io.kintsugi.gateway.web.connection.MeteredRequestDecoder.HEADER_OVERHEAD_BYTES;

import io.kintsugi.core.RuntimeEnvironment;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http.websocketx.WebSocketFrameDecoder;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameListenerDecorator;
import io.netty.handler.codec.http2.Http2Settings;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Derives the state of a [ConnectionIdleTracker] from the socket and the open requests.
///
/// The S3 gateway reports that state itself. The REST and gRPC gateways cannot, because libraries
/// read and write for them, and because HTTP/2 runs many requests on one connection. The monitor
/// therefore samples the connection after every read, for every request and once per second. It is
/// the first handler of the pipeline, where it sees the bytes that cross the socket.
final class ConnectionMonitor extends ChannelDuplexHandler {
  private static final long HTTP2_CONNECTION_BYTES = 8 * 1024;
  private static final long HTTP2_STREAM_BYTES = 3 * 1024;

  /// Every chunk or frame becomes several objects, even if it holds one byte.
  static final long CHUNK_OVERHEAD_BYTES = 192;

  /// The read-ahead of a file. Other responses of this size are shared, or have another budget.
  private static final long MAX_COUNTED_RESPONSE_BYTES = 256 * 1024;

  /// What browsers ask for. Netty would fill a table of any size with response headers.
  private static final long MAX_HEADER_TABLE_BYTES = 64 * 1024;

  /// @param headBytes zero for HTTP/1, whose heads the decoder counts
  private record OpenRequest(HttpServerRequest http, MonitoredRequest state, long headBytes) {}

  private final RuntimeEnvironment env;
  private final Channel channel;
  private final ConnectionIdleTracker tracker;
  private final List<OpenRequest> requests = new ArrayList<>(1);
  private @Nullable Http2ConnectionHandler http2;
  private boolean upgradedToWebSocket;
  private long socketBytes;
  private long creditedBytes;

  ConnectionMonitor(RuntimeEnvironment env, Channel channel, ConnectionIdleTracker tracker) {
    this.env = env;
    this.channel = channel;
    this.tracker = tracker;
  }

  void onHttp2(Http2ConnectionHandler handler) {
    http2 = handler;
    var decoder = handler.decoder();
    decoder.frameListener(
        new Http2FrameListenerDecorator(decoder.frameListener()) {
          @Override
          public int onDataRead(
              ChannelHandlerContext context, int streamId, ByteBuf data, int padding, boolean end)
              throws Http2Exception {
            onBodyChunk(streamId, data.readableBytes());
            return super.onDataRead(context, streamId, data, padding, end);
          }

          @Override
          public void onSettingsRead(ChannelHandlerContext context, Http2Settings settings)
              throws Http2Exception {
            limitHeaderTable(handler);
            super.onSettingsRead(context, settings);
          }
        });
    limitHeaderTable(handler);
  }

  private void limitHeaderTable(Http2ConnectionHandler handler) {
    var headers = handler.encoder().configuration().headersConfiguration();
    try {
      headers.maxHeaderTableSize(Math.min(headers.maxHeaderTableSize(), MAX_HEADER_TABLE_BYTES));
    } catch (Http2Exception _) {
      tracker.close();
    }
  }

  void onRequest(HttpServerRequest request) {
    if (http2 == null) {
      requests.forEach(_ -> tracker.onHeadAnswered());
      requests.clear();
    }
    sample();
    if (requests.isEmpty()) {
      tracker.restart();
    }
    long headBytes = http2 == null ? 0 : http2HeadBytes(request);
    requests.add(
        new OpenRequest(request, new MonitoredRequest(env.nanos(), this::sample), headBytes));
    sample();
  }

  private static long http2HeadBytes(HttpServerRequest request) {
    long bytes = HTTP2_STREAM_BYTES + String.valueOf(request.uri()).length();
    for (var header : request.headers()) {
      bytes += HEADER_OVERHEAD_BYTES + header.getKey().length() + header.getValue().length();
    }
    return bytes;
  }

  /// @param streamId ignored for HTTP/1
  void onBodyChunk(int streamId, int sizeBytes) {
    for (var request : requests) {
      if (http2 == null || request.http().streamId() == streamId) {
        request.state().addBodyBytes(sizeBytes + CHUNK_OVERHEAD_BYTES);
        if (http2 != null) {
          request.state().onFrame(sizeBytes);
        }
      }
    }
  }

  @Nullable MonitoredRequest findCurrent() {
    for (var request : requests.reversed()) {
      if (request.state().isCurrent()) {
        return request.state();
      }
    }
    return null;
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    socketBytes += message instanceof ByteBuf bytes ? bytes.readableBytes() : 0;
    context.fireChannelRead(message);
    sample();
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    context.fireChannelReadComplete();
    sample();
  }

  @Override
  public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
    socketBytes += message instanceof ByteBuf bytes ? bytes.readableBytes() : 0;
    var _ = context.write(message, promise);
  }

  /// Ends the requests whose body is late. Called once per second.
  void checkDeadlines(long nowNanos) {
    sample();
    for (var request : List.copyOf(requests)) {
      if (!upgradedToWebSocket && request.state().isOverdue(request.http(), nowNanos)) {
        abort(request);
      }
    }
  }

  private void abort(OpenRequest request) {
    if (http2 == null) {
      tracker.close();
      return;
    }
    var context = channel.pipeline().context(http2);
    if (context != null) {
      int streamId = (int) request.http().streamId();
      var _ = http2.resetStream(context, streamId, Http2Error.CANCEL.code(), context.newPromise());
      channel.flush();
    }
  }

  /// Frees the streams of a closed connection at once. Netty would first read from all other ready
  /// connections, which may be thousands.
  void discard() {
    requests.clear();
    if (http2 != null) {
      var _ = http2.connection().close(channel.newPromise());
    }
  }

  private void sample() {
    long pendingBytes = ChannelAccess.pendingWriteBytes(channel);
    if (http2 == null && !upgradedToWebSocket && !requests.isEmpty()) {
      upgradedToWebSocket = channel.pipeline().get(WebSocketFrameDecoder.class) != null;
    }
    // Without a request nothing counts as progress, so that a head cannot be stretched out.
    long transferredBytes = socketBytes - pendingBytes - creditedBytes;
    creditedBytes += transferredBytes;
    if (transferredBytes > 0 && !requests.isEmpty()) {
      tracker.recordProgress(transferredBytes / requests.size());
    }
    removeFinished(pendingBytes);

    int anonymous = 0;
    int stalled = 0;
    long heldBytes = http2 == null ? 0 : HTTP2_CONNECTION_BYTES;
    for (var request : requests) {
      heldBytes += heldBytes(request);
      if (!request.state().isAuthenticated()) {
        anonymous++;
      } else if (isWaitingForClient(request, pendingBytes)) {
        stalled++;
      }
    }
    boolean authenticated = anonymous < requests.size();
    tracker.setWaitingForClient(!authenticated || stalled > 0, stalled);
    // Other budgets cover what is written for an authenticated HTTP/1 request. Otherwise the bytes
    // may be replies to pings or settings, which the client can provoke without reading them.
    boolean covered = authenticated && http2 == null && !upgradedToWebSocket;
    tracker.setBufferedBodyBytes(heldBytes + (covered ? 0 : Math.max(0, pendingBytes)));
    // Any anonymous request may be the download of a static file.
    tracker.setOpenFiles(anonymous);
  }

  private void removeFinished(long pendingBytes) {
    if (requests.removeIf(request -> isFinished(request, pendingBytes)) && requests.isEmpty()) {
      tracker.onHeadAnswered();
      tracker.restart();
    }
  }

  private boolean isFinished(OpenRequest request, long pendingBytes) {
    var http = request.http();
    return http2 == null
        ? !upgradedToWebSocket && http.isEnded() && http.response().ended() && pendingBytes == 0
        : http2.connection().stream((int) http.streamId()) == null;
  }

  private long heldBytes(OpenRequest request) {
    var response = request.http().response();
    long receivedBytes = request.headBytes() + request.state().bodyBytes();
    if (http2 == null) {
      return response.ended() ? 0 : receivedBytes;
    }
    var stream = http2.connection().stream((int) request.http().streamId());
    int unreadBytes = http2.decoder().flowController().unconsumedBytes(stream);
    receivedBytes += request.state().countUnreadFrames(unreadBytes) * CHUNK_OVERHEAD_BYTES;
    // A response that is still being written is a static file, or a download with its own budget.
    var length = response.headers().get(HttpHeaders.CONTENT_LENGTH);
    return length == null || (request.state().isAuthenticated() && !response.ended())
        ? receivedBytes
        : receivedBytes + Math.min(Long.parseLong(length), MAX_COUNTED_RESPONSE_BYTES);
  }

  /// Returns whether the server is ready for more of the body, or has more of the response than the
  /// client takes. A WebSocket has its own pings.
  private boolean isWaitingForClient(OpenRequest request, long pendingBytes) {
    if (http2 == null) {
      return !upgradedToWebSocket
          && (pendingBytes != 0 || (!request.http().isEnded() && channel.config().isAutoRead()));
    }
    var stream = http2.connection().stream((int) request.http().streamId());
    return !http2.encoder().flowController().isWritable(stream)
        || (stream.state().remoteSideOpen()
            && http2.decoder().flowController().unconsumedBytes(stream) == 0);
  }
}
