package io.kintsugi.gateway.web.connection;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.nio.AbstractNioChannel.NioUnsafe;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.impl.tcp.Http1xOrH2CHandler;
import io.vertx.core.net.impl.ConnectionBase;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;

/// Operations on the Netty channel of a connection that the public Vert.x API does not offer.
public final class ChannelAccess {
  /// The input that a decoder keeps between reads. Netty shows it only to subclasses.
  private static final VarHandle CUMULATION = findCumulation();

  /// Twice the size at which Linux stops growing a send buffer. It allocates twice the size that
  /// Java sets and reports.
  private static final int LARGE_SEND_BUFFER_BYTES = 4 << 20;

  private static final boolean LARGE_SEND_BUFFER_ALLOWED = isLargeSendBufferAllowed();

  private ChannelAccess() {}

  /// Linux silently lowers a size to `net.core.wmem_max`, which can be as little as 208 KiB.
  private static boolean isLargeSendBufferAllowed() {
    try (var socket = SocketChannel.open()) {
      socket.setOption(StandardSocketOptions.SO_SNDBUF, LARGE_SEND_BUFFER_BYTES);
      return socket.getOption(StandardSocketOptions.SO_SNDBUF) >= LARGE_SEND_BUFFER_BYTES;
    } catch (IOException _) {
      return false;
    }
  }

  private static VarHandle findCumulation() {
    try {
      return MethodHandles.privateLookupIn(ByteToMessageDecoder.class, MethodHandles.lookup())
          .findVarHandle(ByteToMessageDecoder.class, "cumulation", ByteBuf.class);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("This version of Netty is not supported", e);
    }
  }

  /// Returns the capacity of the buffers that the decoders keep, including that of TLS. One
  /// undecoded byte keeps a whole receive buffer.
  static long decoderBufferBytes(Channel channel) {
    long bytes = 0;
    for (var entry : channel.pipeline()) {
      if (entry.getValue() instanceof ByteToMessageDecoder decoder
          && CUMULATION.get(decoder) instanceof ByteBuf buffer) {
        bytes += buffer.capacity();
      }
    }
    return bytes;
  }

  /// Frees the buffers of a closed channel's decoders, none of which may be running.
  static void releaseDecoderBuffers(Channel channel) {
    for (var entry : channel.pipeline()) {
      if (entry.getValue() instanceof ByteToMessageDecoder decoder
          && CUMULATION.getAndSet(decoder, null) instanceof ByteBuf buffer) {
        buffer.release();
      }
    }
  }

  /// Closes immediately. A normal close waits for pending writes, which never complete if the
  /// client has stopped reading.
  public static void forceClose(HttpConnection connection) {
    if (connection instanceof ConnectionBase base) {
      var _ = base.channelHandlerContext().close();
    } else {
      connection.close();
    }
  }

  /// Stops the kernel from growing the send buffer of the socket.
  public static void limitSendBuffer(HttpConnection connection, int sizeBytes) {
    var channel = channel(connection);
    if (channel.isOpen()) {
      channel.config().setOption(ChannelOption.SO_SNDBUF, sizeBytes);
    }
  }

  /// Doubles the send buffer of a socket to another machine if the kernel has grown it to its
  /// default limit, which then bounds what is sent per round trip.
  public static void growSendBuffer(HttpConnection connection) {
    var channel = channel(connection);
    if (LARGE_SEND_BUFFER_ALLOWED
        && channel.isOpen()
        && channel.remoteAddress() instanceof InetSocketAddress peer
        && !peer.getAddress().isLoopbackAddress()
        && channel.config().getOption(ChannelOption.SO_SNDBUF) == LARGE_SEND_BUFFER_BYTES / 2) {
      channel.config().setOption(ChannelOption.SO_SNDBUF, LARGE_SEND_BUFFER_BYTES);
    }
  }

  /// Runs `task` when everything that was written to the connection has been sent or dropped.
  public static void afterPendingWrites(HttpConnection connection, Runnable task) {
    var _ = channel(connection).writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(_ -> task.run());
  }

  static Channel channel(HttpConnection connection) {
    return ((ConnectionBase) connection).channel();
  }

  /// Closes a channel in any state. It says goodbye (GOAWAY, close_notify) only if the client has
  /// read everything, because that would otherwise keep the socket open.
  static void close(Channel channel) {
    var first = channel.pipeline().firstContext();
    var _ = first == null || pendingWriteBytes(channel) == 0 ? channel.close() : first.close();
  }

  /// Runs `task` as soon as a cleartext port that also speaks HTTP/2 has chosen the protocol, and
  /// before it decodes anything. Does nothing on other ports.
  static void afterProtocolDetection(Channel channel, Runnable task) {
    var detector = channel.pipeline().context(Http1xOrH2CHandler.class);
    if (detector == null) {
      return;
    }
    var trigger =
        new ChannelInboundHandlerAdapter() {
          @Override
          public void channelRead(ChannelHandlerContext context, Object message) {
            task.run();
            context.fireChannelRead(message);
            if (!context.isRemoved()) {
              context.pipeline().remove(this);
            }
          }
        };
    channel.pipeline().addAfter(detector.name(), null, trigger);
  }

  /// Replaces the HTTP/1 decoder of a connection that has not decoded anything yet.
  static void replaceRequestDecoder(Channel channel, HttpRequestDecoder decoder) {
    channel.pipeline().replace(HttpRequestDecoder.class, "httpDecoder", decoder);
  }

  /// Writes what the socket accepts now. The kernel signals writability only when a third of its
  /// buffer, possibly megabytes, is free.
  static void forceFlush(Channel channel) {
    if (channel.unsafe() instanceof NioUnsafe nio) {
      nio.forceFlush();
    }
  }

  /// Returns the bytes not yet written to the socket. The result is negative during `sendfile`.
  static long pendingWriteBytes(Channel channel) {
    var outbound = channel.unsafe().outboundBuffer();
    return outbound == null ? 0 : outbound.totalPendingWriteBytes() - outbound.currentProgress();
  }
}
