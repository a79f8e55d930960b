package io.kintsugi.gateway.rest.events;

import io.kintsugi.contract.access.Permission;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.requests.RequestFeed;
import io.netty.channel.Channel;
import io.vertx.core.Future;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.net.impl.ConnectionBase;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One connected WebSocket or SockJS client. A client is disconnected rather than skipped when it
/// falls behind, so it never misses an event without noticing.
final class EventClient {
  static final int GOING_AWAY = 1001;
  static final int POLICY_VIOLATION = 1008;
  static final int MESSAGE_TOO_BIG = 1009;
  static final int TRY_AGAIN_LATER = 1013;

  private static final Logger LOG = LoggerFactory.getLogger(EventClient.class);
  private static final int MAX_PENDING_CHARS = 256 * 1024;
  private static final int MAX_UNWRITABLE_CHECKS = 10;

  /// The result of admitting a client.
  ///
  /// @param channel the socket of a WebSocket, or null if the client uses HTTP requests
  /// @param roomCheck throws UNAVAILABLE if there are too many clients
  /// @param accessCheck fails once the client's credential no longer has the permission
  record Ticket(
      String user,
      @Nullable Channel channel,
      Runnable roomCheck,
      Function<Permission, Future<?>> accessCheck) {
    /// A client can delay its handshake, so others may have taken the room since its admission.
    boolean stillHasRoom() {
      try {
        roomCheck.run();
        return true;
      } catch (KintsugiException _) {
        return false;
      }
    }
  }

  private final String user;
  private final @Nullable Channel channel;
  private final Function<Permission, Future<?>> accessCheck;
  private final Function<String, Future<Void>> writer;
  private final BiConsumer<Integer, String> closer;
  private long pendingChars;
  private int unwritableChecks;
  private boolean closed;
  private int watchNumber;

  /// Creates a client.
  ///
  /// @param closer closes the connection with a WebSocket status code and a reason
  EventClient(
      Ticket ticket, Function<String, Future<Void>> writer, BiConsumer<Integer, String> closer) {
    user = ticket.user();
    channel = ticket.channel();
    accessCheck = ticket.accessCheck();
    this.writer = writer;
    this.closer = closer;
  }

  /// Returns the socket of a WebSocket handshake, or null for any other request.
  static @Nullable Channel channelOf(HttpServerRequest request) {
    return request.canUpgradeToWebSocket() && request.connection() instanceof ConnectionBase base
        ? base.channelHandlerContext().channel()
        : null;
  }

  String user() {
    return user;
  }

  void send(String message) {
    if (closed) {
      return;
    }
    if (pendingChars > MAX_PENDING_CHARS) {
      closeAsSlow();
      return;
    }
    pendingChars += message.length();
    writer.apply(message).onComplete(_ -> pendingChars -= message.length());
  }

  /// Sends requests to an administrator, until [#stopWatching] or a failure. Unlike events, they
  /// wait for the client, so it loses some instead of its connection.
  ///
  /// @param wrap builds the message for a body
  void watchRequests(Supplier<RequestFeed> feed, Function<Object, Future<String>> wrap) {
    int number = ++watchNumber;
    Function<Object, Future<Void>> send =
        body ->
            wrap.apply(body)
                .compose(text ->
                    number == watchNumber ? writer.apply(text) : Future.failedFuture("stopped"));
    Future.succeededFuture()
        .compose(_ -> feed.get().follow(() -> accessCheck.apply(Permission.ADMIN), send::apply))
        .recover(cause -> send.apply(Map.of("error", KintsugiException.from(cause).text())));
  }

  void stopWatching() {
    watchNumber++;
  }

  /// Closes the connection if its credential is no longer valid or it has stopped reading. The
  /// latter also bounds the pongs and error replies that Vert.x writes by itself.
  void check() {
    unwritableChecks = channel == null || channel.isWritable() ? 0 : unwritableChecks + 1;
    if (unwritableChecks >= MAX_UNWRITABLE_CHECKS) {
      closeAsSlow();
    }
    accessCheck
        .apply(Permission.MONITORING_READ)
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          if (failure.is(FailureCode.AUTH_ERROR) || failure.is(FailureCode.FORBIDDEN)) {
            close(POLICY_VIOLATION, "The credential has expired or was revoked");
          } else {
            close(TRY_AGAIN_LATER, "The credential cannot be verified");
          }
        });
  }

  private void closeAsSlow() {
    close(TRY_AGAIN_LATER, "The client does not keep up with the events");
  }

  void close(int status, String reason) {
    if (!closed) {
      closed = true;
      LOG.debug("Closing event client status={} reason=\"{}\"", status, reason);
      closer.accept(status, reason);
    }
    // The closing handshake would queue behind the data that the client does not read.
    if (channel != null && channel.isOpen() && !channel.isWritable()) {
      var _ = channel.pipeline().firstContext().close();
    }
  }
}
