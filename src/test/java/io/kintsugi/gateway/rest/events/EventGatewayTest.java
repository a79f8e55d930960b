package io.kintsugi.gateway.rest.events;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.SafeModeState;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.HealEnded;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.NodeSnapshot;
import io.kintsugi.contract.metrics.NodeSnapshot.GroupState;
import io.kintsugi.contract.metrics.NodeSnapshot.MetricGroup;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.UpgradeRejectedException;
import io.vertx.core.http.WebSocket;
import io.vertx.core.http.WebSocketClient;
import io.vertx.core.http.WebSocketClientOptions;
import io.vertx.core.http.WebSocketConnectOptions;
import io.vertx.core.http.WebSocketFrame;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the WebSocket and the bridge of a REST verticle with two instances (D4).
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(90)
class EventGatewayTest {
  private static final String WEBSOCKET = "/api/v1/monitoring/events";
  private static final String BRIDGE = "/eventbus/websocket";
  private static final String SOCKJS = "/eventbus/000/session/websocket";
  private static final String STORAGE = "ui.event.storage";
  private static final String TOKEN = "reader";

  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
  private final WebSocketClient webSockets =
      vertx.createWebSocketClient(
          new WebSocketClientOptions().setMaxMessageSize(1 << 20).setMaxConnections(200));
  private final Map<String, Principal> tokens = new ConcurrentHashMap<>();
  private final List<Client> clients = new ArrayList<>();
  private int port;

  @BeforeAll
  void deploy() {
    bus.handle(
        AccessContract.COUNT_TOKEN_REQUEST, _ -> Future.succeededFuture(new EmptyResponse()));
    bus.handle(
        AccessContract.FIND_TOKEN,
        request -> {
          var principal = tokens.get(request.sha256());
          return principal == null
              ? Future.failedFuture(KintsugiException.of(FailureCode.AUTH_ERROR, "Unknown token"))
              : Future.succeededFuture(principal);
        });
    addToken(TOKEN, Permission.MONITORING_READ);
    addToken("collector", Permission.METRICS_WRITE);
    port = deploy(new JsonObject(), 2);
  }

  private int deploy(JsonObject events, int instances) {
    var config = JsonObject.of("trustsLoopback", false, "events", events);
    vertx
        .deployVerticle(
            () -> TestVerticles.rest(config), new DeploymentOptions().setInstances(instances))
        .await();
    return requireNonNull(HttpServerRegistry.of(vertx).ports().get("rest"));
  }

  private void addToken(String token, Permission permission) {
    tokens.put(
        Digests.sha256Hex(token), new Principal("ada", token, List.of(permission), Map.of(), null));
  }

  @AfterEach
  void disconnect() {
    clients.forEach(client -> client.socket.close());
    clients.clear();
  }

  @AfterAll
  void close() {
    vertx.close().await();
  }

  /// A WebSocket client that hides the SockJS framing and the bridge's envelope.
  private static final class Client {
    private final WebSocket socket;
    private final String path;
    private final BlockingQueue<JsonObject> messages = new LinkedBlockingQueue<>();

    Client(WebSocket socket, String path) {
      this.socket = socket;
      this.path = path;
      socket.textMessageHandler(this::onText).binaryMessageHandler(data -> onText(data.toString()));
    }

    private void onText(String text) {
      if (!path.equals(SOCKJS)) {
        messages.add(new JsonObject(text));
      } else if (text.startsWith("a")) {
        new JsonArray(text.substring(1))
            .forEach(item -> messages.add(new JsonObject((String) item)));
      }
    }

    void send(String type, String address) {
      var text = JsonObject.of("type", type, "address", address, "body", "x").encode();
      socket.writeTextMessage(path.equals(SOCKJS) ? JsonArray.of(text).encode() : text);
    }

    /// Registers, and waits for an error reply that shows that the bridge has processed this.
    Client subscribe() throws InterruptedException {
      if (!path.equals(WEBSOCKET)) {
        send("register", STORAGE);
        send("register", "none");
        assertThat(next().getString("type")).isEqualTo("err");
      }
      return this;
    }

    JsonObject next() throws InterruptedException {
      return requireNonNull(messages.poll(30, TimeUnit.SECONDS), "no message");
    }

    JsonObject nextEvent() throws InterruptedException {
      var message = next();
      return path.equals(WEBSOCKET) ? message : message.getJsonObject("body");
    }

    void awaitClose() {
      await().atMost(30, TimeUnit.SECONDS).until(socket::isClosed);
    }
  }

  private WebSocketConnectOptions options(String path, String token) {
    return new WebSocketConnectOptions()
        .setHost("127.0.0.1")
        .setPort(port)
        .setURI(path)
        .addHeader("Authorization", "Bearer " + token);
  }

  private Client connect(WebSocketConnectOptions options) {
    var client =
        webSockets.connect(options).map(socket -> new Client(socket, options.getURI())).await();
    clients.add(client);
    return client;
  }

  private void assertRefused(WebSocketConnectOptions options, int status) {
    assertThatThrownBy(() -> connect(options))
        .isInstanceOfSatisfying(
            UpgradeRejectedException.class, e -> assertThat(e.getStatus()).isEqualTo(status));
  }

  private void publish(String reason) {
    bus.publish(GcContract.SAFE_MODE_CHANGED, new SafeModeState("disk-1", reason));
  }

  @ParameterizedTest
  @ValueSource(strings = {WEBSOCKET, BRIDGE, SOCKJS})
  void everyClientReceivesEachEventOnce(String path) throws Exception {
    for (int i = 0; i < 4; i++) {
      connect(options(path, TOKEN)).subscribe();
    }
    publish("first");
    publish("second");
    for (var client : clients) {
      var first = client.nextEvent();
      assertThat(first.fieldNames()).containsExactly("id", "type", "timestamp", "data");
      assertThat(first.getString("type")).isEqualTo("storage");
      assertThat(first.getJsonObject("data"))
          .isEqualTo(
              JsonObject.of("event", "safe_mode_changed", "origin", "disk-1", "reason", "first"));
      assertThat(client.nextEvent().getJsonObject("data").getString("reason")).isEqualTo("second");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {WEBSOCKET, BRIDGE, SOCKJS})
  void refusesMissingPermissionTokenInUrlAndOtherOrigins(String path) {
    assertRefused(options(path, "unknown"), 401);
    assertRefused(options(path, "collector"), 403);
    var inUrl = options(path + "?access_token=" + TOKEN, "");
    inUrl.removeHeader("Authorization");
    assertRefused(inUrl, 401);
    assertRefused(options(path, TOKEN).addHeader("Origin", "http://evil.example"), 403);
    assertRefused(options(path, TOKEN).addHeader("Origin", "http://127.0.0.1:1"), 403);
  }

  @Test
  void revocationClosesConnections() throws Exception {
    addToken("temporary", Permission.MONITORING_READ);
    for (var path : List.of(WEBSOCKET, BRIDGE, SOCKJS)) {
      connect(options(path, "temporary")).subscribe();
    }
    tokens.remove(Digests.sha256Hex("temporary"));
    clients.forEach(Client::awaitClose);
    assertThat(clients.getFirst().socket.closeStatusCode()).isEqualTo((short) 1008);
  }

  @Test
  void onlyAdministratorsWatchRequests() throws Exception {
    var reader = connect(options(BRIDGE, TOKEN));
    reader.send("register", "ui.requests");
    assertThat(reader.nextEvent().getString("error")).contains("permission admin");

    addToken("watcher", Permission.ADMIN);
    var watcher = connect(options(BRIDGE, "watcher"));
    watcher.send("register", "ui.requests");
    assertThat(watcher.nextEvent().getJsonArray("warnings").encode()).contains("are missing");
    addToken("watcher", Permission.MONITORING_READ);
    await().until(() -> watcher.messages.toString().contains("permission admin"));
  }

  @Test
  @DisplayName("D4: no internal address can be read or written through the bridge")
  void bridgeIsOutboundOnlyAndLimitedToUiAddresses() throws Exception {
    var internal = GcContract.SAFE_MODE_CHANGED.address();
    var targets =
        List.of(internal, AccessContract.LIST_USERS.address(), "ui.event.", "ui.event.*", "*");
    var written = new CopyOnWriteArrayList<String>();
    vertx
        .eventBus()
        .addOutboundInterceptor(delivery -> {
          if ("x".equals(delivery.body())) {
            written.add(delivery.message().address());
          }
          delivery.next();
        });
    var client = connect(options(SOCKJS, TOKEN)).subscribe();
    for (var address : targets) {
      for (var type : List.of("register", "send", "publish")) {
        client.send(type, address);
        assertThat(client.next().getString("type")).as("%s %s", type, address).isEqualTo("err");
      }
    }
    for (var type : List.of("send", "publish")) {
      client.send(type, STORAGE);
      assertThat(client.next().getString("type")).isEqualTo("err");
    }
    publish("first");
    publish("second");
    assertThat(List.of(client.next(), client.next()))
        .allSatisfy(message -> {
          assertThat(message.fieldNames()).containsExactly("type", "address", "body");
          assertThat(message.getString("address")).isEqualTo(STORAGE);
        });
    assertThat(written).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {WEBSOCKET, BRIDGE, SOCKJS})
  void oversizedFrameOrMessageClosesConnection(String path) throws Exception {
    var text = "x".repeat(EventGateway.MAX_MESSAGE_BYTES + 1);
    connect(options(path, TOKEN)).subscribe().socket.writeFinalTextFrame(text);
    var fragmented = connect(options(path, TOKEN)).subscribe().socket;
    fragmented.writeFrame(WebSocketFrame.textFrame(text.substring(2), false));
    fragmented.writeFrame(WebSocketFrame.continuationFrame(Buffer.buffer("xx"), true));
    clients.forEach(Client::awaitClose);
  }

  @ParameterizedTest
  @ValueSource(strings = {WEBSOCKET, SOCKJS})
  @Tag("slow")
  void slowClientIsDroppedWithoutAffectingOthers(String path) throws Exception {
    var slow = connect(options(path, TOKEN)).subscribe();
    var fast = connect(options(path, TOKEN)).subscribe();
    slow.socket.pause();
    // More than the socket buffers of both ends can hold.
    int events = 400;
    var reason = "x".repeat(50_000);
    for (int i = 0; i < events; i++) {
      publish(reason);
      fast.nextEvent();
    }
    slow.socket.resume();
    slow.awaitClose();
    assertThat(slow.messages.size()).isLessThan(events);
  }

  @Test
  void relaysMetricsAndReportsHardwareOnlyWhenItChanges() throws Exception {
    var client = connect(options(WEBSOCKET, TOKEN));
    var present = new MetricGroup(GroupState.PRESENT, Map.of("drives", 2.0), null);
    var all = Map.of("scst", present, "tape", present, "vtl", present);
    var none = Map.of("scst", MetricGroup.ABSENT, "tape", MetricGroup.ABSENT);
    for (var groups : List.of(none, all, all, none)) {
      bus.publish(MetricsContract.SNAPSHOT_TAKEN, new NodeSnapshot("n2", Instant.EPOCH, groups));
    }
    for (var type : "metrics metrics scst tape vtl metrics metrics scst tape".split(" ", -1)) {
      var event = client.next();
      assertThat(event.getString("type")).isEqualTo(type);
      assertThat(event.getJsonObject("data").getString("node")).isEqualTo("n2");
    }
  }

  @Test
  void burstOfObjectEventsIsSummarized() throws Exception {
    var client = connect(options(WEBSOCKET, TOKEN));
    int total = 200;
    for (int i = 0; i < total; i++) {
      bus.publish(
          HealContract.HEAL_ENDED,
          new HealEnded(i, "b", "k", "w", HealOutcome.HEALED, null, null, Instant.EPOCH));
    }
    int accounted = 0;
    int received = 0;
    for (; accounted < total; received++) {
      accounted += client.next().getJsonObject("data").getInteger("count", 1);
    }
    assertThat(accounted).isEqualTo(total);
    assertThat(received).isLessThan(total / 2);
  }

  @Test
  void oneUserCannotTakeAllConnections() {
    int otherPort = deploy(new JsonObject(), 1);
    for (int i = 0; i < EventGateway.MAX_CLIENTS_PER_USER; i++) {
      addToken("greedy" + i, Permission.MONITORING_READ);
      connect(options(i % 2 == 0 ? BRIDGE : WEBSOCKET, "greedy" + i).setPort(otherPort));
    }
    assertRefused(options(WEBSOCKET, TOKEN).setPort(otherPort), 503);
    assertRefused(options(BRIDGE, TOKEN).setPort(otherPort), 503);
    var other = new Principal("bob", "bob", List.of(Permission.MONITORING_READ), Map.of(), null);
    tokens.put(Digests.sha256Hex("bob"), other);
    connect(options(WEBSOCKET, "bob").setPort(otherPort));
  }

  @Test
  void dropsStaleClientAndLimitsClientCount() throws Exception {
    int otherPort = deploy(JsonObject.of("pingMillis", 1_500, "maxClients", 2), 1);
    var responsive = connect(options(WEBSOCKET, TOKEN).setPort(otherPort));
    try (var silent = new Socket()) {
      silent.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), otherPort));
      handshake(silent.getOutputStream());
      var in = silent.getInputStream();
      assertThat(new String(in.readNBytes(12), US_ASCII)).isEqualTo("HTTP/1.1 101");
      assertRefused(options(WEBSOCKET, TOKEN).setPort(otherPort), 503);
      var received = new StringBuilder();
      while (received.indexOf("did not respond to pings") < 0) {
        int next = in.read();
        assertThat(next).isNotNegative();
        received.append((char) next);
      }
      assertThat(received.toString()).as("an empty ping frame").contains("\u0089\0");
    }
    publish("still connected");
    assertThat(responsive.nextEvent().getString("type")).isEqualTo("storage");
  }

  @Test
  void clientThatDelaysItsHandshakeCannotExceedTheLimit() throws Exception {
    int otherPort = deploy(JsonObject.of("maxClients", 1), 1);
    try (var slow = new Socket(InetAddress.getLoopbackAddress(), otherPort)) {
      slow.setSoTimeout(5_000);
      var head =
          "POST /eventbus/000/slow/xhr_streaming HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer "
              + TOKEN
              + "\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n";
      slow.getOutputStream().write(head.getBytes(US_ASCII));
      var response = new BufferedReader(new InputStreamReader(slow.getInputStream(), US_ASCII));
      assertThat(response.readLine()).contains("100");
      connect(options(BRIDGE, TOKEN).setPort(otherPort)).subscribe();
      slow.getOutputStream().write('x');
      // The 100 precedes the admission, so the other client may even be admitted first.
      assertThat(response.lines().anyMatch(line -> line.matches("c\\[.*|HTTP/1.1 503.*")))
          .as("a close frame or a refusal")
          .isTrue();
    }
  }

  private static void handshake(OutputStream out) throws IOException {
    var lines =
        List.of(
            "GET " + WEBSOCKET + " HTTP/1.1",
            "Host: localhost",
            "Authorization: Bearer " + TOKEN,
            "Upgrade: websocket",
            "Connection: Upgrade",
            "Sec-WebSocket-Version: 13",
            "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==");
    out.write((String.join("\r\n", lines) + "\r\n\r\n").getBytes(US_ASCII));
  }

  @Test
  void httpTransportsAreProtectedToo() {
    var auth = "Bearer " + TOKEN;
    try (var http = new RestTestClient(port)) {
      assertThat(http.get("/eventbus/info").status()).isEqualTo(401);
      assertThat(http.call("POST", "/eventbus/000/a/xhr", null).status()).isEqualTo(401);
      assertThat(
              http.call("POST", "/eventbus/000/a/xhr", null, "Authorization", auth)
                  .response()
                  .body())
          .isEqualTo("o\n");
    }
    // The SockJS handler closes the connection after a poll without announcing it, so the first
    // client could send its next request on a connection that is about to close.
    try (var http = new RestTestClient(port)) {
      var oversized = "x".repeat(EventGateway.MAX_MESSAGE_BYTES + 1);
      assertThat(
              http.call("POST", "/eventbus/000/a/xhr_send", oversized, "Authorization", auth)
                  .status())
          .isEqualTo(413);
      assertThat(http.call("GET", WEBSOCKET, null, "Authorization", auth).status()).isEqualTo(400);
    }
  }
}
