package io.kintsugi.core.bus;

/// A typed request/response address on the [MessageBus]. Each request goes to one handler.
///
/// @param address `<feature>.call.<imperative>.v<major>`, optionally followed by `@<target>`
/// @param timeoutMillis how long the caller waits; after a timeout the outcome is unknown
public record RpcMethod<Q extends Record, A extends Record>(
    String address, Class<Q> requestType, Class<A> responseType, long timeoutMillis) {
  public static final long DEFAULT_TIMEOUT_MILLIS = 30_000;

  public RpcMethod(String address, Class<Q> requestType, Class<A> responseType) {
    this(address, requestType, responseType, DEFAULT_TIMEOUT_MILLIS);
  }

  /// Returns this method addressed to a specific target, such as an origin.
  public RpcMethod<Q, A> at(String target) {
    return new RpcMethod<>(address + "@" + target, requestType, responseType, timeoutMillis);
  }
}
