package io.kintsugi.maintenance.gc;

import static io.kintsugi.core.Arguments.require;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.core.VirtualThreads;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Starts garbage collection.
public final class GcVerticle extends FeatureVerticle<GcVerticle.Settings> {
  /// The settings of garbage collection. The grace period is one of the catalog's.
  ///
  /// @param compactPercent the live share below which a pack is compacted; 0 for never
  /// @param initialDelayMillis the delay before the first pass; null for a period, at most a minute
  /// @param filesPerSecond the most file deletions per origin
  /// @param compactPeriodMillis the time between checks of all packs for compaction
  /// @param recordsPerSecond records copied per origin during compaction
  public record Settings(
      int compactPercent,
      long periodMillis,
      @Nullable Long initialDelayMillis,
      int filesPerSecond,
      long compactPeriodMillis,
      int recordsPerSecond) {
    public Settings {
      require(compactPercent >= 0 && compactPercent <= 90, "compactPercent must be 0 to 90");
      require(
          periodMillis >= 1
              && filesPerSecond >= 1
              && compactPeriodMillis >= 1
              && recordsPerSecond >= 1,
          "Periods and rates must be positive");
    }

    public Settings(int compactPercent) {
      this(
          compactPercent,
          /* periodMillis= */ 60_000,
          /* initialDelayMillis= */ null,
          /* filesPerSecond= */ 10_000,
          /* compactPeriodMillis= */ 3_600_000,
          /* recordsPerSecond= */ 1_000);
    }
  }

  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    VirtualThreads.requireContext();
    var env = createEnvironment();
    long periodMillis = settings().periodMillis();
    long initialDelayMillis =
        requireNonNullElse(settings().initialDelayMillis(), Math.min(60_000, periodMillis));
    runner =
        new SingletonRunner(
            env,
            CatalogLeaseContract.GC_LEASE,
            term -> {
              var compaction =
                  new CompactionScheduler(
                      term,
                      settings().recordsPerSecond(),
                      () -> settings().compactPercent(),
                      Duration.ofMillis(settings().compactPeriodMillis()));
              var collector =
                  new GarbageCollector(
                      term,
                      settings().filesPerSecond(),
                      Duration.ofMillis(periodMillis),
                      compaction);
              term.onEnd(collector::stop);
              new GcRequestHandler(term, collector).register();
              return collector.start(Duration.ofMillis(Math.max(1, initialDelayMillis)));
            });
    return runner.start();
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
