package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.health.SharedCheck;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.function.Function;

/// Runs a health check as a [SharedCheck] for anonymous callers, and separately for each other one.
public final class AnonymousCheck implements Function<RestRequest, Future<RestResponse>> {
  private final Function<RestRequest, Future<RestResponse>> check;
  private final SharedCheck<RestResponse> shared;

  public AnonymousCheck(RuntimeEnvironment env, Function<RestRequest, Future<RestResponse>> check) {
    this.check = check;
    shared = new SharedCheck<>(env);
  }

  @Override
  public Future<RestResponse> apply(RestRequest request) {
    return request.principal() == null
        ? shared.run(() -> check.apply(request))
        : check.apply(request);
  }
}
