package io.kintsugi.common;

import io.kintsugi.contract.ConfigContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.function.Function;

/// Delivers a reloaded configuration to a verticle, in the form that it was deployed with.
public final class ReloadHandler {
  private ReloadHandler() {}

  /// Handles reloads for the verticle that has this name in `verticles.json`.
  public static void register(
      RuntimeEnvironment env, String verticle, Function<JsonObject, Future<?>> apply) {
    env.bus()
        .handle(
            ConfigContract.RECONFIGURE.at(verticle),
            request -> apply.apply(new JsonObject(request.json())).map(new EmptyResponse()));
  }
}
