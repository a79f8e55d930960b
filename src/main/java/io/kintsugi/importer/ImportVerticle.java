package io.kintsugi.importer;

import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.contract.ImportContract;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.KeyRing;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Runs imports on one node of the cluster.
///
/// Configuration:
/// - `keyFile`: holds the cluster key, which encrypts the credentials of the sources
/// - `sourceTimeoutMillis`: how long a source may stall (30 seconds)
/// - `retryMillis`: the delay after the first interruption of a pass, which then doubles (5
///   seconds)
public final class ImportVerticle extends VerticleBase {
  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    var keyFile = config().getString("keyFile");
    if (keyFile == null) {
      return Future.failedFuture("import: keyFile is not configured");
    }
    var env = VertxEnvironment.of(vertx, config());
    var timeout = Duration.ofMillis(config().getLong("sourceTimeoutMillis", 30_000L));
    var retryDelay = Duration.ofMillis(config().getLong("retryMillis", 5_000L));
    return vertx
        .fileSystem()
        .readFile(keyFile)
        .compose(file -> {
          var keys = KeyRing.of(ClusterKey.parse(file.toString().strip()));
          var connector = new SourceConnector(context, env.clock(), keys, timeout);
          runner =
              new SingletonRunner(
                  env,
                  ImportContract.LEASE,
                  term -> {
                    var scheduler = new ImportScheduler(term, connector, retryDelay);
                    new ImportRequestHandler(term, connector, scheduler).register();
                    scheduler.start();
                    return Future.succeededFuture();
                  });
          return runner.start();
        })
        .compose(_ -> env.bus().registered());
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
