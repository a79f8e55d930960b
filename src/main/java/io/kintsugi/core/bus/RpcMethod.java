package io.kintsugi.core.bus;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A typed request/response address on the [MessageBus]. Each request goes to one handler, except
/// in the scope [Scope#ALL_LOCAL].
///
/// @param address `<feature>.call.<imperative>.v<major>`, optionally followed by `@<target>`
/// @param timeoutMillis how long the caller waits; after a timeout the outcome is unknown
/// @param node the node that must handle the request, or null to choose one by `scope`
public record RpcMethod<Q extends Record, A extends Record>(
    String address,
    Class<Q> requestType,
    Class<A> responseType,
    long timeoutMillis,
    Scope scope,
    @Nullable String node) {
  public static final long DEFAULT_TIMEOUT_MILLIS = 30_000;

  private static final Pattern ADDRESS =
      Pattern.compile("\\b\\w+\\.call\\.[a-z-]+\\.v\\d+(@[\\w./-]+)?");

  /// Determines which node of a cluster handles a request.
  public enum Scope {
    /// The caller's node.
    LOCAL,
    /// Every handler on the caller's node, such as one per verticle instance. The request completes
    /// when all have answered or timed out, with the first response unless any has failed.
    ALL_LOCAL,
    /// The caller's node if it has a handler, otherwise any reachable node that has one.
    LOCAL_FIRST,

    /// Like [#LOCAL_FIRST], but a handler on the caller's event loop is preferred, which saves two
    /// thread switches. It suits callers that have an instance on every loop themselves.
    SAME_LOOP_FIRST,

    /// The node that holds the service's lease. A request waits while the lease changes hands.
    SINGLETON
  }

  public RpcMethod(String address, Class<Q> requestType, Class<A> responseType) {
    this(address, requestType, responseType, DEFAULT_TIMEOUT_MILLIS);
  }

  public RpcMethod(
      String address, Class<Q> requestType, Class<A> responseType, long timeoutMillis) {
    this(address, requestType, responseType, timeoutMillis, Scope.LOCAL_FIRST, null);
  }

  /// Removes bus addresses from a text for users, which may quote the failures that caused it.
  public static String redactAddresses(String text) {
    return text.contains(".call.")
        ? ADDRESS.matcher(text).replaceAll("an internal service (see /status/health)")
        : text;
  }

  /// Returns this method addressed to a specific target, such as an origin. Only the node that owns
  /// the target registers a handler for it.
  public RpcMethod<Q, A> at(String target) {
    return new RpcMethod<>(
        address + "@" + target, requestType, responseType, timeoutMillis, scope, node);
  }

  /// Returns the target that [#at] has added, or null.
  @Nullable String target() {
    int separator = address.indexOf('@');
    return separator < 0 ? null : address.substring(separator + 1);
  }

  public RpcMethod<Q, A> withTimeoutMillis(long millis) {
    return new RpcMethod<>(address, requestType, responseType, millis, scope, node);
  }

  /// Returns this method addressed to the named node, whatever its scope.
  public RpcMethod<Q, A> onNode(String name) {
    return new RpcMethod<>(address, requestType, responseType, timeoutMillis, scope, name);
  }

  public RpcMethod<Q, A> local() {
    return new RpcMethod<>(address, requestType, responseType, timeoutMillis, Scope.LOCAL, node);
  }

  public RpcMethod<Q, A> allLocal() {
    return new RpcMethod<>(
        address, requestType, responseType, timeoutMillis, Scope.ALL_LOCAL, node);
  }

  /// Both the handler and the caller must use the result to get that preference.
  public RpcMethod<Q, A> sameLoopFirst() {
    return new RpcMethod<>(
        address, requestType, responseType, timeoutMillis, Scope.SAME_LOOP_FIRST, node);
  }

  public RpcMethod<Q, A> singleton() {
    return new RpcMethod<>(
        address, requestType, responseType, timeoutMillis, Scope.SINGLETON, node);
  }
}
