package io.kintsugi.gateway.web.connection;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.gateway.web.HttpListeners;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.gateway.web.HttpServerRegistry.TlsEngine;
import io.kintsugi.testing.TestVerticles;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.vertx.core.Deployable;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Sends a stripe over TLS, as a download from the S3 gateway does.
@Timeout(60)
class TlsWriteTest {
  private static final int BLOCK_BYTES = StripeLayout.PAYLOAD_BYTES;

  private final Vertx vertx = Vertx.vertx();
  private final byte[] body = new byte[6 * BLOCK_BYTES];
  private final AtomicInteger writes = new AtomicInteger();

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @ParameterizedTest
  @EnumSource
  void recordsShareTheirWrites(TlsEngine engine, @TempDir Path directory) throws Exception {
    new Random(1).nextBytes(body);
    int port = start(engine, directory);
    var tls = SSLContext.getInstance("TLS");
    tls.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);

    byte[] response;
    try (var socket = tls.getSocketFactory().createSocket(InetAddress.getLoopbackAddress(), port)) {
      socket
          .getOutputStream()
          .write("GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n".getBytes(US_ASCII));
      response = socket.getInputStream().readAllBytes();
    }

    var received = Arrays.copyOfRange(response, response.length - body.length, response.length);
    assertThat(Arrays.mismatch(received, body)).isEqualTo(-1);
    assertThat(writes).as("writes for 96 records").hasValueBetween(1, 24);
  }

  private int start(TlsEngine engine, Path directory) {
    var certificate = TlsCertificate.load(TestCertificates.generate(directory, Instant.now()));
    HttpServerRegistry.of(vertx).enableTls(engine, certificate.toKeyCertOptions());
    var limits = new ConnectionLimiter.Limits(10, 1 << 20, 1 << 20, Duration.ofMinutes(2));
    Deployable server =
        _ -> {
          var options = new HttpServerOptions().setSslHandshakeTimeout(60);
          var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
          return new HttpListeners(
                  vertx, options, List.of("127.0.0.1"), "--port", this::handle, this::handle)
              .limitedBy(ConnectionLimiter.reported(env, options.getHttp1Config(), limits))
              .listen("test", 0);
        };
    vertx.deployVerticle(server).await();
    return HttpServerRegistry.of(vertx).ports().getOrDefault("test", 0);
  }

  private void handle(HttpServerRequest request) {
    var counter =
        new ChannelOutboundHandlerAdapter() {
          @Override
          public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
            writes.incrementAndGet();
            var _ = context.write(message, promise);
          }
        };
    ChannelAccess.channel(request.connection()).pipeline().addFirst(counter);
    var blocks = new ArrayList<Buffer>();
    for (int offset = 0; offset < body.length; offset += BLOCK_BYTES) {
      var block = BlockBufferPool.borrowForOutput(BLOCK_BYTES);
      block.bytes().put(0, body, offset, BLOCK_BYTES);
      blocks.add(block.toBuffer());
    }
    var stripe = BufferLease.join(blocks);
    request.response().end(stripe).onComplete(_ -> BufferLease.release(stripe));
  }
}
