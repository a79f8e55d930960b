package io.kintsugi.bench;

import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.WebSocketClient;
import io.vertx.core.http.WebSocketClientOptions;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.regex.Pattern;

/// Measures the time from the request that creates an alert until each client has its event, which
/// includes the database commit. Half of the clients use the SockJS bridge, half the WebSocket.
public final class EventLatencyBenchmark {
  private static final Pattern TITLE = Pattern.compile("benchmark-(\\d+)");
  private static final Duration INTERVAL = Duration.ofMillis(200);
  private static final Duration PING_INTERVAL = Duration.ofSeconds(20);
  private static final int ROUNDS = 4;

  private final int clients;
  private final int eventsPerRound;
  private final AtomicLongArray sentNanos;
  private final AtomicLongArray latencyNanos;
  private final AtomicInteger received = new AtomicInteger();

  private EventLatencyBenchmark(int clients, int eventsPerRound) {
    this.clients = clients;
    this.eventsPerRound = eventsPerRound;
    sentNanos = new AtomicLongArray(ROUNDS * eventsPerRound);
    latencyNanos = new AtomicLongArray(sentNanos.length() * clients);
  }

  public static void main(String[] arguments) throws Exception {
    int clients = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 1_000;
    int events = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 100;
    var data = Files.createTempDirectory("kintsugi-events");
    var vertx = Vertx.vertx();
    try (var node = BenchNode.start(data)) {
      new EventLatencyBenchmark(clients, events).run(vertx, node);
    } finally {
      vertx.close().await();
      BenchNode.remove(data);
    }
  }

  private void run(Vertx vertx, BenchNode node) throws Exception {
    var webSockets =
        vertx.createWebSocketClient(new WebSocketClientOptions().setMaxConnections(clients));
    for (int i = 0; i < clients; i++) {
      connect(vertx, webSockets, URI.create(node.httpUrl()), i).await();
    }
    Thread.sleep(INTERVAL.multipliedBy(5));
    System.out.printf(
        "%d clients, %d events a round; round 0 is the warm-up%n", clients, eventsPerRound);
    for (int round = 0; round < ROUNDS; round++) {
      for (int i = round * eventsPerRound; i < (round + 1) * eventsPerRound; i++) {
        var alert =
            JsonObject.of("severity", "info", "source", "system", "title", "benchmark-" + i);
        sentNanos.set(i, System.nanoTime());
        node.request("POST", "/api/v1/monitoring/alerts", alert.encode());
        Thread.sleep(INTERVAL);
      }
      report(round, node);
    }
  }

  private Future<?> connect(Vertx vertx, WebSocketClient webSockets, URI node, int number) {
    boolean bridge = number % 2 == 0;
    var path = bridge ? "/eventbus/000/" + number + "/websocket" : "/api/v1/monitoring/events";
    return webSockets
        .connect(node.getPort(), node.getHost(), path)
        .onSuccess(socket -> {
          socket.textMessageHandler(this::onMessage);
          if (bridge) {
            socket.writeTextMessage(
                frame(JsonObject.of("type", "register", "address", "ui.event.alert")));
            vertx.setPeriodic(
                PING_INTERVAL.toMillis(),
                _ -> socket.writeTextMessage(frame(JsonObject.of("type", "ping"))));
          }
        });
  }

  private static String frame(JsonObject message) {
    return JsonArray.of(message.encode()).encode();
  }

  private void onMessage(String text) {
    var title = TITLE.matcher(text);
    if (title.find()) {
      long nanos = System.nanoTime() - sentNanos.get(Integer.parseInt(title.group(1)));
      latencyNanos.set(received.getAndIncrement(), nanos);
    }
  }

  private void report(int round, BenchNode node) throws Exception {
    int perRound = clients * eventsPerRound;
    int expected = (round + 1) * perRound;
    for (int i = 0; i < 50 && received.get() < expected; i++) {
      Thread.sleep(INTERVAL);
    }
    long heapBytes = node.liveHeapBytes();
    if (received.get() != expected) {
      throw new IllegalStateException("Expected " + expected + " events, received " + received);
    }
    var millis = new double[perRound];
    Arrays.setAll(millis, i -> latencyNanos.get(round * perRound + i) / 1e6);
    Arrays.sort(millis);
    System.out.printf(
        "round %d  p50 %.0f ms  p99 %.0f ms  max %.0f ms  live heap %d MB%n",
        round,
        millis[perRound / 2],
        millis[(int) (perRound * 0.99)],
        millis[perRound - 1],
        heapBytes / 1_000_000);
  }
}
