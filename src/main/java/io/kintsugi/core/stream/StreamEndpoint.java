package io.kintsugi.core.stream;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.FailureBody;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.ContextInternal;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The base class of both stream ends: handshake, failure propagation, pings and timeouts. Handlers
/// run on the context that created the endpoint, which preserves its [TraceContext].
///
/// Uses `ContextInternal.dispatch` because the public `runOnContext` would queue a task per frame.
abstract class StreamEndpoint {
  private static final long NANOS_PER_MILLI = 1_000_000;

  private record Peer(StreamFrame.Address address, Function<StreamFrame, Future<Void>> sender) {}

  final StreamMultiplexer multiplexer;
  final long streamId;
  private final StreamFrame.Address self;
  private final ContextInternal context;
  private @Nullable Peer peer;
  private @Nullable KintsugiException failure;
  private long lastReceivedNanos = System.nanoTime();
  private long lastSentNanos = lastReceivedNanos;
  private long lastProgressNanos = lastReceivedNanos;
  private boolean ended;

  StreamEndpoint(StreamMultiplexer multiplexer, long streamId) {
    this.multiplexer = multiplexer;
    this.streamId = streamId;
    self = new StreamFrame.Address(multiplexer.address(), streamId);
    context = multiplexer.requireContext();
    multiplexer.add(this);
  }

  /// Reports a failure to this endpoint's user, after the stream has ended.
  abstract void onFailed(KintsugiException failure);

  abstract void onFrame(StreamFrame frame);

  /// Returns the kind of frame that reports a failure to the peer.
  abstract StreamFrame.Kind failureKind();

  /// Returns the kind of frame that the peer must send first.
  abstract StreamFrame.Kind handshakeKind();

  /// Chooses the connection for all frames of this endpoint, which keeps them in order.
  ///
  /// @param windowBytes the peer's window, or 0 if it is the sender
  final void setPeer(StreamFrame.Address address, long windowBytes) {
    boolean bulk = windowBytes > StreamTransport.MAX_SMALL_WINDOW_BYTES;
    peer = new Peer(address, multiplexer.senderTo(address, bulk));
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

  final void recordProgress() {
    lastProgressNanos = System.nanoTime();
  }

  final void recordPeerAlive(long nowNanos) {
    lastReceivedNanos = nowNanos;
  }

  final void runLater(Runnable task) {
    context.runOnContext(_ -> task.run());
  }

  final void receive(StreamFrame frame) {
    context.dispatch(frame, this::handleFrame);
  }

  private void handleFrame(StreamFrame frame) {
    if (peer == null && frame.kind() == handshakeKind()) {
      setPeer(frame.from(), frame.number());
    } else if (peer == null || !peer.address().equals(frame.from())) {
      multiplexer.reject(
          frame, KintsugiException.conflict("The stream is already connected to another peer"));
      return;
    }
    lastReceivedNanos = System.nanoTime();
    switch (frame.kind()) {
      case ERROR, CANCEL -> fail(FailureBody.parse(frame.data().toString()), false);
      case PING -> {}
      default -> onFrame(frame);
    }
  }

  final void sendFrame(StreamFrame.Kind kind, long number) {
    sendFrame(kind, number, StreamFrame.NO_DATA);
  }

  /// Completes when the frame has left this endpoint's node or verticle.
  final Future<Void> sendFrame(StreamFrame.Kind kind, long number, Buffer data) {
    if (peer == null) {
      return Future.succeededFuture();
    }
    lastSentNanos = System.nanoTime();
    return peer.sender()
        .apply(new StreamFrame(kind, peer.address().streamId(), number, self, data))
        .onFailure(cause -> fail(unreachable().withCause(cause), false));
  }

  final void onNodeUnreachable(String node) {
    if (peer != null && peer.address().node().equals(node)) {
      context.dispatch(unreachable(), reason -> fail(reason, false));
    }
  }

  private static KintsugiException unreachable() {
    return KintsugiException.unavailable("The stream peer is unreachable");
  }

  final void finish() {
    ended = true;
    multiplexer.remove(this);
  }

  /// Fails the stream unless it has already ended.
  final void fail(KintsugiException reason, boolean notifyPeer) {
    if (ended) {
      return;
    }
    finish();
    failure = reason;
    // A sender's ERROR frame may wait behind its data, while the answer to a CREDIT overtakes it.
    if (peer == null || (notifyPeer && failureKind() == StreamFrame.Kind.ERROR)) {
      multiplexer.recordFailure(streamId, reason);
    }
    if (notifyPeer) {
      sendFrame(failureKind(), 0, StreamFrame.encodeFailure(reason));
    }
    onFailed(reason);
  }

  final void tick(long nowNanos) {
    context.dispatch(nowNanos, this::checkTimeouts);
  }

  private void checkTimeouts(long nowNanos) {
    var limits = multiplexer.timeouts();
    if (nowNanos - lastReceivedNanos > limits.peerTimeoutMillis() * NANOS_PER_MILLI) {
      fail(KintsugiException.unavailable("The stream peer is unresponsive"), true);
    } else if (nowNanos - lastProgressNanos > limits.stallMillis() * NANOS_PER_MILLI) {
      fail(
          KintsugiException.of(
              FailureCode.TIMEOUT, "The stream timed out without transferring data"),
          true);
    } else if (nowNanos - lastSentNanos > limits.pingMillis() * NANOS_PER_MILLI) {
      sendFrame(StreamFrame.Kind.PING, 0);
    }
  }
}
