package io.kintsugi.gateway.web;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.web.connection.ConnectionLimiter;
import io.netty.buffer.Unpooled;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.net.SocketAddress;
import io.vertx.core.net.impl.ConnectionBase;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Binds HTTP servers to the same port on several addresses. The servers close with the verticle
/// that created them, and take their TLS settings from the [HttpServerRegistry].
public final class HttpListeners {
  private static final Logger LOG = LoggerFactory.getLogger(HttpListeners.class);
  private static final Map<String, String> TITLES =
      Map.of("rest", "REST API", "grpc", "gRPC API", "s3", "S3 gateway");

  /// An ephemeral port that is free on one address may be in use on another.
  private static final int MAX_EPHEMERAL_ATTEMPTS = 8;

  /// Vert.x assigns one shared ephemeral port to all servers that request the same negative port.
  private static final int SHARED_PORT_IDS = 1 << 30;

  private final Vertx vertx;
  private final HttpServerOptions options;
  private final List<String> hosts;
  private final String portOption;
  private final Handler<HttpServerRequest> handler;
  private final Handler<HttpServerRequest> invalidRequestHandler;
  private @Nullable ConnectionLimiter limiter;

  /// @param portOption the command-line option to suggest if the port is in use
  public HttpListeners(
      Vertx vertx,
      HttpServerOptions options,
      List<String> hosts,
      String portOption,
      Handler<HttpServerRequest> handler,
      Handler<HttpServerRequest> invalidRequestHandler) {
    this.vertx = vertx;
    this.options = HttpServerRegistry.of(vertx).withTls(options);
    this.hosts = List.copyOf(hosts);
    this.portOption = portOption;
    this.handler = handler;
    this.invalidRequestHandler = invalidRequestHandler;
  }

  public HttpListeners limitedBy(ConnectionLimiter connections) {
    limiter = connections;
    return this;
  }

  /// Listens on all configured addresses, skipping IPv6 if it is disabled.
  ///
  /// @param gateway the name under which the [HttpServerRegistry] lists the port
  /// @param port 0 for an ephemeral port shared by all instances of the verticle
  /// @return the bound port
  public Future<Integer> listen(String gateway, int port) {
    var bound = port == 0 ? bindAll(sharedPortId(), MAX_EPHEMERAL_ATTEMPTS) : bindAll(port, 1);
    return bound.map(actual -> {
      if (HttpServerRegistry.of(vertx).registerPort(gateway, actual)) {
        LOG.info("{} listening port={} hosts={}", TITLES.get(gateway), actual, hosts);
      }
      return actual;
    });
  }

  /// Returns a negative port number specific to this deployment.
  private int sharedPortId() {
    var deployment = String.valueOf(vertx.getOrCreateContext().deploymentID());
    return -1 - Math.floorMod(deployment.hashCode(), SHARED_PORT_IDS);
  }

  private Future<Integer> bindAll(int port, int attemptsLeft) {
    var servers = new ArrayList<HttpServer>();
    Future<Integer> bound = Future.succeededFuture(port);
    for (var host : hosts) {
      bound = bound.compose(chosen -> bind(host, chosen, servers));
    }
    return bound.compose(
        chosen ->
            servers.isEmpty()
                ? Future.failedFuture(
                    KintsugiException.unavailable(
                        "Cannot listen: this machine has none of the addresses " + hosts))
                : Future.succeededFuture(chosen).onSuccess(_ -> register(servers)),
        cause -> close(servers).transform(_ -> retryIfPortInUse(port, attemptsLeft, cause)));
  }

  private void register(List<HttpServer> servers) {
    servers.forEach(server -> HttpServerRegistry.of(vertx).register(server, options));
  }

  private Future<Integer> retryIfPortInUse(int port, int attemptsLeft, Throwable cause) {
    if (!messageContains(cause, "already in use")) {
      return Future.failedFuture(cause);
    }
    if (attemptsLeft > 1) {
      return bindAll(port - 1, attemptsLeft - 1);
    }
    var subject = port < 0 ? "every free port tried" : "port " + port;
    return Future.failedFuture(
        KintsugiException.unavailable(
                subject + " is in use by another process; choose another with " + portOption)
            .withCause(cause));
  }

  private static Future<Void> close(List<HttpServer> servers) {
    return Future.join(servers.stream().map(HttpServer::close).toList()).mapEmpty();
  }

  private Future<Integer> bind(String host, int port, List<HttpServer> servers) {
    watchPort(port);
    return vertx
        .createHttpServer(options)
        .connectionHandler(limiter == null ? null : limiter::onConnection)
        .requestHandler(request -> {
          if (limiter == null || limiter.admit(request)) {
            onRequest(request);
          }
        })
        .invalidRequestHandler(invalidRequestHandler)
        .listen(
            port < 0
                ? SocketAddress.sharedRandomPort(-port, host)
                : SocketAddress.inetSocketAddress(port, host))
        .map(server -> {
          servers.add(server);
          watchPort(server.actualPort());
          return server.actualPort();
        })
        .recover(cause -> {
          if (!isIpv6Unavailable(host, cause)) {
            return Future.failedFuture(
                KintsugiException.unavailable(
                        "Cannot listen on %s port %d: %s"
                            .formatted(host, Math.max(port, 0), cause.getMessage()))
                    .withCause(cause));
          }
          LOG.debug("Skipping unavailable listen address: address={}", host);
          return Future.succeededFuture(port);
        });
  }

  /// A fixed port is watched before it is bound; an ephemeral one is unknown to clients until then.
  private void watchPort(int port) {
    if (limiter != null && port > 0) {
      limiter.watchPort(port);
    }
  }

  /// Delays a pipelined HTTP/1 request until the client has read the earlier responses. Otherwise a
  /// client that never reads could fill the memory with them.
  ///
  /// It asks the Netty channel, because with TLS `writeQueueFull` changes only after all requests
  /// of the current read have been handled.
  private void onRequest(HttpServerRequest request) {
    if (request.version() == HttpVersion.HTTP_2
        || !(request.connection() instanceof ConnectionBase connection)
        || connection.channel().isWritable()) {
      handler.handle(request);
      return;
    }
    var context = vertx.getOrCreateContext();
    request.pause();
    var _ =
        connection
            .channelHandlerContext()
            .writeAndFlush(Unpooled.EMPTY_BUFFER)
            .addListener(flushed -> {
              if (flushed.isSuccess()) {
                context.runOnContext(_ -> onRequest(request.resume()));
              }
            });
  }

  private static boolean isIpv6Unavailable(String host, Throwable cause) {
    return host.contains(":")
        && (messageContains(cause, "cannot assign requested address")
            || messageContains(cause, "address family not supported")
            || messageContains(cause, "protocol family unavailable"));
  }

  private static boolean messageContains(Throwable cause, String text) {
    var message = cause.getMessage();
    return message != null && message.toLowerCase(Locale.ROOT).contains(text);
  }
}
