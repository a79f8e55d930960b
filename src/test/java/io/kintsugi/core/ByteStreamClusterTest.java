package io.kintsugi.core;

import static io.kintsugi.core.StreamTestVerticle.awaitFailure;
import static io.kintsugi.core.StreamTestVerticle.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.core.stream.BusStreamSource;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.eventbus.EventBusOptions;
import io.vertx.test.fakecluster.FakeClusterManager;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests streams and requests between two nodes over real sockets (F1, F2).
class ByteStreamClusterTest {
  record EchoRequest(String text) {}

  record EchoResponse(String text) {}

  private static final RpcMethod<EchoRequest, EchoResponse> ECHO =
      new RpcMethod<>("test.call.echo.v1", EchoRequest.class, EchoResponse.class);
  private static final int WINDOW = 64 * 1024;

  private final FakeClusterManager rightCluster = new FakeClusterManager();
  private final Vertx leftNode = node(new FakeClusterManager());
  private final Vertx rightNode = node(rightCluster);

  private static Vertx node(FakeClusterManager cluster) {
    return awaitResult(
        Vertx.builder()
            .with(
                new VertxOptions()
                    .setEventBusOptions(new EventBusOptions().setHost("127.0.0.1").setPort(0)))
            .withClusterManager(cluster)
            .buildClustered());
  }

  @AfterEach
  void close() {
    awaitResult(leftNode.close().transform(_ -> rightNode.close()));
    FakeClusterManager.reset();
  }

  @Test
  void streamsDataBetweenNodes() {
    var left = StreamTestVerticle.deploy(leftNode);
    var right = StreamTestVerticle.deploy(rightNode);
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
  void sendsResponsesAndFailuresBetweenNodes() {
    var caller = new VertxMessageBus(leftNode);
    var handler = new VertxMessageBus(rightNode);
    handler.handle(
        ECHO,
        request ->
            request.text().equals("fail")
                ? Future.failedFuture(
                    KintsugiException.of(FailureCode.CORRUPT, "bad", "what", "shard"))
                : Future.succeededFuture(new EchoResponse(request.text() + "!")));
    awaitResult(handler.registered());
    assertThat(awaitResult(caller.request(ECHO, new EchoRequest("ä"))).text()).isEqualTo("ä!");
    var failure = awaitFailure(caller.request(ECHO, new EchoRequest("fail")));
    assertThat(failure.code()).isEqualTo(FailureCode.CORRUPT);
    assertThat(failure.detail("what")).isEqualTo("shard");
  }

  @Test
  void stoppingNodeFailsPeerStreams() {
    var left = StreamTestVerticle.deploy(leftNode);
    var right = StreamTestVerticle.deploy(rightNode);
    var sink = left.call(() -> left.multiplexer().offer());
    right.run(() -> right.multiplexer().accept(sink.offer(), WINDOW));
    awaitResult(left.call(() -> sink.write(Buffer.buffer("x"))));
    awaitResult(rightNode.close());
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void nodeLossFailsBothEnds() {
    var left = StreamTestVerticle.deploy(leftNode, StreamTestVerticle.SHORT_TIMEOUTS);
    var right = StreamTestVerticle.deploy(rightNode, StreamTestVerticle.SHORT_TIMEOUTS);
    var sink = left.call(() -> left.multiplexer().offer());
    var collector =
        right.call(() -> StreamCollector.from(right.multiplexer().accept(sink.offer(), WINDOW)));
    awaitResult(left.call(() -> sink.write(Buffer.buffer("x"))));
    Promise<Void> gone = Promise.promise();
    rightCluster.leave(gone);
    awaitResult(gone.future());
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(awaitFailure(collector.ended()).code()).isEqualTo(FailureCode.UNAVAILABLE);
  }
}
