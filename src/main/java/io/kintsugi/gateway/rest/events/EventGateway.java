package io.kintsugi.gateway.rest.events;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.auth.SameOriginPolicy;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.web.Router;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/// Admits event clients and connects them to the event sources.
public final class EventGateway {
  /// The limits on event clients.
  ///
  /// @param pingMillis the WebSocket ping interval; a client is stale after two intervals
  /// @param maxClients the limit per verticle instance
  public record Settings(long pingMillis, int maxClients) {
    public static final Settings DEFAULT = new Settings(30_000, 2_000);
  }

  /// Clients send only pings and subscriptions.
  static final int MAX_MESSAGE_BYTES = 16 * 1024;

  /// Does not apply to administrators.
  static final int MAX_CLIENTS_PER_USER = 100;

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final TokenAuthenticator authenticator;
  private final int maxClients;
  private final WebSocketEventEndpoint webSockets;
  private final SockJsEventBridge bridge;
  private boolean stopping;

  public EventGateway(
      Vertx vertx, RuntimeEnvironment env, TokenAuthenticator authenticator, Settings settings) {
    this.env = env;
    this.authenticator = authenticator;
    var pingInterval = Duration.ofMillis(settings.pingMillis());
    maxClients = settings.maxClients();
    webSockets = new WebSocketEventEndpoint(env, pingInterval, this::admit);
    bridge = new SockJsEventBridge(vertx, env, authenticator, pingInterval, this::admit);
  }

  /// Limits incoming messages. Compression is off because it needs a large buffer per client.
  public static HttpServerOptions configure(HttpServerOptions options) {
    return options
        .setMaxWebSocketFrameSize(MAX_MESSAGE_BYTES)
        .setMaxWebSocketMessageSize(MAX_MESSAGE_BYTES)
        .setPerFrameWebSocketCompressionSupported(false)
        .setPerMessageWebSocketCompressionSupported(false);
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/monitoring/events", webSockets::upgrade).withStreamingBody());
  }

  /// Mounts the bridge and subscribes to the event sources.
  public void start(Router router) {
    bridge.mount(router);
    env.bus().subscribe(MemberContract.NODE_STOPPING, _ -> onNodeStopping());
    var publisher = new UiEventPublisher(env, this::deliver);
    new UiEventRelay(env.bus(), publisher).start();
    var progress = new TaskProgressPoller(env.bus(), publisher);
    env.every(
        CHECK_INTERVAL,
        () -> {
          if (clients().findAny().isPresent()) {
            webSockets.checkClients();
            bridge.clients().toList().forEach(EventClient::check);
            progress.poll();
          }
        });
  }

  /// An HTTP streaming response never ends by itself and would delay the shutdown. Vert.x closes
  /// WebSockets when the server shuts down.
  private void onNodeStopping() {
    stopping = true;
    for (var client : bridge.clients().toList()) {
      client.close(EventClient.GOING_AWAY, "The node is stopping");
    }
  }

  private void deliver(UiEventType type, JsonObject event) {
    webSockets.deliver(event);
    bridge.deliver(type, event);
  }

  private Stream<EventClient> clients() {
    return Stream.concat(webSockets.clients(), bridge.clients());
  }

  /// Decides whether a request may open an event connection.
  interface Admission {
    /// Throws FORBIDDEN for a cross-site request, and UNAVAILABLE if the node is full or stopping
    /// or the user has too many connections.
    EventClient.Ticket admit(HttpServerRequest request, Principal caller);
  }

  private void requireRoom(Principal caller) {
    if (stopping) {
      throw KintsugiException.unavailable("The node is stopping");
    }
    if (clients().count() >= maxClients) {
      throw KintsugiException.unavailable(
          "This node already serves " + maxClients + " event clients");
    }
    if (!AccessPolicy.allows(caller, Permission.ADMIN)
        && clients().filter(client -> client.user().equals(caller.user())).count()
            >= MAX_CLIENTS_PER_USER) {
      throw KintsugiException.unavailable(
          "A user can have at most " + MAX_CLIENTS_PER_USER + " event clients");
    }
  }

  private EventClient.Ticket admit(HttpServerRequest request, Principal caller) {
    SameOriginPolicy.require(request);
    requireRoom(caller);
    var credential = authenticator.credentialOf(request);
    return new EventClient.Ticket(
        caller.user(),
        EventClient.channelOf(request),
        () -> requireRoom(caller),
        permission ->
            credential
                .get()
                .map(principal -> {
                  AccessPolicy.require(principal, permission);
                  return principal;
                }));
  }
}
