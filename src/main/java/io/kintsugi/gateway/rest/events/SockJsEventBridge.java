package io.kintsugi.gateway.rest.events;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.Permission;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.requests.RequestFeed;
import io.kintsugi.gateway.requests.RequestFilter;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.web.auth.RateLimitClass;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.kintsugi.gateway.web.connection.MonitoredRequest;
import io.vertx.core.Vertx;
import io.vertx.core.eventbus.DeliveryOptions;
import io.vertx.core.json.JsonObject;
import io.vertx.core.tracing.TracingPolicy;
import io.vertx.ext.bridge.BridgeEventType;
import io.vertx.ext.bridge.PermittedOptions;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.BodyHandler;
import io.vertx.ext.web.handler.sockjs.BridgeEvent;
import io.vertx.ext.web.handler.sockjs.SockJSBridgeOptions;
import io.vertx.ext.web.handler.sockjs.SockJSHandler;
import io.vertx.ext.web.handler.sockjs.SockJSHandlerOptions;
import io.vertx.ext.web.handler.sockjs.SockJSSocket;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/// Serves the Vert.x event bus bridge at `/eventbus`. Clients can register at the addresses of
/// [UiEventType] and at [#REQUESTS], and can neither send nor publish.
final class SockJsEventBridge {
  private static final String PATH = "/eventbus/*";
  private static final String REQUESTS = "ui.requests";
  private static final String HANDSHAKE_KEY = "events.handshake";

  /// Marks the events of this verticle instance, because all instances share the addresses.
  private static final String SENDER_HEADER = "sender";

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final TokenAuthenticator authenticator;
  private final Duration pingInterval;
  private final EventGateway.Admission admission;
  private final String senderId = UUID.randomUUID().toString();
  private final Map<SockJSSocket, EventClient> clients = new HashMap<>();

  SockJsEventBridge(
      Vertx vertx,
      RuntimeEnvironment env,
      TokenAuthenticator authenticator,
      Duration pingInterval,
      EventGateway.Admission admission) {
    this.vertx = vertx;
    this.env = env;
    this.authenticator = authenticator;
    this.pingInterval = pingInterval;
    this.admission = admission;
  }

  void mount(Router router) {
    // JSONP and the iframe transports exist for cross-site use, which is refused.
    var transports =
        new SockJSHandlerOptions()
            .setInsertJSESSIONID(false)
            .setHeartbeatInterval(pingInterval.toMillis())
            .addDisabledTransport("JSON_P")
            .addDisabledTransport("HTML_FILE")
            .addDisabledTransport("EVENT_SOURCE");
    var permitted = new SockJSBridgeOptions().setPingTimeout(2 * pingInterval.toMillis());
    for (var type : UiEventType.values()) {
      permitted.addOutboundPermitted(new PermittedOptions().setAddress(type.address()));
    }
    permitted.addOutboundPermitted(new PermittedOptions().setAddress(REQUESTS));
    router.route(PATH).handler(this::authorize);
    router
        .post(PATH)
        .handler(BodyHandler.create(false).setBodyLimit(EventGateway.MAX_MESSAGE_BYTES));
    router
        .route(PATH)
        .subRouter(
            SockJSHandler.create(vertx, transports)
                .bridge(permitted, event -> event.complete(onBridgeEvent(event))));
  }

  private void authorize(RoutingContext context) {
    context.put(RestRequest.BODY_LIMIT_KEY, (long) EventGateway.MAX_MESSAGE_BYTES);
    var request = context.request().pause();
    var monitored = MonitoredRequest.current(request.connection());
    authenticator
        .authenticate(request)
        .compose(principal ->
            authenticator
                .authorize(principal, Permission.MONITORING_READ, RateLimitClass.ADMIN)
                .map(_ -> admission.admit(request, principal)))
        .onSuccess(_ -> monitored.onAuthenticated())
        .andThen(_ -> request.resume())
        .onSuccess(handshake -> context.put(HANDSHAKE_KEY, handshake).next())
        .onFailure(context::fail);
  }

  /// Returns whether the bridge should carry out the event.
  private boolean onBridgeEvent(BridgeEvent event) {
    var socket = event.socket();
    switch (event.type()) {
      case SOCKET_CREATED -> {
        EventClient.Ticket ticket = requireNonNull(socket.routingContext().get(HANDSHAKE_KEY));
        if (!ticket.stillHasRoom()) {
          return false;
        }
        clients.put(socket, new EventClient(ticket, socket::write, socket::close));
      }
      case SOCKET_CLOSED ->
          Optional.ofNullable(clients.remove(socket)).ifPresent(EventClient::stopWatching);
      case SOCKET_ERROR -> {
        var client = clients.remove(socket);
        if (client != null) {
          client.close(EventClient.MESSAGE_TOO_BIG, "Invalid or oversized message");
        }
      }
      case REGISTER, UNREGISTER -> {
        var client = clients.get(socket);
        if (client != null && REQUESTS.equals(event.getRawMessage().getValue("address"))) {
          client.stopWatching();
          if (event.type() == BridgeEventType.REGISTER) {
            watchRequests(client, event.getRawMessage());
          }
        }
      }
      case SEND, PUBLISH -> {
        return false;
      }
      case RECEIVE -> {
        send(socket, event.getRawMessage());
        return false;
      }
      default -> {}
    }
    return true;
  }

  /// The headers of the registration are the filter.
  private void watchRequests(EventClient client, JsonObject registration) {
    var filter = new HashMap<String, String>();
    if (registration.getValue("headers") instanceof JsonObject headers) {
      headers.forEach(header -> filter.put(header.getKey(), String.valueOf(header.getValue())));
    }
    var message = JsonObject.of("type", "rec", "address", REQUESTS);
    client.watchRequests(
        () ->
            new RequestFeed(env, RequestFilter.checkOperation(filter, ApiContract.operationIds())),
        body -> env.compute(() -> message.put("body", body).encode()));
  }

  /// Writes in place of the bridge, which would queue without limit for a slow client.
  private void send(SockJSSocket socket, JsonObject message) {
    var client = clients.get(socket);
    if (client != null
        && message.remove("headers") instanceof JsonObject headers
        && senderId.equals(headers.getString(SENDER_HEADER))) {
      client.send(message.encode());
    }
  }

  void deliver(UiEventType type, JsonObject event) {
    if (!clients.isEmpty()) {
      var options =
          new DeliveryOptions()
              .setLocalOnly(true)
              .setTracingPolicy(TracingPolicy.IGNORE)
              .addHeader(SENDER_HEADER, senderId);
      vertx.eventBus().publish(type.address(), event, options);
    }
  }

  Stream<EventClient> clients() {
    return clients.values().stream();
  }
}
