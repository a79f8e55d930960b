package io.kintsugi.core;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ServerChannelRecvByteBufAllocator;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/// Stops accepting on a listening socket while too many of its connections wait for their event
/// loops. The kernel's backlog then holds new ones, which costs no file descriptor.
///
/// A connection waits until its event loop has polled it once, and while it is in a
/// [HandshakeQueue]. One that waits for its client does not count, so it cannot block others.
final class AcceptThrottle extends ChannelInboundHandlerAdapter {
  private static final int MAX_WAITING = 32;

  private final AtomicInteger waiting = new AtomicInteger();
  private volatile @Nullable Channel listener;

  /// Confined to the acceptor thread. Netty also pauses, after an error, and ends that itself.
  private boolean paused;

  @Override
  public void handlerAdded(ChannelHandlerContext context) {
    listener = context.channel();
    // Netty would accept a whole batch before it passes on the first socket.
    context
        .channel()
        .config()
        .setRecvByteBufAllocator(new ServerChannelRecvByteBufAllocator().maxMessagesPerRead(1));
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    context.fireChannelRead(message);
    if (message instanceof Channel accepted && accepted.isOpen()) {
      acquire();
      var loop = accepted.eventLoop();
      // The task follows the registration, and what it schedules follows the next poll.
      loop.execute(() -> {
        var _ = loop.schedule(this::release, 0, TimeUnit.NANOSECONDS);
      });
    }
  }

  /// Counts a waiting connection. Thread-safe.
  void acquire() {
    if (waiting.incrementAndGet() == MAX_WAITING) {
      update();
    }
  }

  void release() {
    if (waiting.getAndDecrement() == MAX_WAITING) {
      update();
    }
  }

  private void update() {
    var channel = listener;
    if (channel == null || !channel.isOpen()) {
      return;
    }
    if (!channel.eventLoop().inEventLoop()) {
      try {
        channel.eventLoop().execute(this::update);
      } catch (RejectedExecutionException _) {
        // Vert.x is closing, and the listener with it.
      }
    } else if (paused != (waiting.get() >= MAX_WAITING)) {
      paused = !paused;
      channel.config().setAutoRead(!paused);
    }
  }
}
