package io.kintsugi.gateway.web.connection;

import static io.netty.handler.codec.http.HttpHeaderNames.TRANSFER_ENCODING;
import static io.netty.handler.codec.http.HttpHeaderNames.UPGRADE;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.DecoderResult;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.util.AsciiString;
import io.vertx.core.http.Http1ServerConfig;
import io.vertx.core.http.impl.http1.VertxHttpRequestDecoder;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// An HTTP decoder that estimates the heap that incomplete and pipelined request heads occupy.
///
/// The size limit of a head is not enough, because an anonymous client can hold that much on every
/// connection by never finishing the request. The number of headers is limited too: 32 KiB of empty
/// ones would become more than a megabyte of objects.
final class MeteredRequestDecoder extends VertxHttpRequestDecoder {
  private static final int MAX_HEADERS = 512;
  static final int HEADER_OVERHEAD_BYTES = 128;
  private static final int REQUEST_OVERHEAD_BYTES = 1024;

  private final LongConsumer onHeldBytesChanged;
  private final IntConsumer onBodyChunk;
  private final Runnable afterRead;
  private final int maxLineBytes;

  /// The sizes of the complete heads that have no response yet, oldest first.
  private final Deque<Long> unanswered = new ArrayDeque<>(1);

  private @Nullable HttpMessage incompleteHead;
  private int headerCount;
  private boolean rejected;
  private long unansweredBytes;
  private long incompleteBytes;
  private long undecodedBytes;

  /// Netty keeps a buffer of the size of the longest line for the life of the connection.
  private long lineBufferBytes;

  MeteredRequestDecoder(
      Http1ServerConfig config,
      LongConsumer onHeldBytesChanged,
      IntConsumer onBodyChunk,
      Runnable afterRead) {
    super(config);
    this.afterRead = afterRead;
    this.onBodyChunk = onBodyChunk;
    this.onHeldBytesChanged = onHeldBytesChanged;
    maxLineBytes = config.getMaxHeaderSize();
  }

  @Override
  protected HttpMessage createMessage(String[] initialLine) {
    headerCount = 0;
    incompleteHead = super.createMessage(initialLine);
    return incompleteHead;
  }

  @Override
  protected AsciiString splitHeaderName(byte[] line, int start, int length) {
    if (++headerCount > MAX_HEADERS) {
      throw new TooLongHttpHeaderException("The request has more than " + MAX_HEADERS + " headers");
    }
    incompleteBytes += HEADER_OVERHEAD_BYTES;
    return super.splitHeaderName(line, start, length);
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf input, List<Object> output)
      throws Exception {
    if (rejected) {
      input.skipBytes(input.readableBytes());
      return;
    }
    int readableBytes = input.readableBytes();
    int firstMessage = output.size();
    super.decode(context, input, output);
    int consumedBytes = readableBytes - input.readableBytes();
    boolean decoded = output.size() > firstMessage;
    boolean decodedHead = decoded && output.get(firstMessage) instanceof HttpRequest;
    if (!decoded || decodedHead) {
      incompleteBytes += consumedBytes;
      lineBufferBytes = Math.max(lineBufferBytes, Math.min(consumedBytes, maxLineBytes));
    }
    if (decodedHead) {
      incompleteHead = null;
      checkTransferEncoding((HttpRequest) output.get(firstMessage));
      declineUpgradeWithBody((HttpRequest) output.get(firstMessage));
      unanswered.add(incompleteBytes + REQUEST_OVERHEAD_BYTES);
      unansweredBytes += incompleteBytes + REQUEST_OVERHEAD_BYTES;
    } else if (decoded) {
      onBodyChunk.accept(consumedBytes);
    }
    incompleteBytes = decoded ? 0 : incompleteBytes;
    undecodedBytes = decoded ? 0 : input.readableBytes();
    report();
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) throws Exception {
    super.channelReadComplete(context);
    afterRead.run();
  }

  /// Netty ignores other codings, so it could disagree with a proxy about the end of the body.
  private void checkTransferEncoding(HttpRequest request) {
    var headers = request.headers();
    if (headers.contains(TRANSFER_ENCODING)
        && !String.join(",", headers.getAll(TRANSFER_ENCODING)).equalsIgnoreCase("chunked")) {
      rejected = true;
      request.setDecoderResult(
          DecoderResult.failure(new IllegalArgumentException("Unsupported Transfer-Encoding")));
    }
  }

  /// The body of a request that upgrades to HTTP/2 is outside flow control, so nothing would stop
  /// it from filling the heap. The request is served over HTTP/1 instead.
  private static void declineUpgradeWithBody(HttpRequest request) {
    if (request.headers().contains(UPGRADE)
        && (request.decoderResult().isFailure()
            || request.headers().contains(TRANSFER_ENCODING)
            || HttpUtil.getContentLength(request, 0L) > 0)) {
      request.headers().remove(UPGRADE);
    }
  }

  /// Frees the incomplete head and ignores further input. Netty releases a closed connection only
  /// after it has read from all other ready ones, which may be thousands.
  void discard() {
    rejected = true;
    if (incompleteHead != null) {
      incompleteHead.headers().clear();
    }
  }

  void onResponseEnded() {
    var headBytes = unanswered.poll();
    unansweredBytes -= headBytes == null ? 0 : headBytes;
    report();
  }

  private void report() {
    onHeldBytesChanged.accept(unansweredBytes + incompleteBytes + undecodedBytes + lineBufferBytes);
  }
}
