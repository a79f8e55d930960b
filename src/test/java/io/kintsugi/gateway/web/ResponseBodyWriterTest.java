package io.kintsugi.gateway.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.gateway.web.connection.RawHttpClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Deployable;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests when the pooled memory of a download that the client abandons is used again.
@Timeout(60)
class ResponseBodyWriterTest {
  /// More than the socket buffers hold.
  private static final int BODY_BYTES = 32 << 20;

  private static final int HTTP2_CANCEL = 8;

  private final Vertx vertx = Vertx.vertx();
  private final AtomicBoolean released = new AtomicBoolean();
  private final CompletableFuture<Integer> port = new CompletableFuture<>();
  private final CompletableFuture<Future<Void>> write = new CompletableFuture<>();

  @BeforeEach
  void start() {
    Deployable server =
        _ -> {
          var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
          return vertx
              .createHttpServer()
              .requestHandler(request -> {
                var window = new DownloadWindow(env, request.connection(), "ann");
                try (var lease = new BufferLease(() -> released.set(true))) {
                  var body = List.of(lease.share(ByteBuffer.allocateDirect(BODY_BYTES)));
                  write.complete(
                      ResponseBodyWriter.write(request.response().setChunked(true), window, body));
                }
              })
              .listen(0, "127.0.0.1")
              .onSuccess(listener -> port.complete(listener.actualPort()));
        };
    vertx.deployVerticle(server).await();
  }

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  @Test
  void releasesTheDataWhenTheClientDisconnects() throws IOException {
    try (var client = new RawHttpClient(port.join())) {
      client.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n").receiveHead();
      assertThat(released).isFalse();
    }
    await().untilTrue(released);
  }

  @Test
  void keepsTheDataOfAResetStreamWhileTheConnectionHoldsPartOfIt() throws IOException {
    try (var client = new RawHttpClient(port.join())) {
      client.startHttp2(BODY_BYTES);
      client.send(RawHttpClient.frame(RawHttpClient.WINDOW_UPDATE, 0, 0, intPayload(BODY_BYTES)));
      int stream = client.request("GET", "/", true);
      client.awaitFrame(RawHttpClient.DATA);
      client.send(
          RawHttpClient.frame(RawHttpClient.RST_STREAM, 0, stream, intPayload(HTTP2_CANCEL)));
      await().until(() -> write.join().failed());
      assertThat(released).isFalse();
    }
    await().untilTrue(released);
  }

  private static Buffer intPayload(int value) {
    return Buffer.buffer().appendInt(value);
  }
}
