package io.kintsugi.core.bus;

import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.handler.ssl.SslHandler;
import io.vertx.core.eventbus.EventBusOptions;
import io.vertx.core.net.TcpConfig;

/// Prepares the TCP connections of the clustered event bus to carry [FramePayloads].
public final class BusConnections {
  /// Vert.x tells its transport only the options of a connection, not who opens it. The bus is
  /// therefore the only user that names the system's default traffic class explicitly.
  private static final int TRAFFIC_CLASS = 0;

  private static final int MIN_READ_BYTES = 2 * 1024;
  private static final int MAX_READ_BYTES = 256 * 1024;

  private BusConnections() {}

  /// Returns new options, from which those of every clustered bus must start.
  public static EventBusOptions newOptions() {
    return new EventBusOptions().setTrafficClass(TRAFFIC_CLASS);
  }

  public static boolean isBus(TcpConfig config) {
    return config.getTrafficClass() == TRAFFIC_CLASS;
  }

  /// Prepares a connection on which this node sends.
  public static void prepareOutbound(Channel channel) {
    var tls = channel.pipeline().get(SslHandler.class);
    if (tls != null) {
      // Encrypts each buffer where it is, instead of copying buffers together.
      tls.setWrapDataSize(0);
    }
    addAboveTls(channel, new FramePayloadEncoder());
  }

  /// Prepares a connection on which this node receives.
  public static void prepareInbound(Channel channel) {
    var reads = new AdaptiveRecvByteBufAllocator(MIN_READ_BYTES, MIN_READ_BYTES, MAX_READ_BYTES);
    channel.config().setRecvByteBufAllocator(reads);
    addAboveTls(channel, new FramePayloadDecoder());
  }

  private static void addAboveTls(Channel channel, ChannelHandler handler) {
    var tls = channel.pipeline().context(SslHandler.class);
    if (tls == null) {
      channel.pipeline().addFirst(handler);
    } else {
      channel.pipeline().addAfter(tls.name(), null, handler);
    }
  }
}
