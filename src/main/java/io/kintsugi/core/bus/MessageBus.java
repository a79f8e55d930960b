package io.kintsugi.core.bus;

import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import java.util.function.Consumer;
import java.util.function.Function;

/// Typed request/response and publish/subscribe messaging, the only channel between verticles.
///
/// Delivery is at most once. Records are passed by reference within a JVM and as JSON between
/// nodes, where unknown fields are ignored. A request always fails with a [KintsugiException]: the
/// handler's own, `UNAVAILABLE` if no handler is registered, or `TIMEOUT`.
public interface MessageBus {
  <E extends Record> void publish(Topic<E> topic, E event);

  <E extends Record> void subscribe(Topic<E> topic, Consumer<E> listener);

  /// Sends a request with the method's default timeout.
  default <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> call, Q request) {
    return request(call, request, call.timeoutMillis());
  }

  <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> call, Q request, long timeoutMillis);

  /// Sends a request with a streamed body. The method's timeout starts when the body has ended. If
  /// either the request or the body fails, the other fails too.
  <Q extends Record, A extends Record> Future<A> requestWithBody(
      ByteStreamSink body, RpcMethod<Q, A> call, Q request);

  <Q extends Record, A extends Record> void handle(
      RpcMethod<Q, A> call, Function<Q, Future<A>> handler);

  /// Completes when all subscribers and handlers registered so far are reachable.
  Future<Void> registered();
}
