package io.kintsugi.core.bus;

import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;

/// Typed request/response and publish/subscribe messaging, the only channel between verticles.
///
/// Delivery is at most once. Records are passed by reference within a JVM and as JSON between
/// nodes, where unknown fields are ignored. A request always fails with a [KintsugiException]: the
/// handler's own, `UNAVAILABLE` if no handler is registered, or `TIMEOUT`.
///
/// In a cluster, the [RpcMethod.Scope] of a call selects the node. A request to a node that is
/// unreachable fails with `UNAVAILABLE`, and one in flight when it becomes so with `TIMEOUT`.
///
/// The timeout of a request to a target starts again whenever that [makes progress][ProgressCheck],
/// unless the caller asks for a shorter timeout than the method's.
public interface MessageBus {
  /// A handler or subscription. It ends with its verticle unless it is cancelled earlier.
  interface Registration {
    void cancel();
  }

  <E extends Record> void publish(Topic<E> topic, E event);

  <E extends Record> Registration subscribe(Topic<E> topic, Consumer<E> listener);

  /// Sends a request with the method's default timeout.
  default <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request) {
    return request(method, request, method.timeoutMillis());
  }

  <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request, long timeoutMillis);

  /// Sends a request and waits for the response, or throws its failure. Only for code that runs in
  /// `VirtualThreads.async`.
  default <Q extends Record, A extends Record> A call(RpcMethod<Q, A> method, Q request) {
    return request(method, request).await();
  }

  /// Sends a request with a streamed body. The method's timeout starts when the body has ended. If
  /// either the request or the body fails, the other fails too.
  <Q extends Record, A extends Record> Future<A> requestWithBody(
      ByteStreamSink body, RpcMethod<Q, A> method, Q request);

  <Q extends Record, A extends Record> Registration handle(
      RpcMethod<Q, A> method, Function<Q, Future<A>> handler);

  /// Completes when all subscribers and handlers registered so far are reachable.
  Future<Void> registered();

  /// Returns whether this node is configured as part of a cluster, even if it is alone right now.
  boolean isClustered();

  /// Returns the sorted names of the other nodes that answer heartbeats.
  List<String> reachablePeers();
}
