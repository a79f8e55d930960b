package io.kintsugi.gateway.rest.events;

import static java.util.Objects.requireNonNull;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.ServerWebSocket;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Sends every event to each client of the plain WebSocket, and ignores what clients send.
final class WebSocketEventEndpoint {
  private final RuntimeEnvironment env;
  private final Duration pingInterval;
  private final EventGateway.Admission admission;
  private final Set<Subscriber> subscribers = new LinkedHashSet<>();

  WebSocketEventEndpoint(
      RuntimeEnvironment env, Duration pingInterval, EventGateway.Admission admission) {
    this.env = env;
    this.pingInterval = pingInterval;
    this.admission = admission;
  }

  Future<RestResponse> upgrade(RestRequest httpRequest) {
    var request = httpRequest.http().pause();
    if (!request.canUpgradeToWebSocket()) {
      throw KintsugiException.invalid("This path is a WebSocket. Connect with a WebSocket client.");
    }
    var ticket = admission.admit(request, requireNonNull(httpRequest.principal()));
    return request
        .toWebSocket()
        .map(socket -> {
          var client =
              new EventClient(
                  ticket,
                  socket::writeTextMessage,
                  (status, reason) -> socket.close(status.shortValue(), reason));
          if (ticket.stillHasRoom()) {
            register(new Subscriber(socket, client));
          } else {
            client.close(EventClient.TRY_AGAIN_LATER, "Too many event clients");
          }
          return new RestResponse.Upgraded();
        });
  }

  private void register(Subscriber subscriber) {
    subscribers.add(subscriber);
    subscriber
        .socket
        .pongHandler(_ -> subscriber.lastPongNanos = env.nanos())
        // Vert.x enforces the message size limit only if a message handler is set.
        .textMessageHandler(_ -> {})
        .binaryMessageHandler(_ -> {})
        .exceptionHandler(_ ->
            subscriber.client.close(EventClient.MESSAGE_TOO_BIG, "Invalid or oversized message"))
        .closeHandler(_ -> subscribers.remove(subscriber));
  }

  void deliver(JsonObject event) {
    if (!subscribers.isEmpty()) {
      var text = event.encode();
      List.copyOf(subscribers).forEach(subscriber -> subscriber.client.send(text));
    }
  }

  void checkClients() {
    long now = env.nanos();
    List.copyOf(subscribers).forEach(subscriber -> subscriber.check(now));
  }

  Stream<EventClient> clients() {
    return subscribers.stream().map(subscriber -> subscriber.client);
  }

  private final class Subscriber {
    private final ServerWebSocket socket;
    private final EventClient client;
    private long lastPingNanos = env.nanos();
    private long lastPongNanos = lastPingNanos;

    Subscriber(ServerWebSocket socket, EventClient client) {
      this.socket = socket;
      this.client = client;
    }

    void check(long now) {
      if (now - lastPongNanos >= 2 * pingInterval.toNanos()) {
        client.close(EventClient.GOING_AWAY, "The client did not respond to pings");
        return;
      }
      if (now - lastPingNanos >= pingInterval.toNanos()) {
        lastPingNanos = now;
        socket.writePing(Buffer.buffer());
      }
      client.check();
    }
  }
}
