package io.kintsugi.scan;

import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import org.jspecify.annotations.Nullable;

/// Starts the scan service: its coordinator, request handler and verifier of external changes.
public final class ScanVerticle extends VerticleBase {
  private @Nullable ScanCoordinator coordinator;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var newCoordinator = new ScanCoordinator(env);
    coordinator = newCoordinator;
    new ScanRequestHandler(env, newCoordinator).register();
    new ExternalChangeVerifier(env).start();
    newCoordinator.start();
    return env.bus().registered();
  }

  @Override
  public Future<?> stop() {
    if (coordinator != null) {
      coordinator.stop();
    }
    return Future.succeededFuture();
  }
}
