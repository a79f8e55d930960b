package io.kintsugi.s3.http;

import io.netty.channel.nio.AbstractNioChannel.NioUnsafe;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.net.impl.ConnectionBase;

/// What the public face of Vert.x cannot do with a connection.
public final class ChannelAccess {
  private ChannelAccess() {}

  /// Ends a connection at once. A plain close first waits until everything written was taken, which
  /// a client that has stopped reading never does.
  public static void cut(HttpConnection connection) {
    if (connection instanceof ConnectionBase base) {
      var _ = base.channelHandlerContext().close();
    } else {
      connection.close();
    }
  }

  /// How many bytes of its answers a client has not taken yet. The system tells of room in its own
  /// buffer, which may be of megabytes, only when a third of it is free, so it is asked for some.
  static long untakenBytes(HttpConnection connection) {
    if (!(connection instanceof ConnectionBase base)) {
      return 0;
    }
    var channel = base.channelHandlerContext().channel().unsafe();
    if (channel instanceof NioUnsafe nio) {
      nio.forceFlush();
    }
    var waiting = channel.outboundBuffer();
    return waiting == null ? 0 : waiting.totalPendingWriteBytes() - waiting.currentProgress();
  }
}
