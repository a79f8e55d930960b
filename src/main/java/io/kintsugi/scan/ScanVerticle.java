package io.kintsugi.scan;

import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import org.jspecify.annotations.Nullable;

/// Starts the scan service: its coordinator, request handler and verifier of external changes.
public final class ScanVerticle extends VerticleBase {
  private @Nullable ScanCoordinator scanner;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var scanning = new ScanCoordinator(env);
    scanner = scanning;
    new ScanRequestHandler(env, scanning).open();
    new ExternalChangeVerifier(env).open();
    scanning.start();
    return env.bus().registered();
  }

  @Override
  public Future<?> stop() {
    if (scanner != null) {
      scanner.stop();
    }
    return Future.succeededFuture();
  }
}
