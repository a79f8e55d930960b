package io.kintsugi.core;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.SslHandler;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;

/// Runs the TLS handshakes of one event loop in turns, so that they cannot stall its established
/// connections.
///
/// Netty serves all ready sockets before it polls again, which takes seconds if thousands of them
/// send a ClientHello. Here such input is queued instead. Between two polls the queue runs for as
/// long as the other work took, within fixed bounds, so neither can starve the other.
final class HandshakeQueue {
  private static final long MIN_SLICE_NANOS = Duration.ofMillis(1).toNanos();
  private static final long MAX_SLICE_NANOS = Duration.ofMillis(20).toNanos();

  /// Later turns do not pause accepting. Otherwise clients could block it by trickling bytes.
  private static final int MAX_THROTTLING_TURNS = 4;

  private final EventLoop loop;

  /// These wait for one more poll, which shows whether their clients have left.
  private final Deque<Runnable> arrived = new ArrayDeque<>();

  private final Deque<Runnable> ready = new ArrayDeque<>();
  private boolean scheduled;

  HandshakeQueue(EventLoop loop) {
    this.loop = loop;
  }

  /// Queues the input of a new connection until its handshake is over. Does nothing without TLS.
  void manage(ChannelPipeline pipeline, AcceptThrottle throttle) {
    var context = pipeline.context(SslHandler.class);
    if (context != null && context.handler() instanceof SslHandler tls) {
      // The default for BoringSSL keeps a whole buffer for every read, even of one byte.
      tls.setCumulator(ByteToMessageDecoder.MERGE_CUMULATOR);
      pipeline.addBefore(context.name(), null, new Gate(tls, throttle));
    }
  }

  private void schedule() {
    if (!scheduled) {
      scheduled = true;
      long nowNanos = loop.ticker().nanoTime();
      var _ = loop.schedule(() -> runSlice(nowNanos), 0, TimeUnit.NANOSECONDS);
    }
  }

  private void runSlice(long scheduledNanos) {
    scheduled = false;
    long startNanos = loop.ticker().nanoTime();
    long sliceNanos = Math.clamp(startNanos - scheduledNanos, MIN_SLICE_NANOS, MAX_SLICE_NANOS);
    while (!ready.isEmpty() && loop.ticker().nanoTime() - startNanos < sliceNanos) {
      ready.remove().run();
    }
    ready.addAll(arrived);
    arrived.clear();
    if (!ready.isEmpty()) {
      schedule();
    }
  }

  /// Holds back the input of one connection until it is that connection's turn.
  private final class Gate extends ChannelDuplexHandler {
    private final SslHandler tls;
    private final AcceptThrottle throttle;
    private final Deque<ByteBuf> input = new ArrayDeque<>(2);
    private int turns;
    private boolean paused;

    Gate(SslHandler tls, AcceptThrottle throttle) {
      this.tls = tls;
      this.throttle = throttle;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
      var _ = context.channel().closeFuture().addListener(_ -> discardInput());
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
      if (!(message instanceof ByteBuf bytes)
          || (input.isEmpty() && tls.handshakeFuture().isDone())) {
        context.fireChannelRead(message);
        return;
      }
      // Reading goes on after the first input only, to notice that the client has left. Later input
      // may end with a request, which must be delivered before the end of the stream.
      if (turns > 0) {
        paused = true;
        context.channel().config().setAutoRead(false);
      }
      if (input.isEmpty()) {
        enqueue(context);
      }
      try {
        // The receive buffer may be far larger than its content.
        input.add(context.alloc().ioBuffer(bytes.readableBytes()).writeBytes(bytes));
      } finally {
        bytes.release();
      }
    }

    private void enqueue(ChannelHandlerContext context) {
      boolean throttling = ++turns <= MAX_THROTTLING_TURNS;
      if (throttling) {
        throttle.acquire();
      }
      arrived.add(() -> {
        if (throttling) {
          throttle.release();
        }
        deliverInput(context);
      });
      schedule();
    }

    /// The TLS handler asks for more input after every read of a handshake.
    @Override
    public void read(ChannelHandlerContext context) {
      if (!paused) {
        context.read();
      }
    }

    private void deliverInput(ChannelHandlerContext context) {
      if (input.isEmpty()) {
        return;
      }
      if (paused) {
        paused = false;
        context.channel().config().setAutoRead(true);
      }
      while (!input.isEmpty()) {
        context.fireChannelRead(input.remove());
      }
      context.fireChannelReadComplete();
      if (tls.handshakeFuture().isSuccess() && !context.isRemoved()) {
        context.pipeline().remove(this);
      }
    }

    private void discardInput() {
      while (!input.isEmpty()) {
        input.remove().release();
      }
    }
  }
}
