package io.kintsugi.gateway.web.connection;

import io.kintsugi.core.stream.BlockBufferPool;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.HttpContent;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Joins the pieces of a request body that arrive in one read into pooled arrays.
///
/// TLS delivers a piece for every record of 16 KiB. Vert.x would copy each to a new array, and each
/// would travel to the storage by itself. An unpooled Netty buffer is passed on as it is, and its
/// reader can return the array. Nothing is held back beyond the end of a read.
final class BodyChunkGatherer extends ChannelInboundHandlerAdapter {
  /// Less is copied to an array of its own size, because budgets count only the filled part.
  private static final int MIN_POOLED_BYTES = BlockBufferPool.CHUNK_BYTES * 3 / 4;

  private byte @Nullable [] chunk;
  private int filledBytes;

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (message.getClass() != DefaultHttpContent.class
        || ((HttpContent) message).decoderResult().isFailure()) {
      forward(context);
      context.fireChannelRead(message);
      return;
    }
    var piece = ((HttpContent) message).content();
    try {
      while (piece.isReadable()) {
        take(context, piece);
      }
    } finally {
      piece.release();
    }
  }

  private void take(ChannelHandlerContext context, ByteBuf piece) {
    if (chunk == null) {
      chunk = BlockBufferPool.acquire(BlockBufferPool.CHUNK_BYTES);
    }
    int lengthBytes = Math.min(piece.readableBytes(), chunk.length - filledBytes);
    piece.readBytes(chunk, filledBytes, lengthBytes);
    filledBytes += lengthBytes;
    if (filledBytes == chunk.length) {
      forward(context);
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    forward(context);
    context.fireChannelReadComplete();
  }

  private void forward(ChannelHandlerContext context) {
    var array = chunk;
    if (array == null) {
      return;
    }
    int lengthBytes = filledBytes;
    chunk = null;
    filledBytes = 0;
    if (lengthBytes < MIN_POOLED_BYTES) {
      var pooled = array;
      array = Arrays.copyOf(pooled, lengthBytes);
      BlockBufferPool.release(pooled);
    }
    context.fireChannelRead(
        new DefaultHttpContent(Unpooled.wrappedBuffer(array).writerIndex(lengthBytes)));
  }
}
