package io.kintsugi.web.connection;

import io.netty.channel.nio.AbstractNioChannel.NioUnsafe;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.net.impl.ConnectionBase;

/// Operations on the Netty channel of a connection that the public Vert.x API does not offer.
public final class ChannelAccess {
  private ChannelAccess() {}

  /// Closes immediately. A normal close waits for pending writes, which never complete if the
  /// client has stopped reading.
  public static void forceClose(HttpConnection connection) {
    if (connection instanceof ConnectionBase base) {
      var _ = base.channelHandlerContext().close();
    } else {
      connection.close();
    }
  }

  /// Replaces the HTTP/1 decoder of a connection that has not received anything yet.
  static void replaceRequestDecoder(HttpConnection connection, HttpRequestDecoder decoder) {
    var pipeline = ((ConnectionBase) connection).channelHandlerContext().pipeline();
    pipeline.replace(HttpRequestDecoder.class, "httpDecoder", decoder);
  }

  /// Returns the bytes not yet written to the socket. It forces a flush, because the kernel signals
  /// writability only when a third of its buffer, possibly megabytes, is free.
  static long pendingWriteBytes(HttpConnection connection) {
    if (!(connection instanceof ConnectionBase base)) {
      return 0;
    }
    var channel = base.channelHandlerContext().channel().unsafe();
    if (channel instanceof NioUnsafe nio) {
      nio.forceFlush();
    }
    var outbound = channel.outboundBuffer();
    return outbound == null ? 0 : outbound.totalPendingWriteBytes() - outbound.currentProgress();
  }
}
