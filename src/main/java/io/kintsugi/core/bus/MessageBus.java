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
  default <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request) {
    return request(method, request, method.timeoutMillis());
  }

  <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request, long timeoutMillis);

  /// Sends a request with a streamed body. The method's timeout starts when the body has ended. If
  /// either the request or the body fails, the other fails too.
  <Q extends Record, A extends Record> Future<A> requestWithBody(
      ByteStreamSink body, RpcMethod<Q, A> method, Q request);

  <Q extends Record, A extends Record> void handle(
      RpcMethod<Q, A> method, Function<Q, Future<A>> handler);

  /// Completes when all subscribers and handlers registered so far are reachable.
  Future<Void> registered();
}
