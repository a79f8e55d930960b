package io.kintsugi.contract;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;

/// Passes a reloaded configuration to the running verticles of this node.
public final class ConfigContract {
  /// Covers probing, stopping and starting origins, each of which has its own timeouts.
  private static final long TIMEOUT_MILLIS = 300_000;

  /// Addressed to a verticle by its name in `verticles.json`. Can be repeated. `origin` fails
  /// without changing anything if the settings are invalid or an origin cannot be used.
  public static final RpcMethod<Reconfigure, EmptyResponse> RECONFIGURE =
      new RpcMethod<>(
              "config.call.reconfigure.v1", Reconfigure.class, EmptyResponse.class, TIMEOUT_MILLIS)
          .local();

  private ConfigContract() {}

  /// The configuration that a restart would deploy the verticle with.
  public record Reconfigure(String json) {
    /// Omits the settings, which may contain secrets.
    @Override
    public String toString() {
      return "Reconfigure";
    }
  }
}
