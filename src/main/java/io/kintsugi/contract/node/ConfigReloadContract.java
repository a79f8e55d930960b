package io.kintsugi.contract.node;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;

/// Bus API for reloading a node's configuration. The call is idempotent.
public final class ConfigReloadContract {
  /// Covers a start that is still in progress, and the probes of changed origins.
  private static final long TIMEOUT_MILLIS = 120_000;

  /// Brings a node to where a restart would, by reloading its configuration and certificate. Fails
  /// with CONFLICT if they are invalid, or if a change needs a real restart.
  public static final RpcMethod<ReloadConfig, EmptyResponse> RELOAD_CONFIG =
      new RpcMethod<>(
              "node.call.reload-config.v1", ReloadConfig.class, EmptyResponse.class, TIMEOUT_MILLIS)
          .local();

  /// With `dryRun`, the node reads and checks its files, but changes nothing.
  public record ReloadConfig(boolean dryRun) {}

  private ConfigReloadContract() {}
}
