package io.kintsugi.gc;

import io.kintsugi.common.ReloadHandler;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Starts garbage collection. The grace period is configured in the catalog; the other settings
/// are:
///
/// - `periodMillis`: time between passes
/// - `initialDelayMillis`: delay before the first pass
/// - `filesPerSecond`: file deletions per origin
/// - `compactPercent`: live share below which a pack is compacted; 0 disables compaction
/// - `compactPeriodMillis`: time between checks of all packs for compaction
/// - `recordsPerSecond`: records copied per origin during compaction
public final class GcVerticle extends VerticleBase {
  private static final long DEFAULT_PERIOD_MILLIS = 60_000;
  private static final long DEFAULT_INITIAL_DELAY_MILLIS = 60_000;
  private static final int DEFAULT_FILES_PER_SECOND = 100;
  private static final int DEFAULT_COMPACT_PERCENT = 50;
  private static final long DEFAULT_COMPACT_PERIOD_MILLIS = 3_600_000;
  private static final int DEFAULT_RECORDS_PER_SECOND = 1_000;

  private @Nullable SingletonRunner runner;
  private int compactPercent;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    long periodMillis = config().getLong("periodMillis", DEFAULT_PERIOD_MILLIS);
    long initialDelayMillis =
        config()
            .getLong("initialDelayMillis", Math.min(DEFAULT_INITIAL_DELAY_MILLIS, periodMillis));
    int filesPerSecond = config().getInteger("filesPerSecond", DEFAULT_FILES_PER_SECOND);
    configure(config());
    long compactMillis = config().getLong("compactPeriodMillis", DEFAULT_COMPACT_PERIOD_MILLIS);
    int recordsPerSecond = config().getInteger("recordsPerSecond", DEFAULT_RECORDS_PER_SECOND);
    if (periodMillis < 1
        || initialDelayMillis < 0
        || filesPerSecond < 1
        || compactMillis < 1
        || recordsPerSecond < 1) {
      return Future.failedFuture("gc: periods and rates must be positive");
    }
    ReloadHandler.register(
        env,
        "gc",
        next -> {
          configure(next);
          return Future.succeededFuture();
        });
    runner =
        new SingletonRunner(
            env,
            CatalogLeaseContract.GC_LEASE,
            term -> {
              var compaction =
                  new CompactionScheduler(
                      term,
                      new GcThrottle(recordsPerSecond),
                      () -> compactPercent,
                      Duration.ofMillis(compactMillis));
              var collector =
                  new GarbageCollector(
                      term,
                      new GcThrottle(filesPerSecond),
                      Duration.ofMillis(periodMillis),
                      compaction);
              term.onEnd(collector::stop);
              new GcRequestHandler(term, collector).register();
              return collector.start(Duration.ofMillis(Math.max(1, initialDelayMillis)));
            });
    return runner.start();
  }

  private void configure(JsonObject config) {
    int percent = config.getInteger("compactPercent", DEFAULT_COMPACT_PERCENT);
    if (percent < 0 || percent > 90) {
      throw new IllegalArgumentException("gc: compactPercent must be 0 to 90");
    }
    compactPercent = percent;
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
