package io.kintsugi.core.bus;

import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import java.util.function.Consumer;
import java.util.function.Function;

/// The only way verticles meet. It delivers at most once. Within a JVM a message is the same
/// immutable record; between nodes it is JSON in which unknown fields are ignored.
///
/// A failed answer is always a [KintsugiException].
public interface MessageBus {
  <E extends Record> void publish(Topic<E> topic, E event);

  <E extends Record> void subscribe(Topic<E> topic, Consumer<E> listener);

  /// Asks and waits for the call's own time.
  default <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> call, Q request) {
    return request(call, request, call.timeoutMillis());
  }

  <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> call, Q request, long timeoutMillis);

  /// Asks with bytes on the way: no time limit while `body` moves, the call's own once it has
  /// ended; fails at once when `body` fails.
  <Q extends Record, A extends Record> Future<A> requestWithBody(
      ByteStreamSink body, RpcMethod<Q, A> call, Q request);

  <Q extends Record, A extends Record> void handle(
      RpcMethod<Q, A> call, Function<Q, Future<A>> handler);

  /// Done when every listener and answerer registered so far can be reached.
  Future<Void> registered();
}
