package io.kintsugi.core.bus;

import static io.kintsugi.core.StreamTestVerticle.awaitFailure;
import static io.kintsugi.core.StreamTestVerticle.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.testing.InProcessCluster;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests the scopes of calls and topics between two nodes (F1, F3).
class ClusterRouterTest {
  record Text(String value) {}

  record Blob(List<InlineBytes> parts) {}

  private static final RpcMethod<Text, Text> NAME =
      new RpcMethod<>("test.call.name.v1", Text.class, Text.class);
  private static final RpcMethod<Blob, Blob> ECHO =
      new RpcMethod<>("test.call.echo.v1", Blob.class, Blob.class);
  private static final Topic<Text> NOTED = new Topic<>("test.event.noted.v1", Text.class);
  private static final Text EMPTY = new Text("");

  private final InProcessCluster cluster = new InProcessCluster();
  private final MessageBus left = new VertxMessageBus(cluster.addNode("left"));
  private final Vertx rightNode = cluster.addNode("right");
  private final MessageBus right = new VertxMessageBus(rightNode);

  @AfterEach
  void close() {
    cluster.close();
  }

  private static MessageBus.Registration answer(
      MessageBus bus, RpcMethod<Text, Text> method, String text) {
    return bus.handle(method, _ -> Future.succeededFuture(new Text(text)));
  }

  private void announceRight() {
    awaitResult(ClusterRouter.of(rightNode).markReady());
  }

  private String call(RpcMethod<Text, Text> method) {
    return awaitResult(left.request(method, EMPTY)).value();
  }

  @Test
  void callPrefersLocalHandlerAndFallsBackToPeer() {
    var local = answer(left, NAME, "left");
    answer(right, NAME, "right");
    announceRight();
    assertThat(List.of(call(NAME), call(NAME), call(NAME))).containsOnly("left");
    assertThat(call(NAME.onNode("right"))).isEqualTo("right");
    local.cancel();
    await().ignoreExceptions().until(() -> call(NAME).equals("right"));
    assertThat(awaitFailure(left.request(NAME.local(), EMPTY)).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  void singletonCallWaitsForItsHandler() {
    var response = left.request(NAME.singleton(), EMPTY);
    assertThat(awaitFailure(left.request(NAME.onNode("right"), EMPTY)).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
    answer(right, NAME.singleton(), "right");
    assertThat(awaitResult(response).value()).isEqualTo("right");
  }

  @Test
  void failureKeepsItsCodeAndDetails() {
    right.handle(
        NAME, _ -> Future.failedFuture(KintsugiException.of(FailureCode.CORRUPT, "ä", "a", "b")));
    var failure = awaitFailure(left.request(NAME.onNode("right"), EMPTY));
    assertThat(failure.code()).isEqualTo(FailureCode.CORRUPT);
    assertThat(failure.text()).isEqualTo("ä");
    assertThat(failure.detail("a")).isEqualTo("b");
  }

  @Test
  void inlineBytesTravelWithoutBase64() {
    var bytes = new byte[100_000];
    new Random(1).nextBytes(bytes);
    var blob = new Blob(List.of(InlineBytes.of(bytes), InlineBytes.of(new byte[0])));
    right.handle(ECHO, Future::succeededFuture);
    assertThat(awaitResult(left.request(ECHO.onNode("right"), blob))).isEqualTo(blob);
    assertThat(MessageEnvelope.of(blob).serialized().sizeBytes()).isLessThan(bytes.length + 100);
  }

  @Test
  void localTopicsAndSubscribersStayOnTheirNode() {
    var all = new CopyOnWriteArrayList<String>();
    var own = new CopyOnWriteArrayList<String>();
    right.subscribe(NOTED, text -> all.add(text.value()));
    right.subscribe(NOTED.local(), text -> own.add(text.value()));
    left.publish(NOTED.local(), new Text("private"));
    left.publish(NOTED, new Text("broadcast"));
    await().until(() -> !all.isEmpty());
    right.publish(NOTED, new Text("own"));
    await().until(() -> all.contains("own") && own.contains("own"));
    assertThat(all).containsExactly("broadcast", "own");
    assertThat(own).containsExactly("own");
  }

  @Test
  void departureFailsRequestsInFlightAndLaterOnes() {
    var events = new CopyOnWriteArrayList<PeerEvent>();
    left.subscribe(PeerEvent.PEER_CHANGED, events::add);
    var arrived = Promise.<Void>promise();
    right.handle(
        NAME,
        _ -> {
          arrived.complete();
          return Promise.<Text>promise().future();
        });
    var response = left.request(NAME.onNode("right"), EMPTY, 600_000);
    awaitResult(arrived.future());
    awaitResult(rightNode.close());
    assertThat(awaitFailure(response).code()).isEqualTo(FailureCode.TIMEOUT);
    assertThat(awaitFailure(left.request(NAME.onNode("right"), EMPTY)).text())
        .isEqualTo("Node right is unreachable");
    await().until(() -> events.contains(new PeerEvent("right", false)));
  }

  @Test
  void requestsToSlowPeerAreLimited() {
    right.handle(ECHO, _ -> Promise.<Blob>promise().future());
    var blob = new Blob(List.of(InlineBytes.of(new byte[22 << 20])));
    for (int i = 0; i < 3; i++) {
      assertThat(left.request(ECHO.onNode("right"), blob).failed()).isFalse();
    }
    assertThat(awaitFailure(left.request(ECHO.onNode("right"), blob)).text())
        .startsWith("Too many requests");
  }

  @Test
  void nodeWithAnotherDatabaseIsNotUsed() {
    var foreign = new VertxMessageBus(cluster.addNode("foreign", "another database"));
    assertThat(left.reachablePeers()).containsExactly("right");
    assertThat(foreign.reachablePeers()).isEmpty();
  }
}
