package io.kintsugi.gateway.web.connection;

import static io.kintsugi.gateway.web.connection.RawHttpClient.CONTINUATION;
import static io.kintsugi.gateway.web.connection.RawHttpClient.DATA;
import static io.kintsugi.gateway.web.connection.RawHttpClient.HEADERS;
import static io.kintsugi.gateway.web.connection.RawHttpClient.PING;
import static io.kintsugi.gateway.web.connection.RawHttpClient.RST_STREAM;
import static io.kintsugi.gateway.web.connection.RawHttpClient.SETTINGS;
import static io.kintsugi.gateway.web.connection.RawHttpClient.frame;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.gateway.web.HttpListeners;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Deployable;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Attacks a monitored listener, as REST and gRPC use it, with a clock that the test advances.
@Tag("slow")
@Timeout(60)
class ConnectionLimiterTest {
  private static final int MAX_CONNECTIONS = 20;
  private static final int MAX_HELD_BYTES = 200_000;
  private static final int DOWNLOAD_BYTES = 32 << 20;
  private static final String HOST = " HTTP/1.1\r\nHost: h\r\n";

  private final Vertx vertx = Vertx.vertx();
  private final AtomicLong nanos = new AtomicLong();
  private final AtomicInteger checks = new AtomicInteger();
  private final AtomicInteger requests = new AtomicInteger();
  private final AtomicLong uploadedBytes = new AtomicLong();
  private final List<RawHttpClient> clients = new ArrayList<>();
  private @Nullable ConnectionLimiter limiter;
  private int port;

  @AfterEach
  void close() throws IOException {
    for (var client : clients) {
      client.close();
    }
    vertx.close().await();
  }

  private void start(int maxConnections) {
    var limits =
        new ConnectionLimiter.Limits(
            maxConnections, MAX_HELD_BYTES, 16 << 20, Duration.ofMinutes(2));
    Deployable server =
        _ -> {
          var options = new HttpServerOptions();
          limiter = ConnectionLimiter.monitored(environment(), options.getHttp1Config(), limits);
          return new HttpListeners(
                  vertx, options, List.of("127.0.0.1"), "--port", this::handle, this::handle)
              .limitedBy(limiter)
              .listen("test", 0);
        };
    vertx.deployVerticle(server).await();
    port = HttpServerRegistry.of(vertx).ports().getOrDefault("test", 0);
  }

  /// Returns an environment with the test's clock, whose periodic checks run every 10 ms.
  private RuntimeEnvironment environment() {
    var real = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    return (RuntimeEnvironment)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {RuntimeEnvironment.class},
            (_, method, arguments) ->
                switch (method.getName()) {
                  case "nanos" -> nanos.addAndGet(1);
                  case "every" ->
                      real.every(
                          Duration.ofMillis(10),
                          () -> {
                            ((Runnable) arguments[1]).run();
                            checks.incrementAndGet();
                          });
                  default -> method.invoke(real, arguments);
                });
  }

  private void handle(HttpServerRequest request) {
    var path = String.valueOf(request.path());
    var monitored = MonitoredRequest.current(request.connection());
    if (path.startsWith("/user/")) {
      monitored.onAuthenticated();
      requireNonNull(limiter)
          .trackerOf(request.connection())
          .setTenant(request.getParam("user", "ann"));
    }
    switch (path) {
      case "/wait", "/user/wait" -> {}
      case "/paused" -> request.pause();
      case "/user/upload" -> {
        monitored.onBodyReserved(Long.MAX_VALUE);
        request.handler(bytes -> uploadedBytes.addAndGet(bytes.length()));
        request.endHandler(_ -> request.response().end());
      }
      case "/user/download" ->
          request
              .response()
              .putHeader("Content-Length", Integer.toString(DOWNLOAD_BYTES))
              .write(Buffer.buffer(new byte[DOWNLOAD_BYTES]))
              .compose(_ -> request.response().end());
      case "/user/socket" -> request.toWebSocket();
      case "/page" -> request.response().end(Buffer.buffer(new byte[50_000]));
      default -> request.response().end();
    }
    requests.incrementAndGet();
  }

  private RawHttpClient connect() {
    clients.add(new RawHttpClient(port));
    return clients.getLast();
  }

  private void advance(int seconds) {
    awaitChecks();
    nanos.addAndGet(Duration.ofSeconds(seconds).toNanos());
    awaitChecks();
  }

  private void awaitChecks() {
    int target = checks.get() + 3;
    await().pollInterval(Duration.ofMillis(5)).until(() -> checks.get() >= target);
  }

  private long countOpen() throws IOException {
    long open = 0;
    for (var client : clients) {
      open += client.isClosed() ? 0 : 1;
    }
    return open;
  }

  private void assertServesNewClients() throws IOException {
    assertThat(connect().send("GET /" + HOST + "\r\n").receiveHead()).contains(" 200 ");
    var http2 = connect().startHttp2(65_535);
    assertThat(http2.request("GET", "/", true)).isEqualTo(http2.awaitFrame(HEADERS));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "PRI * HT", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "GET / HTTP/1.1\r\nHo"})
  void idleConnectionsMakeRoomForNewOnesButBusyOnesStay(String start) throws IOException {
    start(MAX_CONNECTIONS);
    var busy = connect().send("GET /user/wait" + HOST + "\r\n");
    await().until(() -> requests.get() == 1);
    for (int i = 0; i < 3 * MAX_CONNECTIONS; i++) {
      connect().send(start);
    }

    await().until(() -> countOpen() <= MAX_CONNECTIONS);
    assertServesNewClients();
    assertThat(busy.isClosed()).isFalse();
  }

  @Test
  void tenantWhoseRequestsOccupyAllConnectionsGivesOneUp() throws IOException {
    start(MAX_CONNECTIONS);
    for (int i = 1; i < MAX_CONNECTIONS; i++) {
      int expected = i;
      connect().send("GET /user/wait" + HOST + "\r\n");
      await().pollInterval(Duration.ofMillis(5)).until(() -> requests.get() == expected);
    }
    connect().send("GET /user/wait" + HOST + "\r\n");
    await().until(() -> requests.get() == MAX_CONNECTIONS);

    assertThat(connect().send("GET /" + HOST + "\r\n").receiveHead()).contains(" 200 ");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/user/wait", "/wait"})
  void requestsThatFillTheMemoryCannotEndAnotherTenantsUpload(String path) throws IOException {
    start(1_000);
    var upload = connect().send("PUT /user/upload?user=bob" + HOST + "Content-Length: 1\r\n\r\n");
    await().until(() -> requests.get() == 1);
    advance(1);
    for (int i = 0; i < 60; i++) {
      var client = connect().send("GET " + path + HOST + "a: " + "a".repeat(2_000) + "\r\n\r\n");
      int expected = i + 2;
      await()
          .pollInterval(Duration.ofMillis(5))
          .until(() -> requests.get() == expected || client.isClosed());
      awaitChecks();
    }

    assertThat(countOpen()).isLessThan(60);
    assertThat(upload.send("x").receiveHead()).contains(" 200 ");
  }

  @Test
  void manySmallTenantsThatFillTheMemoryAreNotSpared() throws IOException {
    start(1_000);
    for (int i = 0; i < 60; i++) {
      var head = "PUT /user/upload?user=" + i + HOST + "Content-Length: 1\r\na: ";
      connect().send(head + "a".repeat(1_000) + "\r\n\r\n");
      int expected = i + 1;
      await().pollInterval(Duration.ofMillis(5)).until(() -> requests.get() == expected);
      advance(1);
    }

    assertThat(countOpen()).isLessThan(60);
    var large = connect().send("GET /" + HOST + "a: " + "a".repeat(8_000) + "\r\n\r\n");
    assertThat(large.receiveHead()).contains(" 200 ");
  }

  @Test
  void unfinishedTlsHandshakesCountAsConnections(@TempDir Path directory) {
    var certificate = TlsCertificate.load(TestCertificates.generate(directory, Instant.now()));
    HttpServerRegistry.of(vertx)
        .enableTls(HttpServerRegistry.TlsEngine.JDK, certificate.toKeyCertOptions());
    start(MAX_CONNECTIONS);
    for (int i = 0; i < 3 * MAX_CONNECTIONS; i++) {
      connect();
    }

    await().atMost(Duration.ofSeconds(8)).until(() -> countOpen() == MAX_CONNECTIONS);
  }

  @Test
  void firstHeadOfAConnectionCountsAgainstTheMemory() throws IOException {
    start(1_000);
    for (int i = 0; i < 15; i++) {
      connect().send("GET / HTTP/1.1\r\n" + "a:\r\n".repeat(500));
    }

    await().until(() -> countOpen() <= 3);
    assertServesNewClients();
  }

  @ParameterizedTest
  @ValueSource(strings = {"/wait", "/user/wait"})
  void streamsOfAllConnectionsShareTheMemory(String path) throws IOException {
    start(1_000);
    var busy = connect().send("GET /user/wait" + HOST + "\r\n");
    for (int i = 0; i < 10; i++) {
      var client = connect().startHttp2(65_535);
      for (int stream = 0; stream < 20; stream++) {
        client.request("GET", path, true);
      }
    }

    await().until(() -> countOpen() <= 3);
    assertServesNewClients();
    assertThat(busy.isClosed()).isFalse();
  }

  @Test
  void anonymousStreamsCountAsOpenFiles() {
    start(MAX_CONNECTIONS);
    var client = connect().startHttp2(65_535);
    for (int stream = 0; stream < MAX_CONNECTIONS; stream++) {
      client.request("GET", "/wait", true);
    }

    await().until(client::isClosed);
  }

  @Test
  void unreadResponsesCountAgainstTheMemory() throws IOException {
    start(1_000);
    var client = connect().startHttp2(0);
    for (int stream = 0; stream < 5; stream++) {
      client.request("GET", "/page", true);
    }

    await().until(client::isClosed);
    assertServesNewClients();
  }

  @Test
  void tinyFramesOfAnUnreadBodyCountAgainstTheMemory() {
    start(1_000);
    var client = connect().startHttp2(65_535);
    int stream = client.request("PUT", "/paused", false);
    var frames = Buffer.buffer();
    for (int i = 0; i < 2_000; i++) {
      frames.appendBuffer(frame(DATA, 0, stream, Buffer.buffer("x")));
    }

    await().until(client.send(frames)::isClosed);
  }

  @ParameterizedTest
  @ValueSource(ints = {PING, SETTINGS})
  void floodOfControlFramesWithoutReadingClosesTheConnection(int type) throws IOException {
    start(1_000);
    var client = connect().startHttp2(65_535);
    var frames = Buffer.buffer();
    for (int i = 0; i < 1_000; i++) {
      frames.appendBuffer(frame(type, 0, 0, Buffer.buffer(new byte[type == PING ? 8 : 0])));
    }
    while (!client.isBroken()) {
      client.send(frames);
    }

    assertServesNewClients();
  }

  @Test
  void rapidResetClosesTheConnection() {
    start(1_000);
    var client = connect().startHttp2(65_535);
    for (int i = 0; i < 250; i++) {
      int stream = client.request("GET", "/wait", true);
      client.send(frame(RST_STREAM, 0, stream, Buffer.buffer().appendInt(8)));
    }

    await().until(client::isClosed);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 9_000})
  void endlessHeaderBlockClosesTheConnection(int frameBytes) {
    start(1_000);
    var client = connect().startHttp2(65_535).send(frame(HEADERS, 0, 1, Buffer.buffer()));
    for (int i = 0; i < 20; i++) {
      client.send(frame(CONTINUATION, 0, 1, Buffer.buffer(new byte[frameBytes])));
    }

    await().until(client::isClosed);
  }

  @Test
  void upgradeToHttp2IsDeclinedForARequestWithABody() throws IOException {
    start(1_000);
    var upgrade =
        "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n";

    assertThat(connect().send("GET /" + HOST + upgrade + "\r\n").receiveHead()).contains(" 101 ");
    assertThat(
            connect().send("PUT /" + HOST + upgrade + "Content-Length: 1\r\n\r\nx").receiveHead())
        .contains(" 200 ");
  }

  @Test
  void tricklingBytesDoNotExtendTheTimeForAHead() throws IOException {
    start(1_000);
    var http1 = connect().send("GET / HTTP/1.1\r\n");
    var http2 = connect().startHttp2(65_535);
    for (int i = 0; i < 2; i++) {
      advance(50);
      http1.send("a: b\r\n");
      http2.send(frame(PING, 0, 0, Buffer.buffer(new byte[8])));
    }
    assertThat(countOpen()).isEqualTo(2);

    advance(50);

    await().until(() -> countOpen() == 0);
  }

  @Test
  void smallBodyHasATotalDeadline() throws IOException {
    start(1_000);
    var http1 = connect().send("PUT /user/wait" + HOST + "Content-Length: 100\r\n\r\n");
    var http2 = connect().startHttp2(65_535);
    int stream = http2.request("PUT", "/user/wait", false);
    await().until(() -> requests.get() == 2);
    advance(20);
    http1.send("x");
    http2.send(frame(DATA, 0, stream, Buffer.buffer("x")));
    assertThat(countOpen()).isEqualTo(2);

    advance(20);

    await().until(http1::isClosed);
    assertThat(http2.awaitFrame(RST_STREAM)).isEqualTo(stream);
  }

  @Test
  void slowTransfersAndLongLivedConnectionsKeepWorking() throws IOException {
    start(1_000);
    var upload = connect().send("PUT /user/upload" + HOST + "Content-Length: 4\r\n\r\n");
    var download = connect().send("GET /user/download" + HOST + "\r\n");
    var watch = connect().startHttp2(65_535);
    watch.request("GET", "/user/wait", true);
    var socket =
        connect()
            .send("GET /user/socket" + HOST + "Connection: Upgrade\r\nUpgrade: websocket\r\n")
            .send(
                "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n");
    assertThat(socket.receiveHead()).contains(" 101 ");
    download.receiveHead();
    await().until(() -> requests.get() == 4);

    for (int i = 0; i < 4; i++) {
      advance(100);
      upload.send("x");
      long sentBytes = i + 1L;
      await().until(() -> uploadedBytes.get() == sentBytes);
      download.skip(DOWNLOAD_BYTES / 4);
    }

    assertThat(upload.receiveHead()).contains(" 200 ");
    assertThat(countOpen()).isEqualTo(4);
  }

  @Test
  void stalledTransfersEndWhenTheirMemoryIsNeeded() throws IOException {
    start(1_000);
    var idle = connect();
    var upload = connect().send("PUT /user/upload" + HOST + "Content-Length: 4\r\n\r\n");
    var download = connect().startHttp2(0);
    download.request("GET", "/user/download", true);
    download.request("GET", "/user/wait", true);
    await().until(() -> requests.get() == 3);
    advance(10);
    assertThat(countOpen()).isEqualTo(3);

    VertxEnvironment.of(vertx, TestVerticles.PROCESS)
        .bus()
        .publish(ObjectContract.MEMORY_CONTENDED, new ObjectContract.MemoryContended("node-1"));

    await().until(() -> upload.isClosed() && download.isClosed());
    assertThat(idle.isClosed()).isFalse();
  }

  /// The collector keeps a ninth of the heap of a node with 1 GiB to itself.
  @Test
  void smallestNodeAdmits1200TransfersThroughS3OrRest() {
    var budgets = new MemoryBudgets(273L << 20);
    assertThat(ListenerShare.S3.affordableConnections(20_000, budgets)).isGreaterThan(1_200);
    assertThat(ListenerShare.REST.affordableConnections(20_000, budgets)).isGreaterThan(1_200);
  }

  @Test
  void listenersTogetherLeaveHalfOfTheDescriptors() {
    long connections = 0;
    long memoryBytes = 0;
    for (var share : ListenerShare.values()) {
      connections += share.affordableConnections(4_096, new MemoryBudgets(1L << 30));
      memoryBytes += TestVerticles.listener(share).requestMemoryBytes();
    }
    assertThat(connections).isEqualTo(2_048);
    assertThat(memoryBytes).isLessThanOrEqualTo(MemoryBudgets.PROCESS.requestHeadBytes());
  }
}
