package io.kintsugi.gateway.web;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.common.config.TlsConfig;
import io.kintsugi.gateway.web.HttpServerRegistry.TlsEngine;
import io.vertx.core.Deployable;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests TLS, certificate replacement and draining on a port that two verticle instances share.
@Timeout(90)
class HttpServerRegistryTest {
  private final Vertx vertx = Vertx.vertx();
  private final HttpServerRegistry registry = HttpServerRegistry.of(vertx);
  private final AtomicInteger port = new AtomicInteger();
  private final CompletableFuture<HttpServerRequest> heldRequest = new CompletableFuture<>();

  @TempDir private Path directory;

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private TlsConfig start(TlsEngine engine) {
    var tls = TestCertificates.generate(directory.resolve("first"), Instant.now());
    registry.enableTls(engine, TlsCertificate.load(tls).toKeyCertOptions());
    Supplier<Deployable> server =
        () ->
            _ ->
                new HttpListeners(
                        vertx,
                        new HttpServerOptions(),
                        List.of("127.0.0.1"),
                        "--port",
                        this::handle,
                        HttpServerRequest.DEFAULT_INVALID_REQUEST_HANDLER)
                    .listen("test", 0)
                    .onSuccess(port::set);
    vertx.deployVerticle(server, new DeploymentOptions().setInstances(2)).await();
    return tls;
  }

  /// Responds with the class of the connection's TLS session, which identifies the engine.
  private void handle(HttpServerRequest request) {
    if ("/hold".equals(request.path())) {
      heldRequest.complete(request);
    } else {
      request.response().end(request.sslSession().getClass().getName());
    }
  }

  private HttpRequest request(String path) {
    return HttpRequest.newBuilder(URI.create("https://localhost:" + port + path)).build();
  }

  private static HttpClient.Builder trusting(TlsConfig tls) throws Exception {
    return HttpClient.newBuilder().sslContext(TestCertificates.trusting(tls.certificateFile()));
  }

  private HttpResponse<String> getOnNewConnection(TlsConfig trusted) throws Exception {
    try (var client = trusting(trusted).build()) {
      return client.send(request("/"), HttpResponse.BodyHandlers.ofString());
    }
  }

  @Test
  void servesHttp2WithOpenSslByDefault() throws Exception {
    var response = getOnNewConnection(start(TlsEngine.preferred()));
    assertThat(response.body()).startsWith("io.netty.handler.ssl.ReferenceCountedOpenSslEngine");
    assertThat(response.version()).isEqualTo(HttpClient.Version.HTTP_2);
  }

  @Test
  void servesHttp2WithJdkEngine() throws Exception {
    var response = getOnNewConnection(start(TlsEngine.JDK));
    assertThat(response.body()).startsWith("sun.security.ssl.");
    assertThat(response.version()).isEqualTo(HttpClient.Version.HTTP_2);
  }

  /// HAProxy's health checks and nginx use HTTP/1.0 by default.
  @ParameterizedTest
  @EnumSource
  void servesHttp10(TlsEngine engine) throws Exception {
    var sockets = TestCertificates.trusting(start(engine).certificateFile()).getSocketFactory();
    try (var socket = sockets.createSocket("localhost", port.get())) {
      socket.getOutputStream().write("GET / HTTP/1.0\r\n\r\n".getBytes(US_ASCII));
      assertThat(new String(socket.getInputStream().readNBytes(12), US_ASCII))
          .isEqualTo("HTTP/1.0 200");
    }
  }

  @Test
  void allInstancesPresentTheReplacedCertificate() throws Exception {
    var first = start(TlsEngine.preferred());
    var second = TestCertificates.generate(directory.resolve("second"), Instant.now());
    registry.replaceCertificate(TlsCertificate.load(second).toKeyCertOptions()).await();
    for (int connection = 0; connection < 4; connection++) {
      assertThat(getOnNewConnection(second).statusCode()).isEqualTo(200);
    }
    assertThatThrownBy(() -> getOnNewConnection(first)).isInstanceOf(SSLHandshakeException.class);
  }

  @Test
  void drainClosesARequestThatOutlastsTheTimeout() throws Exception {
    try (var client = trusting(start(TlsEngine.preferred())).build()) {
      var response = client.sendAsync(request("/hold"), HttpResponse.BodyHandlers.ofString());
      heldRequest.get();
      registry.drain(Duration.ofMillis(200)).await();
      assertThatThrownBy(response::get).hasCauseInstanceOf(IOException.class);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"HTTP_1_1", "HTTP_2"})
  void drainRefusesConnectionsButFinishesRequests(HttpClient.Version version) throws Exception {
    try (var client = trusting(start(TlsEngine.preferred())).version(version).build()) {
      var response = client.sendAsync(request("/hold"), HttpResponse.BodyHandlers.ofString());
      var held = heldRequest.get();
      var drained = registry.drain(Duration.ofMinutes(5));
      await()
          .untilAsserted(() ->
              assertThatThrownBy(
                      () -> new Socket(InetAddress.getLoopbackAddress(), port.get()).close())
                  .isInstanceOf(ConnectException.class));
      assertThat(drained.isComplete()).isFalse();
      held.response().end("finished");
      assertThat(response.get().body()).isEqualTo("finished");
      drained.await();
    }
  }
}
