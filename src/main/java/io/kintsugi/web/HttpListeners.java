package io.kintsugi.web;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import io.vertx.core.net.SocketAddress;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Binds HTTP servers to the same port on several addresses. The servers close with the verticle
/// that created them.
public final class HttpListeners {
  private static final Logger LOG = LoggerFactory.getLogger(HttpListeners.class);

  /// An ephemeral port that is free on one address may be in use on another.
  private static final int FREE_PORT_TRIES = 8;

  /// Vert.x assigns one shared ephemeral port to all servers that request the same negative port.
  private static final int SHARED_NUMBERS = 1 << 30;

  private final Vertx vertx;
  private final HttpServerOptions options;
  private final List<String> hosts;
  private final String flag;
  private final Handler<HttpServerRequest> handler;
  private final Handler<HttpServerRequest> garbled;
  private Handler<HttpConnection> connected = _ -> {};

  /// @param portOption the command-line option to suggest if the port is in use
  public HttpListeners(
      Vertx vertx,
      HttpServerOptions options,
      List<String> hosts,
      String flag,
      Handler<HttpServerRequest> handler,
      Handler<HttpServerRequest> garbled) {
    this.vertx = vertx;
    this.options = options;
    this.hosts = List.copyOf(hosts);
    this.flag = flag;
    this.handler = handler;
    this.garbled = garbled;
  }

  public HttpListeners onConnect(Handler<HttpConnection> handler) {
    connected = handler;
    return this;
  }

  /// Listens on all configured addresses, skipping IPv6 if it is disabled.
  ///
  /// @param port 0 for an ephemeral port shared by all instances of the verticle
  /// @return the bound port
  public Future<Integer> listen(int port) {
    return port == 0 ? attempt(sharedNumber(), FREE_PORT_TRIES) : attempt(port, 1);
  }

  /// Returns a negative port number specific to this deployment.
  private int sharedNumber() {
    var deployment = String.valueOf(vertx.getOrCreateContext().deploymentID());
    return -1 - Math.floorMod(deployment.hashCode(), SHARED_NUMBERS);
  }

  private Future<Integer> attempt(int port, int tries) {
    var servers = new ArrayList<HttpServer>();
    Future<Integer> bound = Future.succeededFuture(port);
    for (var host : hosts) {
      bound = bound.compose(chosen -> bind(host, chosen, servers));
    }
    return bound.compose(
        chosen ->
            servers.isEmpty()
                ? Future.failedFuture(
                    KintsugiException.of(
                        FailureCode.UNAVAILABLE, "Cannot listen: this machine has none of the addresses " + hosts))
                : Future.succeededFuture(chosen),
        cause -> close(servers).transform(_ -> again(port, tries, cause)));
  }

  private Future<Integer> again(int port, int tries, Throwable cause) {
    if (!says(cause, "already in use")) {
      return Future.failedFuture(cause);
    }
    if (tries > 1) {
      return attempt(port - 1, tries - 1);
    }
    var taken = port < 0 ? "every free port tried" : "port " + port;
    return Future.failedFuture(
        KintsugiException.of(
            FailureCode.UNAVAILABLE, taken + " is in use by another process; choose another with " + flag));
  }

  private static Future<Void> close(List<HttpServer> servers) {
    return Future.join(servers.stream().map(HttpServer::close).toList()).mapEmpty();
  }

  private Future<Integer> bind(String host, int port, List<HttpServer> servers) {
    return vertx
        .createHttpServer(options)
        .connectionHandler(connected)
        .requestHandler(handler)
        .invalidRequestHandler(garbled)
        .listen(port < 0 ? SocketAddress.sharedRandomPort(-port, host) : SocketAddress.inetSocketAddress(port, host))
        .map(server -> {
          servers.add(server);
          return server.actualPort();
        })
        .recover(cause -> {
          if (!isAbsent(host, cause)) {
            return Future.failedFuture(cause);
          }
          LOG.info("Skipping unavailable listen address: address={}", host);
          return Future.succeededFuture(port);
        });
  }

  private static boolean isAbsent(String host, Throwable cause) {
    return host.contains(":")
        && (says(cause, "cannot assign requested address")
            || says(cause, "address family not supported")
            || says(cause, "protocol family unavailable"));
  }

  private static boolean says(Throwable cause, String words) {
    var message = cause.getMessage();
    return message != null && message.toLowerCase(Locale.ROOT).contains(words);
  }
}
