package io.kintsugi.core.stream;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.FailureBody;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.eventbus.MessageProducer;
import io.vertx.core.internal.ContextInternal;
import org.jspecify.annotations.Nullable;

/// The base class of both stream ends: handshake, failure propagation, pings and timeouts. Handlers
/// run on the context that created the endpoint, which preserves its [TraceContext].
abstract class StreamEndpoint {
  private static final long NANOS_PER_MILLI = 1_000_000;

  private record Peer(StreamFrame.Address address, MessageProducer<StreamFrame> road) {}

  final StreamMultiplexer hub;
  final long stream;
  private final StreamFrame.Address self;
  private final ContextInternal context;
  private @Nullable Peer peer;
  private @Nullable KintsugiException failure;
  private long heardNanos = System.nanoTime();
  private long saidNanos = heardNanos;
  private long movedNanos = heardNanos;
  private boolean ended;

  StreamEndpoint(StreamMultiplexer hub, long stream) {
    this.hub = hub;
    this.stream = stream;
    self = new StreamFrame.Address(hub.address(), stream);
    context = hub.here();
    hub.add(this);
  }

  /// Reports a failure to this endpoint's user, after the stream has ended.
  abstract void failed(KintsugiException failure);

  abstract void onFrame(StreamFrame frame);

  /// Returns the kind of frame that reports a failure to the peer.
  abstract StreamFrame.Kind failureKind();

  /// Returns the kind of frame that the peer must send first.
  abstract StreamFrame.Kind greeting();

  final void meet(StreamFrame.Address address) {
    peer = new Peer(address, hub.road(address.hub()));
  }

  final boolean hasPeer() {
    return peer != null;
  }

  final boolean isEnded() {
    return ended;
  }

  final @Nullable KintsugiException failure() {
    return failure;
  }

  final void moved() {
    movedNanos = System.nanoTime();
  }

  final void heard(long nowNanos) {
    heardNanos = nowNanos;
  }

  final void soon(Runnable task) {
    context.runOnContext(_ -> task.run());
  }

  final void receive(StreamFrame frame) {
    context.dispatch(frame, this::take);
  }

  private void take(StreamFrame frame) {
    if (peer == null && frame.kind() == greeting()) {
      meet(frame.from());
    } else if (peer == null || !peer.address().equals(frame.from())) {
      hub.turnAway(
          frame, KintsugiException.of(FailureCode.CONFLICT, "The stream is already connected to another peer"));
      return;
    }
    heardNanos = System.nanoTime();
    switch (frame.kind()) {
      case ERROR, CANCEL -> finish(FailureBody.parse(frame.data().toString()), false);
      case PING -> {}
      default -> onFrame(frame);
    }
  }

  final void say(StreamFrame.Kind kind, long number) {
    say(kind, number, StreamFrame.NOTHING);
  }

  final void say(StreamFrame.Kind kind, long number, Buffer data) {
    if (peer != null) {
      saidNanos = System.nanoTime();
      peer.road()
          .write(new StreamFrame(kind, peer.address().stream(), number, self, data))
          .onFailure(_ -> finish(unreachable(), false));
    }
  }

  private static KintsugiException unreachable() {
    return KintsugiException.of(
        FailureCode.UNAVAILABLE, "The stream peer is unreachable");
  }

  final void finish() {
    ended = true;
    hub.remove(this);
  }

  /// Fails the stream unless it has already ended.
  final void finish(KintsugiException reason, boolean tellPeer) {
    if (ended) {
      return;
    }
    finish();
    failure = reason;
    if (peer == null) {
      hub.remember(stream, reason);
    } else if (tellPeer) {
      say(failureKind(), 0, StreamFrame.reason(reason));
    }
    failed(reason);
  }

  final void tick(long nowNanos) {
    context.dispatch(nowNanos, this::look);
  }

  private void look(long nowNanos) {
    var limits = hub.limits();
    if (nowNanos - heardNanos > limits.silenceMillis() * NANOS_PER_MILLI) {
      finish(
          KintsugiException.of(FailureCode.UNAVAILABLE, "The stream peer is unresponsive"),
          true);
    } else if (nowNanos - movedNanos > limits.stallMillis() * NANOS_PER_MILLI) {
      finish(
          KintsugiException.of(FailureCode.TIMEOUT, "The stream timed out without transferring data"),
          true);
    } else if (nowNanos - saidNanos > limits.pingMillis() * NANOS_PER_MILLI) {
      say(StreamFrame.Kind.PING, 0);
    }
  }
}
