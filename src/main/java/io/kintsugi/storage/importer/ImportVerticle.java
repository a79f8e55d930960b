package io.kintsugi.storage.importer;

import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.importer.ImportContract;
import io.vertx.core.Future;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Runs imports on one node of the cluster.
public final class ImportVerticle extends FeatureVerticle<ImportVerticle.Settings> {
  /// The settings of imports.
  ///
  /// @param keyFile holds the cluster key, which encrypts the credentials of the sources
  /// @param accessKey the node's configured S3 key, or empty
  /// @param sourceTimeoutMillis how long a source may stall
  /// @param retryMillis the delay after the first interruption of a pass, which then doubles
  public record Settings(
      Path keyFile, String accessKey, long sourceTimeoutMillis, long retryMillis) {
    public Settings(Path keyFile, String accessKey) {
      this(keyFile, accessKey, /* sourceTimeoutMillis= */ 30_000, /* retryMillis= */ 5_000);
    }
  }

  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var timeout = Duration.ofMillis(settings().sourceTimeoutMillis());
    var retryDelay = Duration.ofMillis(settings().retryMillis());
    return loadKeys(settings().keyFile())
        .compose(keys -> {
          var connector = new SourceConnector(context, env.clock(), keys, timeout);
          runner =
              new SingletonRunner(
                  env,
                  ImportContract.LEASE,
                  term -> {
                    var scheduler =
                        new ImportScheduler(term, connector, retryDelay, settings().accessKey());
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
