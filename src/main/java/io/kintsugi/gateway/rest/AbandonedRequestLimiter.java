package io.kintsugi.gateway.rest;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/// Bounds the work that a credential can leave behind by sending requests and hanging up.
///
/// A bus call cannot be recalled, and the limits on connections and streams no longer count it once
/// its client has left. Confined to one event loop.
final class AbandonedRequestLimiter {
  static final int MAX_PER_CREDENTIAL = 32;

  private final Map<String, Integer> runningByCredential = new HashMap<>();

  /// Runs the handler, or fails with UNAVAILABLE if too many abandoned requests are still running.
  Future<RestResponse> run(RestRequest request, Supplier<Future<RestResponse>> handler) {
    var principal = request.principal();
    if (principal == null) {
      return handler.get();
    }
    var credential = principal.credentialId();
    if (runningByCredential.getOrDefault(credential, 0) >= MAX_PER_CREDENTIAL) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.UNAVAILABLE,
              "Too many requests that this client has abandoned are still running. Retry later."));
    }
    var result = handler.get();
    request.onAbandoned(() -> {
      runningByCredential.merge(credential, 1, Integer::sum);
      result.onComplete(
          _ -> runningByCredential.computeIfPresent(credential, (_, n) -> n == 1 ? null : n - 1));
    });
    return result;
  }
}
