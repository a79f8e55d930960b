package io.kintsugi.maintenance.scan;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Starts the scan service: its coordinator, request handler and verifier of external changes. One
/// node runs it at a time; shards are verified on the nodes that own them.
public final class ScanVerticle extends FeatureVerticle<FeatureVerticle.NoSettings> {
  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    runner = new SingletonRunner(createEnvironment(), "scan", ScanVerticle::startScans);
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
