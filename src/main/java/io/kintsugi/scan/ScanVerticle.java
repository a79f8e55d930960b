package io.kintsugi.scan;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import org.jspecify.annotations.Nullable;

/// Starts the scan service: its coordinator, request handler and verifier of external changes. One
/// node runs it at a time; shards are verified on the nodes that own them.
public final class ScanVerticle extends VerticleBase {
  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    runner =
        new SingletonRunner(VertxEnvironment.of(vertx, config()), "scan", ScanVerticle::startScans);
    return runner.start();
  }

  private static Future<?> startScans(LeaseTerm term) {
    var coordinator = new ScanCoordinator(term);
    term.onEnd(coordinator::stop);
    new ScanRequestHandler(term, coordinator).register();
    new ExternalChangeVerifier(term).start();
    coordinator.start();
    return Future.succeededFuture();
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
