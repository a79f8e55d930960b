package io.kintsugi.gateway.web.connection;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.core.AcceptHookTransport;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.gateway.web.HttpListeners;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.gateway.web.HttpServerRegistry.TlsEngine;
import io.kintsugi.testing.TestVerticles;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.vertx.core.Context;
import io.vertx.core.Deployable;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.internal.ContextInternal;
import io.vertx.core.internal.VertxInternal;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Floods a TLS listener with handshakes and unfinished records.
@Tag("slow")
@Timeout(60)
class TlsFloodTest {
  private static final int MAX_BUFFER_BYTES = 200_000;
  private static final int FLOOD = 300;
  private static final byte[] REQUEST = "GET / HTTP/1.1\r\nHost: h\r\n\r\n".getBytes(US_ASCII);

  private final Vertx vertx = Vertx.vertx();
  private final SSLContext clientTls = SSLContext.getInstance("TLS");
  private final List<Socket> sockets = new ArrayList<>();
  private final List<Channel> accepted = new CopyOnWriteArrayList<>();
  private final Set<Channel> answered = ConcurrentHashMap.newKeySet();
  private final AtomicInteger answeredBeforeRequest = new AtomicInteger();
  private final CompletableFuture<Context> serverContext = new CompletableFuture<>();
  private final CompletableFuture<Boolean> unblock = new CompletableFuture<>();
  private final Path directory;
  private int port;

  TlsFloodTest(@TempDir Path directory) throws GeneralSecurityException {
    this.directory = directory;
    clientTls.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);
  }

  @AfterEach
  void close() throws IOException {
    unblock.complete(true);
    for (var socket : sockets) {
      socket.close();
    }
    vertx.close().await();
  }

  private void start(TlsEngine engine, boolean limited) {
    var certificate = TlsCertificate.load(TestCertificates.generate(directory, Instant.now()));
    HttpServerRegistry.of(vertx).enableTls(engine, certificate.toKeyCertOptions());
    var limits =
        new ConnectionLimiter.Limits(1_000, 1 << 30, MAX_BUFFER_BYTES, Duration.ofMinutes(2));
    Deployable server =
        context -> {
          serverContext.complete(context);
          var options = new HttpServerOptions().setSslHandshakeTimeout(60);
          var listeners =
              new HttpListeners(
                  vertx, options, List.of("127.0.0.1"), "--port", this::handle, this::handle);
          if (limited) {
            var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
            listeners.limitedBy(ConnectionLimiter.monitored(env, options.getHttp1Config(), limits));
          }
          return listeners.listen("test", 0);
        };
    vertx.deployVerticle(server).await();
    port = HttpServerRegistry.of(vertx).ports().getOrDefault("test", 0);
    AcceptHookTransport.registerForAllLoops(vertx, port, this::observe);
  }

  private void observe(Channel channel) {
    accepted.add(channel);
    channel
        .pipeline()
        .addFirst(
            new ChannelOutboundHandlerAdapter() {
              @Override
              public void write(
                  ChannelHandlerContext context, Object message, ChannelPromise promise) {
                if (channel.isOpen()) {
                  answered.add(channel);
                }
                var _ = context.write(message, promise);
              }
            });
  }

  private void handle(HttpServerRequest request) {
    answeredBeforeRequest.set(answered.size());
    request.response().end();
  }

  private Socket connect() throws IOException {
    sockets.add(new Socket(InetAddress.getLoopbackAddress(), port));
    return sockets.getLast();
  }

  private SSLSocket handshake(Socket socket) throws IOException {
    var tls = (SSLSocket) clientTls.getSocketFactory().createSocket(socket, "h", port, false);
    tls.startHandshake();
    return tls;
  }

  private static void assertServed(Socket socket) throws IOException {
    socket.getOutputStream().write(REQUEST);
    assertThat(socket.getInputStream().readNBytes(12)).asString(US_ASCII).endsWith(" 200");
  }

  private byte[] clientHello() throws IOException {
    var engine = clientTls.createSSLEngine();
    engine.setUseClientMode(true);
    var hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
    engine.wrap(ByteBuffer.allocate(0), hello);
    return Arrays.copyOf(hello.array(), hello.position());
  }

  /// Returns all but the end of a record of 16 KiB.
  private static byte[] unfinishedRecord(int type) {
    return Arrays.copyOf(new byte[] {(byte) type, 3, 3, 0x40, 0}, 16_000);
  }

  private void blockEventLoop() {
    var blocked = new CompletableFuture<Boolean>();
    serverContext
        .join()
        .runOnContext(_ -> {
          blocked.complete(true);
          unblock.join();
        });
    blocked.join();
  }

  private void awaitEvictions() {
    await()
        .until(() ->
            sockets.stream().filter(TlsFloodTest::isOpen).count() <= MAX_BUFFER_BYTES / 16_000);
  }

  private static boolean isOpen(Socket socket) {
    try {
      socket.setSoTimeout(1);
      socket.getInputStream().readAllBytes();
      return false;
    } catch (IOException e) {
      return e instanceof SocketTimeoutException;
    }
  }

  @ParameterizedTest
  @EnumSource(TlsEngine.class)
  void unfinishedRecordsBeforeTheHandshakeCountAgainstTheBuffers(TlsEngine engine)
      throws IOException {
    start(engine, true);
    for (int i = 0; i < 40; i++) {
      connect().getOutputStream().write(unfinishedRecord(22));
    }

    awaitEvictions();
    assertServed(handshake(connect()));
  }

  @ParameterizedTest
  @EnumSource(TlsEngine.class)
  void unfinishedRecordsAfterTheHandshakeCountAgainstTheBuffers(TlsEngine engine)
      throws IOException {
    start(engine, true);
    for (int i = 0; i < 30; i++) {
      assertServed(handshake(connect()));
    }
    assertThat(sockets).allMatch(TlsFloodTest::isOpen);
    for (var socket : sockets) {
      socket.getOutputStream().write(unfinishedRecord(23));
    }

    awaitEvictions();
    assertServed(handshake(connect()));
  }

  @Test
  void busyEventLoopPausesAcceptingAndThenServesEveryClient() throws IOException {
    start(TlsEngine.preferred(), false);
    blockEventLoop();
    var hello = clientHello();
    for (int i = 0; i < FLOOD; i++) {
      connect().getOutputStream().write(hello);
    }
    var acceptor = ((VertxInternal) vertx).acceptorEventLoopGroup();
    for (int round = 0; round < FLOOD; round++) {
      acceptor.schedule(() -> {}, 1, TimeUnit.MILLISECONDS).syncUninterruptibly();
    }
    var loop = ((ContextInternal) serverContext.join()).nettyEventLoop();
    var acceptedWhileBusy = loop.submit(accepted::size);
    unblock.complete(true);

    assertThat(acceptedWhileBusy.syncUninterruptibly().getNow()).isLessThanOrEqualTo(32);
    await().until(() -> answered.size() == FLOOD);
  }

  @Test
  void idleAndUnfinishedHandshakesDoNotBlockAccepting() throws IOException {
    start(TlsEngine.preferred(), false);
    for (int i = 0; i < FLOOD; i++) {
      connect().getOutputStream().write(clientHello(), 0, i % 2 * 20);
    }

    assertServed(handshake(connect()));
    assertThat(accepted).allMatch(Channel::isOpen);
  }

  @Test
  void helloOfAClientThatHasLeftIsNotAnswered() throws IOException {
    start(TlsEngine.preferred(), false);
    blockEventLoop();
    for (int i = 0; i < 50; i++) {
      try (var socket = connect()) {
        socket.getOutputStream().write(clientHello());
      }
    }
    unblock.complete(true);

    await().until(() -> accepted.size() == 50 && accepted.stream().noneMatch(Channel::isOpen));
    assertThat(answered).isEmpty();
  }

  @Test
  void establishedConnectionDoesNotWaitForSimultaneousHandshakes() throws IOException {
    start(TlsEngine.preferred(), false);
    var established = handshake(connect());
    assertServed(established);
    for (int i = 0; i < FLOOD; i++) {
      connect();
    }
    await().until(() -> accepted.size() == FLOOD + 1);
    blockEventLoop();
    var hello = clientHello();
    for (var socket : sockets.subList(1, sockets.size())) {
      socket.getOutputStream().write(hello);
    }
    established.getOutputStream().write(REQUEST);
    answeredBeforeRequest.set(0);
    unblock.complete(true);

    await().until(() -> answered.size() == FLOOD + 1 && answeredBeforeRequest.get() > 0);
    assertThat(answeredBeforeRequest.get()).isLessThan(FLOOD / 2);
  }

  @Test
  void smallestMachineAdmitsWellOverAThousandS3Connections() {
    var budgets = new MemoryBudgets((1L << 30) * 30 / 100);

    assertThat(ListenerShare.S3.affordableConnections(20_000, budgets)).isGreaterThan(1_500);
  }
}
