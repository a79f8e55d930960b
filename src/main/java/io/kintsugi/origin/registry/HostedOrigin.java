package io.kintsugi.origin.registry;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.vertx.core.Deployable;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Answers for one origin on a context of its own.
public interface HostedOrigin extends Deployable {
  /// From now on the origin is what it is said to be here. Answers the caller, on its own context,
  /// how the origin stands by that; null if it is not served.
  Future<@Nullable OriginState> apply(OriginDefinition definition);

  /// From now on it is probed so often.
  void probeEvery(Duration interval);
}
