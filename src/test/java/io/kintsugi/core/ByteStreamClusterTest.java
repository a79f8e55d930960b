package io.kintsugi.core;

import static io.kintsugi.core.StreamTestVerticle.awaitFailure;
import static io.kintsugi.core.StreamTestVerticle.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.BusStreamSource;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.StreamMultiplexer.Timeouts;
import io.kintsugi.testing.InProcessCluster;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.VertxInternal;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests streams between two nodes over real sockets (F1, F2).
class ByteStreamClusterTest {

  private static final int WINDOW = 64 * 1024;

  private final InProcessCluster cluster = new InProcessCluster();
  private final Vertx rightNode = cluster.addNode("right.example");
  private final StreamTestVerticle left =
      StreamTestVerticle.deploy(cluster.addNode("left"), "left", Timeouts.DEFAULT);
  private final StreamTestVerticle right =
      StreamTestVerticle.deploy(rightNode, "right.example", Timeouts.DEFAULT);

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void streamsDataBetweenNodes() {

    var content = new byte[1_000_000];
    new Random(1).nextBytes(content);
    var sink = left.call(() -> left.multiplexer().offer());
    var source = right.call(() -> right.multiplexer().accept(sink.offer(), WINDOW));
    var collector = right.call(() -> StreamCollector.from(source));
    left.run(() -> {
      for (int at = 0; at < content.length; at += 10_000) {
        sink.write(Buffer.buffer(content).slice(at, at + 10_000));
      }
      sink.end();
    });
    awaitResult(sink.done());
    assertThat(collector.bytes.getBytes()).isEqualTo(content);
    assertThat(((BusStreamSource) source).peakBufferedBytes()).isLessThan(WINDOW + 10_000);
  }

  @Test
  void interleavedStreamsOfAnyFrameSizeArriveWhole() {
    var random = new Random(2);
    var sent = new ArrayList<Buffer>();
    var collectors = new ArrayList<StreamCollector>();
    var sinks = new ArrayList<ByteStreamSink>();
    for (int window : new int[] {WINDOW, 32 * WINDOW, 64 * WINDOW}) {
      var sink = left.call(() -> left.multiplexer().offer());
      sinks.add(sink);
      sent.add(Buffer.buffer());
      collectors.add(
          right.call(() -> StreamCollector.from(right.multiplexer().accept(sink.offer(), window))));
    }
    left.run(() -> {
      for (int frame = 0; frame < 200; frame++) {
        var bytes = new byte[1 + random.nextInt(1 << random.nextInt(21))];
        random.nextBytes(bytes);
        int stream = random.nextInt(sinks.size());
        sent.get(stream).appendBytes(bytes);
        sinks.get(stream).write(Buffer.buffer(bytes));
      }
      sinks.forEach(ByteStreamSink::end);
    });
    for (int stream = 0; stream < sinks.size(); stream++) {
      awaitResult(sinks.get(stream).done());
      assertThat(collectors.get(stream).bytes.getBytes()).isEqualTo(sent.get(stream).getBytes());
    }
  }

  @Test
  void senderHoldsLittleForTheConnectionHoweverWideTheWindow() {
    var sink = left.call(() -> left.multiplexer().offer());
    right.run(() -> StreamCollector.from(right.multiplexer().accept(sink.offer(), 1 << 30)));
    awaitResult(left.call(() -> sink.write(Buffer.buffer("x"))));
    // Blocks the receiver's sockets, as a slow link would.
    var resume = new CompletableFuture<Void>();
    ((VertxInternal) rightNode).nettyEventLoopGroup().forEach(loop -> loop.execute(resume::join));
    int blocks =
        left.call(() -> {
          int count = 0;
          for (; !sink.writeQueueFull() && count < 1_000; count++) {
            sink.write(Buffer.buffer(new byte[256 * 1024]));
          }
          return count;
        });
    resume.complete(null);
    // The kernel's buffers take a few.
    assertThat(blocks).isLessThan(100);
    awaitResult(left.call(sink::end));
  }

  @Test
  void stoppingNodeFailsPeerStreams() {

    var sink = left.call(() -> left.multiplexer().offer());
    right.run(() -> right.multiplexer().accept(sink.offer(), WINDOW));
    awaitResult(left.call(() -> sink.write(Buffer.buffer("x"))));
    awaitResult(rightNode.close());
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void sentBufferReturnsToItsPool() {
    var sink = left.call(() -> left.multiplexer().offer());
    var collector =
        right.call(() -> StreamCollector.from(right.multiplexer().accept(sink.offer(), WINDOW)));
    var released = Promise.<Void>promise();
    left.run(() -> {
      try (var lease = new BufferLease(released::complete)) {
        sink.end(lease.share(ByteBuffer.wrap(new byte[] {7})));
      }
    });
    awaitResult(released.future());
    awaitResult(sink.done());
    assertThat(collector.bytes.getBytes()).containsExactly(7);
  }
}
