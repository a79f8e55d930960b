package io.kintsugi.core;

import io.kintsugi.core.bus.BusConnections;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.EventLoop;
import io.netty.util.AttributeKey;
import io.vertx.core.Vertx;
import io.vertx.core.impl.transports.NioTransport;
import io.vertx.core.internal.ContextInternal;
import io.vertx.core.internal.VertxBootstrap;
import io.vertx.core.internal.VertxInternal;
import io.vertx.core.net.TcpConfig;
import io.vertx.core.spi.VertxServiceProvider;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The standard transport, with a callback for every socket that a listener accepts.
///
/// Vert.x reports a connection only after its TLS handshake and, where HTTP/2 is possible, after
/// its first settings or request head. Until then no limit could count it.
///
/// The callback runs on the socket's event loop. So that clients cannot outrun that loop, every
/// listener has an [AcceptThrottle], and every loop a [HandshakeQueue].
///
/// It also prepares both ends of the [BusConnections].
public final class AcceptHookTransport extends NioTransport {
  private record Listener(int port, @Nullable EventLoop loop) {}

  private static final AttributeKey<Boolean> IS_BUS = AttributeKey.valueOf("kintsugi.bus");

  private final Map<Listener, Consumer<Channel>> hooks = new ConcurrentHashMap<>();
  private final Map<EventLoop, HandshakeQueue> handshakes = new ConcurrentHashMap<>();

  /// Passes the sockets of a port that are assigned to the calling verticle's event loop to `hook`,
  /// until the verticle is undeployed. Instances that share an event loop share the first hook.
  public static void register(int port, Consumer<Channel> hook) {
    var context = Objects.requireNonNull(ContextInternal.current());
    var hooks = ((AcceptHookTransport) context.owner().transport()).hooks;
    var listener = new Listener(port, context.nettyEventLoop());
    if (hooks.putIfAbsent(listener, hook) == null) {
      context.closeFuture().future().onComplete(_ -> hooks.remove(listener));
    }
  }

  /// Passes the sockets of a port to `hook` on any event loop, for as long as `vertx` runs.
  public static void registerForAllLoops(Vertx vertx, int port, Consumer<Channel> hook) {
    ((AcceptHookTransport) ((VertxInternal) vertx).transport())
        .hooks.put(new Listener(port, null), hook);
  }

  @Override
  public void configure(TcpConfig config, boolean domainSocket, ServerBootstrap bootstrap) {
    super.configure(config, domainSocket, bootstrap);
    var initializer = bootstrap.config().childHandler();
    var throttle = new AcceptThrottle();
    bootstrap.handler(throttle);
    bootstrap.childHandler(
        new ChannelInitializer<>() {
          @Override
          protected void initChannel(Channel channel) {
            channel.pipeline().addLast(initializer);
            if (BusConnections.isBus(config)) {
              BusConnections.prepareInbound(channel);
            }
            handshakes
                .computeIfAbsent(channel.eventLoop(), HandshakeQueue::new)
                .manage(channel.pipeline(), throttle);
            if (channel.isOpen() && channel.localAddress() instanceof InetSocketAddress local) {
              var forAllLoops = hooks.getOrDefault(new Listener(local.getPort(), null), _ -> {});
              hooks
                  .getOrDefault(new Listener(local.getPort(), channel.eventLoop()), forAllLoops)
                  .accept(channel);
            }
          }
        });
  }

  @Override
  public void configure(TcpConfig config, boolean domainSocket, Bootstrap bootstrap) {
    super.configure(config, domainSocket, bootstrap);
    if (BusConnections.isBus(config)) {
      bootstrap.attr(IS_BUS, true);
    }
  }

  /// Vert.x replaces the handler of a client's bootstrap, so only the factory can add one.
  @Override
  public ChannelFactory<? extends Channel> channelFactory(boolean domainSocket) {
    var factory = super.channelFactory(domainSocket);
    return () -> {
      Channel channel = factory.newChannel();
      channel.pipeline().addLast(new ConnectHook());
      return channel;
    };
  }

  private static final class ConnectHook extends ChannelOutboundHandlerAdapter {
    @Override
    public void connect(
        ChannelHandlerContext context,
        SocketAddress remote,
        @Nullable SocketAddress local,
        ChannelPromise promise) {
      if (context.channel().hasAttr(IS_BUS)) {
        BusConnections.prepareOutbound(context.channel());
      }
      context.pipeline().remove(this);
      var _ = context.connect(remote, local, promise);
    }
  }

  /// Installs the transport in every Vert.x instance.
  public static final class Provider implements VertxServiceProvider {
    @Override
    public void init(VertxBootstrap builder) {
      builder.transport(new AcceptHookTransport());
    }
  }
}
