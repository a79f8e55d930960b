package io.kintsugi.gateway.web.connection;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;

/// Measures the input of one connection that cannot be processed until more of it arrives.
///
/// That is the buffers of Netty's decoders, and what the TLS engine keeps of an unfinished record
/// or handshake message. The engine does not reveal the latter, so it is estimated as the bytes
/// received that have not become plaintext. The estimate may be too low by one record.
final class InputBufferMeter extends ChannelInboundHandlerAdapter {
  private final ConnectionIdleTracker tracker;
  private final ConnectionLimiter limiter;
  private final boolean encrypted;
  private long undecryptedBytes;
  private long lastReadBytes;

  private InputBufferMeter(
      ConnectionIdleTracker tracker, ConnectionLimiter limiter, boolean encrypted) {
    this.tracker = tracker;
    this.limiter = limiter;
    this.encrypted = encrypted;
  }

  static void install(Channel channel, ConnectionIdleTracker tracker, ConnectionLimiter limiter) {
    var tls = channel.pipeline().context(SslHandler.class);
    var meter = new InputBufferMeter(tracker, limiter, tls != null);
    channel.pipeline().addFirst(meter);
    if (tls != null) {
      channel.pipeline().addAfter(tls.name(), null, meter.new PlaintextObserver());
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    // No decoder of this event loop is running now.
    limiter.releaseClosedBuffers();
    if (tracker.isClosed()) {
      ReferenceCountUtil.release(message);
      return;
    }
    if (message instanceof ByteBuf bytes) {
      tracker.receiveWindow().onRead(bytes.readableBytes());
      if (encrypted) {
        lastReadBytes = bytes.readableBytes();
        undecryptedBytes += lastReadBytes;
      }
    }
    context.fireChannelRead(message);
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    context.fireChannelReadComplete();
    if (!encrypted) {
      report(context.channel());
    }
  }

  private void report(Channel channel) {
    tracker.setBufferBytes(undecryptedBytes + ChannelAccess.decoderBufferBytes(channel));
  }

  /// Follows the TLS handler, where it also sees the end of a read that was queued.
  private final class PlaintextObserver extends ChannelInboundHandlerAdapter {
    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
      if (message instanceof ByteBuf bytes && bytes.isReadable()) {
        // Plaintext shows that the engine is done with all earlier reads.
        undecryptedBytes =
            Math.max(0, Math.min(undecryptedBytes, lastReadBytes) - bytes.readableBytes());
      }
      context.fireChannelRead(message);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
      context.fireChannelReadComplete();
      report(context.channel());
    }
  }
}
