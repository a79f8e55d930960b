package io.kintsugi.core.stream;

import static io.kintsugi.core.StreamTestVerticle.awaitFailure;
import static io.kintsugi.core.StreamTestVerticle.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.StreamCollector;
import io.kintsugi.core.StreamTestVerticle;
import io.kintsugi.core.diagnostics.TraceContext;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.eventbus.DeliveryOptions;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests that both ends fail when a peer stops, stalls or violates the protocol (F2).
class ByteStreamFailureTest {
  private static final int WINDOW = 1_000;
  private static final DeliveryOptions FRAME =
      new DeliveryOptions().setCodecName(StreamFrame.Codec.NAME);

  private final Vertx vertx = Vertx.vertx();

  @AfterEach
  void close() {
    awaitResult(vertx.close());
  }

  /// A stream endpoint that sends only the frames the test specifies.
  private final class ScriptedPeer {
    private final String address = "stream." + TraceContext.newId();
    private final ArrayDeque<StreamFrame> received = new ArrayDeque<>();
    private final List<Promise<StreamFrame>> waiting = new ArrayList<>();

    private ScriptedPeer() {
      vertx.eventBus().<StreamFrame>consumer(address, message -> onFrame(message.body()));
    }

    private synchronized void onFrame(StreamFrame frame) {
      if (frame.kind() == StreamFrame.Kind.PING) {
        return;
      }
      if (waiting.isEmpty()) {
        received.add(frame);
      } else {
        waiting.removeFirst().complete(frame);
      }
    }

    private synchronized Promise<StreamFrame> nextFramePromise() {
      Promise<StreamFrame> next = Promise.promise();
      if (received.isEmpty()) {
        waiting.add(next);
      } else {
        next.complete(received.remove());
      }
      return next;
    }

    private StreamFrame next() {
      return awaitResult(nextFramePromise().future());
    }

    private void send(StreamOffer to, StreamFrame.Kind kind, long number) {
      var from = new StreamFrame.Address(address, 1);
      var frame = new StreamFrame(kind, to.streamId(), number, from, Buffer.buffer("x"));
      vertx.eventBus().send(to.multiplexer(), frame, FRAME);
    }
  }

  @Test
  void undeployingReceiverFailsSender() {
    var left = StreamTestVerticle.deploy(vertx);
    var right = StreamTestVerticle.deploy(vertx);
    var sink = left.call(() -> left.multiplexer().offer());
    right.run(() -> right.multiplexer().accept(sink.offer(), WINDOW));
    var write = left.call(() -> sink.write(Buffer.buffer(new byte[10 * WINDOW])));
    awaitResult(write);
    var stuck = left.call(() -> sink.write(Buffer.buffer("x")));
    right.undeploy();
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(awaitFailure(stuck).code()).isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void cancelledStreamReleasesBuffersThatAreWaitingOrOnTheirWay() {
    var left = StreamTestVerticle.deploy(vertx);
    var source = left.call(() -> left.multiplexer().listen(WINDOW));
    var sink = left.call(() -> left.multiplexer().connect(source.ticket()));
    Promise<Void> released = Promise.promise();
    try (var lease = new BufferLease(released::complete)) {
      left.run(() -> sink.write(lease.share(ByteBuffer.allocate(1))));
      left.run(() -> {
        sink.write(lease.share(ByteBuffer.allocate(1)));
        source.cancel(KintsugiException.of(FailureCode.CANCELLED, "Not needed"));
      });
    }
    awaitResult(released.future());
  }

  @Test
  void undeployingSenderFailsBothEnds() {
    var left = StreamTestVerticle.deploy(vertx);
    var right = StreamTestVerticle.deploy(vertx);
    var sink = left.call(() -> left.multiplexer().offer());
    var collector =
        right.call(() -> StreamCollector.from(right.multiplexer().accept(sink.offer(), WINDOW)));
    awaitResult(left.call(() -> sink.write(Buffer.buffer("x"))));
    left.undeploy();
    assertThat(awaitFailure(collector.ended()).code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void connectingToMissingMultiplexerFailsImmediately() {
    var right = StreamTestVerticle.deploy(vertx);
    var collector =
        right.call(() ->
            StreamCollector.from(
                right.multiplexer().accept(new StreamOffer("stream.gone", 1), WINDOW)));
    assertThat(awaitFailure(collector.ended()).code()).isEqualTo(FailureCode.UNAVAILABLE);
    var sink =
        right.call(() -> right.multiplexer().connect(new StreamTicket("stream.gone", 1, WINDOW)));
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(right.call(() -> right.multiplexer().openStreamCount())).isZero();
  }

  @Test
  void unresponsivePeerTimesOut() {
    var left = StreamTestVerticle.deploy(vertx, StreamTestVerticle.SHORT_TIMEOUTS);
    var peer = new ScriptedPeer();
    var sink = left.call(() -> left.multiplexer().offer());
    peer.send(sink.offer(), StreamFrame.Kind.ACCEPT, WINDOW);
    assertThat(awaitFailure(sink.done()).text()).contains("unresponsive");
    assertThat(peer.next().kind()).isEqualTo(StreamFrame.Kind.ERROR);
  }

  @Test
  void pingsKeepIdleStreamAlive() {
    var left = StreamTestVerticle.deploy(vertx, StreamTestVerticle.SHORT_TIMEOUTS);
    var right = StreamTestVerticle.deploy(vertx, StreamTestVerticle.SHORT_TIMEOUTS);
    var sink = left.call(() -> left.multiplexer().offer());
    right.run(() -> right.multiplexer().accept(sink.offer(), WINDOW).pause());
    var elapsed = Promise.<Void>promise();
    vertx.setTimer(
        2 * StreamTestVerticle.SHORT_TIMEOUTS.peerTimeoutMillis(), _ -> elapsed.complete());
    awaitResult(elapsed.future());
    assertThat(sink.done().isComplete()).isFalse();
  }

  @Test
  void stalledStreamTimesOutOnBothEnds() {
    var timeouts = new StreamMultiplexer.Timeouts(20, 50, 5_000, 300);
    var left = StreamTestVerticle.deploy(vertx, timeouts);
    var right = StreamTestVerticle.deploy(vertx);
    var sink = left.call(() -> left.multiplexer().offer());
    var collector =
        right.call(() -> {
          var source = right.multiplexer().accept(sink.offer(), WINDOW);
          source.pause();
          return StreamCollector.from(source);
        });
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.TIMEOUT);
    assertThat(awaitFailure(collector.ended()).code()).isEqualTo(FailureCode.TIMEOUT);
  }

  @Test
  void lostFrameFailsBothEnds() {
    var right = StreamTestVerticle.deploy(vertx);
    var peer = new ScriptedPeer();
    var source = right.call(() -> right.multiplexer().listen(WINDOW));
    var to = new StreamOffer(source.ticket().multiplexer(), source.ticket().streamId());
    var collector = right.call(() -> StreamCollector.from(source));
    peer.send(to, StreamFrame.Kind.OPEN, 0);
    peer.send(to, StreamFrame.Kind.DATA, 0);
    peer.send(to, StreamFrame.Kind.DATA, 2);
    assertThat(awaitFailure(collector.ended()).text()).contains("lost");
    assertThat(right.call(() -> collector.buffers.size())).isEqualTo(1);
    assertThat(peer.next().kind()).isEqualTo(StreamFrame.Kind.CANCEL);
  }

  @Test
  void dataAfterEndFailsBothEnds() {
    var right = StreamTestVerticle.deploy(vertx);
    var peer = new ScriptedPeer();
    var source = right.call(() -> right.multiplexer().listen(WINDOW));
    var to = new StreamOffer(source.ticket().multiplexer(), source.ticket().streamId());
    peer.send(to, StreamFrame.Kind.OPEN, 0);
    peer.send(to, StreamFrame.Kind.END, 0);
    peer.send(to, StreamFrame.Kind.DATA, 1);
    assertThat(peer.next().kind()).isEqualTo(StreamFrame.Kind.CANCEL);
    var collector = right.call(() -> StreamCollector.from(source));
    assertThat(awaitFailure(collector.ended()).code()).isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void unexpectedFrameFailsBothEnds() {
    var left = StreamTestVerticle.deploy(vertx);
    var peer = new ScriptedPeer();
    var sink = left.call(() -> left.multiplexer().offer());
    peer.send(sink.offer(), StreamFrame.Kind.ACCEPT, WINDOW);
    peer.send(sink.offer(), StreamFrame.Kind.CLOSED, 0);
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.INTERNAL_ERROR);
    assertThat(peer.next().kind()).isEqualTo(StreamFrame.Kind.ERROR);
  }

  @Test
  void rejectsOnlyNonTerminalFramesForUnknownStream() {
    var right = StreamTestVerticle.deploy(vertx);
    var peer = new ScriptedPeer();
    var unknownStream = new StreamOffer(right.multiplexer().address(), 99);
    peer.send(unknownStream, StreamFrame.Kind.ERROR, 0);
    peer.send(unknownStream, StreamFrame.Kind.CANCEL, 0);
    peer.send(unknownStream, StreamFrame.Kind.CLOSED, 0);
    peer.send(unknownStream, StreamFrame.Kind.DATA, 0);
    peer.send(unknownStream, StreamFrame.Kind.CREDIT, 0);
    assertThat(peer.next().kind()).isEqualTo(StreamFrame.Kind.CANCEL);
    assertThat(peer.next().kind()).isEqualTo(StreamFrame.Kind.ERROR);
  }

  @Test
  void streamOfStoppedVerticleFailsImmediately() {
    var left = StreamTestVerticle.deploy(vertx);
    var right = StreamTestVerticle.deploy(vertx);
    left.undeploy();
    var sink = left.call(() -> left.multiplexer().offer());
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(right.multiplexer().openStreamCount()).isZero();
  }
}
