package io.kintsugi.gateway.rest.events;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.SafeModeState;
import io.kintsugi.contract.node.RequestTraceContract;
import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.gateway.requests.RequestFeed;
import io.kintsugi.gateway.requests.RequestHistory;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.testing.InProcessCluster;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.WebSocketClient;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(90)
class ClusterEventsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @Test
  @DisplayName("D4: a client on any node receives the events of all nodes exactly once")
  void clientOnAnyNodeReceivesEventsOfAllNodesOnce() {
    try (var cluster = new InProcessCluster()) {
      var nodes = List.of(cluster.addNode("n1"), cluster.addNode("n2"));
      var webSockets = nodes.getFirst().createWebSocketClient();
      var inboxes = new ArrayList<List<String>>();
      for (var node : nodes) {
        int port = deploy(node);
        inboxes.add(connect(webSockets, port, "/api/v1/monitoring/events"));
        inboxes.add(connect(webSockets, port, "/eventbus/websocket"));
      }

      // A duplicate of a first event would arrive before the last ones.
      var expected = new ArrayList<String>();
      for (var round : List.of("first", "last")) {
        for (int i = 0; i < nodes.size(); i++) {
          expected.add(round + i);
          VertxEnvironment.of(nodes.get(i), TestVerticles.PROCESS)
              .bus()
              .publish(GcContract.SAFE_MODE_CHANGED, new SafeModeState("disk", round + i));
        }
        await()
            .atMost(TIMEOUT)
            .until(() -> inboxes.stream().allMatch(inbox -> inbox.containsAll(expected)));
      }
      assertThat(inboxes)
          .allSatisfy(inbox -> assertThat(inbox).containsExactlyInAnyOrderElementsOf(expected));
      webSockets.close().await();
    }
  }

  @Test
  void viewerGetsTheRequestsOfOtherNodesAndIsWarnedOfSilentOnes() {
    try (var cluster = new InProcessCluster()) {
      var viewer = VertxEnvironment.of(cluster.addNode("n1"), new ProcessIdentity("n1", null));
      var other = cluster.addNode("n2");
      var env = VertxEnvironment.of(other, new ProcessIdentity("n2", null));
      var history = new RequestHistory(env);
      env.bus().subscribe(RequestTraceContract.REQUEST_ENDED, history::add);
      env.bus()
          .handle(
              RequestTraceContract.READ_REQUESTS,
              query -> Future.succeededFuture(history.read(query)));
      try (var client = new RestTestClient(deploy(other))) {
        client.get("/absent");
      }
      var gone =
          new CatalogNodeContract.NodeRow(
              "n3", "host", "", Instant.EPOCH, Instant.EPOCH, false, List.of(), 1, null);
      viewer
          .bus()
          .handle(
              CatalogNodeContract.LIST_NODE_ROWS,
              _ -> Future.succeededFuture(new CatalogNodeContract.NodeRows(List.of(gone))));
      var feed = new RequestFeed(viewer, Map.of("status", "404"));
      var batch =
          await()
              .atMost(TIMEOUT)
              .until(() -> feed.read(null).await(), read -> !read.requests().isEmpty());
      assertThat(batch.requests().getFirst().path()).isEqualTo("/absent");
      assertThat(batch.warnings())
          .hasSize(2)
          .contains("Requests of n3 are missing: unreachable")
          .anyMatch(each -> each.startsWith("Requests of n1"));
    }
  }

  private static int deploy(Vertx node) {
    node.deployVerticle(TestVerticles.rest(new JsonObject())).await();
    return requireNonNull(HttpServerRegistry.of(node).ports().get("rest"));
  }

  /// Returns the list that collects the `reason` of each event.
  private static List<String> connect(WebSocketClient webSockets, int port, String path) {
    var inbox = new CopyOnWriteArrayList<String>();
    var socket = webSockets.connect(port, "127.0.0.1", path).await();
    socket.handler(frame -> {
      var message = frame.toJsonObject();
      if (message.getString("type").equals("err")) {
        inbox.add("refused");
      } else {
        inbox.add(message.getJsonObject("body", message).getJsonObject("data").getString("reason"));
      }
    });
    if (path.startsWith("/eventbus")) {
      // The refusal of the second address shows that the first has been registered.
      for (var address : List.of("ui.event.storage", "none")) {
        socket.writeTextMessage(JsonObject.of("type", "register", "address", address).encode());
      }
      await().atMost(TIMEOUT).until(() -> inbox.remove("refused"));
    }
    return inbox;
  }
}
