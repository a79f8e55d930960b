package io.kintsugi.gc;

import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Starts garbage collection. The grace period is configured in the catalog; the other settings
/// are:
///
/// - `periodMillis`: time between passes
/// - `firstMillis`: delay before the first pass
/// - `namesPerSecond`: file deletions per origin
/// - `compactPercent`: live share below which a pack is compacted; 0 disables compaction
/// - `compactPeriodMillis`: time between compactions
/// - `recordsPerSecond`: records copied per origin during compaction
public final class GcVerticle extends VerticleBase {
  private static final long PERIOD_MILLIS = 600_000;
  private static final long FIRST_MILLIS = 60_000;
  private static final int NAMES_PER_SECOND = 100;
  private static final int COMPACT_PERCENT = 50;
  private static final long COMPACT_PERIOD_MILLIS = 3_600_000;
  private static final int RECORDS_PER_SECOND = 1_000;

  private @Nullable GarbageCollector collector;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    long periodMillis = config().getLong("periodMillis", PERIOD_MILLIS);
    long firstMillis = config().getLong("firstMillis", Math.min(FIRST_MILLIS, periodMillis));
    int namesPerSecond = config().getInteger("namesPerSecond", NAMES_PER_SECOND);
    int compactPercent = config().getInteger("compactPercent", COMPACT_PERCENT);
    long compactMillis = config().getLong("compactPeriodMillis", COMPACT_PERIOD_MILLIS);
    int recordsPerSecond = config().getInteger("recordsPerSecond", RECORDS_PER_SECOND);
    if (periodMillis < 1
        || firstMillis < 0
        || namesPerSecond < 1
        || compactMillis < 1
        || recordsPerSecond < 1) {
      return Future.failedFuture("gc: periods and rates must be positive");
    }
    if (compactPercent < 0 || compactPercent > 90) {
      return Future.failedFuture("gc: compactPercent must be 0 to 90");
    }
    var compactors =
        new CompactionScheduler(
            env,
            new GcThrottle(recordsPerSecond),
            compactPercent,
            Duration.ofMillis(compactMillis));
    var collecting =
        new GarbageCollector(
            env, new GcThrottle(namesPerSecond), Duration.ofMillis(periodMillis), compactors);
    collector = collecting;
    new GcRequestHandler(env, collecting).open();
    return env.bus()
        .registered()
        .compose(_ -> collecting.start(Duration.ofMillis(Math.max(1, firstMillis))));
  }

  @Override
  public Future<?> stop() {
    return collector == null ? Future.succeededFuture() : collector.stop();
  }
}
