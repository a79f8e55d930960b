package io.kintsugi.gateway.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests port sharing across addresses and verticle instances.
@Timeout(60)
class HttpListenersTest {
  private static final List<String> HOSTS = List.of("127.0.0.1", "::1");

  private final Vertx vertx = Vertx.vertx();
  private final Queue<Integer> ports = new ConcurrentLinkedQueue<>();
  private final Queue<NamedServer> servers = new ConcurrentLinkedQueue<>();

  @AfterEach
  void close() {
    vertx.close().await();
  }

  /// Responds to every request with its instance name.
  private final class NamedServer extends VerticleBase {
    private final String name = "edge-" + (servers.size() + 1);
    private final int port;

    NamedServer(int port) {
      this.port = port;
      servers.add(this);
    }

    @Override
    public Future<?> start() {
      return new HttpListeners(
              vertx,
              new HttpServerOptions(),
              HOSTS,
              "--port",
              request -> request.response().end(name),
              HttpServerRequest.DEFAULT_INVALID_REQUEST_HANDLER)
          .listen("test", port)
          .onSuccess(ports::add);
    }
  }

  @Test
  void pipelinedRequestsWaitUntilTheClientReads() throws IOException {
    int requests = 100;
    var padding = Buffer.buffer(new byte[1 << 20]);
    var bodies = new ConcurrentLinkedQueue<String>();
    Handler<HttpServerRequest> handler =
        request ->
            request
                .body()
                .onSuccess(body -> {
                  bodies.add(body.toString());
                  request.response().end(padding);
                });
    int port =
        new HttpListeners(vertx, new HttpServerOptions(), HOSTS, "--port", handler, handler)
            .listen("test", 0)
            .await();
    var request = "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n%s\r\nok";
    var pipeline =
        request.formatted("").repeat(requests - 1) + request.formatted("Connection: close\r\n");

    try (var socket = new Socket(InetAddress.ofLiteral("127.0.0.1"), port)) {
      socket.setSoTimeout(30_000);
      socket.getOutputStream().write(pipeline.getBytes(StandardCharsets.US_ASCII));
      await().until(() -> !bodies.isEmpty());
      await().during(Duration.ofMillis(500)).until(() -> bodies.size() < requests / 2);

      long received = socket.getInputStream().transferTo(OutputStream.nullOutputStream());
      assertThat(received).isGreaterThan((long) requests * padding.length());
      assertThat(bodies).hasSize(requests).containsOnly("ok");
    }
  }

  private void deploy(int instances, int port) {
    Supplier<NamedServer> factory = () -> new NamedServer(port);
    vertx.deployVerticle(factory, new DeploymentOptions().setInstances(instances)).await();
  }

  private Set<String> respondingInstances(String host, int port) {
    var names = new HashSet<String>();
    for (int i = 0; i < 8; i++) {
      var client = vertx.createHttpClient(new HttpClientOptions().setKeepAlive(false));
      names.add(
          client
              .request(HttpMethod.GET, port, host.contains(":") ? "[" + host + "]" : host, "/")
              // Nested, because this thread could attach a second step after the body has arrived.
              .compose(request -> request.send().compose(response -> response.body()))
              .await()
              .toString());
      client.close().await();
    }
    return names;
  }

  @Test
  void instancesShareOneEphemeralPort() {
    deploy(2, 0);
    assertThat(ports).hasSize(2);
    assertThat(new HashSet<>(ports)).hasSize(1);
    for (var host : HOSTS) {
      assertThat(respondingInstances(host, ports.element()))
          .as(host)
          .containsExactlyInAnyOrder("edge-1", "edge-2");
    }
  }

  @Test
  void deploymentsGetDistinctPorts() {
    deploy(2, 0);
    deploy(2, 0);
    assertThat(ports).hasSize(4);
    assertThat(new HashSet<>(ports)).hasSize(2);
  }

  @Test
  void portInUseErrorNamesOption() throws Exception {
    try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertThatThrownBy(() -> deploy(1, taken.getLocalPort()))
          .hasMessageContainingAll("port " + taken.getLocalPort() + " is in use", "--port");
    }
  }

  @Test
  void namesAnAddressThatTheMachineDoesNotHave() {
    var listeners =
        new HttpListeners(
            vertx,
            new HttpServerOptions(),
            List.of("203.0.113.7"),
            "--port",
            request -> request.response().end(),
            HttpServerRequest.DEFAULT_INVALID_REQUEST_HANDLER);
    assertThatThrownBy(() -> listeners.listen("test", 9000).await())
        .hasMessageContaining("Cannot listen on 203.0.113.7 port 9000");
  }
}
