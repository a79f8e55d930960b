package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Computes how many more losses of disks, nodes and zones each bucket can tolerate (G5).
///
/// A shard counts if it is durable, has no reported damage, and its origin is reachable, ready and
/// of the same incarnation. The verification age of a segment counts from its write, or from when a
/// deep scan or a heal last read all of it.
public final class DurabilityReportQuery {
  private static final String MIN_TASK_REDUNDANCY =
      "SELECT min(redundancy) FROM heal_task WHERE state = 'open' AND completed IS NULL";

  private static final long LIST_ORIGINS_TIMEOUT_MILLIS = 5_000;

  /// A report on this many buckets counts as slow, and is reused for at least [#LARGE_REUSE_NANOS].
  private static final int LARGE_BUCKETS = 2_000;

  private static final long LARGE_REUSE_NANOS = 30_000_000_000L;

  private final Database db;
  private final CounterUpdater counters;
  private final RuntimeEnvironment env;
  private @Nullable Computation latest;

  /// All origins as of the latest request, including those that are down.
  private List<OriginState> pool = List.of();

  /// The last successful computation; cleared when one fails or the readable origins change.
  private @Nullable Computation lastSuccessful;

  public DurabilityReportQuery(Database db, CounterUpdater counters, RuntimeEnvironment env) {
    this.db = db;
    this.counters = counters;
    this.env = env;
  }

  /// A running or finished report query and the origins that were readable when it started.
  private static final class Computation {
    final DurabilityCalculation calculation;
    final List<OriginState> readableOrigins;
    long startNanos;
    Future<DurabilityReport> report = Future.failedFuture("Not started");
    long durationNanos = -1;

    Computation(
        DurabilityCalculation calculation, List<OriginState> readableOrigins, long startNanos) {
      this.calculation = calculation;
      this.readableOrigins = readableOrigins;
      this.startNanos = startNanos;
    }

    boolean isLarge() {
      return report.succeeded() && report.result().buckets().size() >= LARGE_BUCKETS;
    }
  }

  /// Returns the report for the currently readable origins, or fails with UNAVAILABLE while the
  /// counters are far behind.
  ///
  /// A report is expensive only if there are very many placements or buckets. It is then reused
  /// while those origins are unchanged and no heal task shows lower redundancy than its weakest
  /// bucket.
  public Future<DurabilityReport> get(GetDurability request) {
    return counters
        .catchUp()
        .compose(_ ->
            env.bus()
                .request(
                    OriginContract.LIST_ORIGINS, new ListOrigins(), LIST_ORIGINS_TIMEOUT_MILLIS))
        .compose(origins -> {
          pool = origins.origins();
          var readableOrigins = pool.stream().filter(OriginState::online).toList();
          var cached = latest;
          if (cached == null
              || !identities(cached.readableOrigins).equals(identities(readableOrigins))) {
            lastSuccessful = null;
            var report = compute(readableOrigins);
            if (cached != null) {
              cached.calculation.replaceWith(report);
            }
            return report;
          }
          if (lastSuccessful == null && !cached.report.isComplete()) {
            // The requests of one page must not each compute the first report of a large store.
            return cached.report.compose(_ -> get(request));
          }
          return switch (decide(cached)) {
            case RECOMPUTE -> usePreviousIfSlow(compute(readableOrigins));
            case JOIN_RUNNING -> usePreviousIfSlow(cached.report);
            case REUSE_UNLESS_WORSE ->
                hasRedundancyDropped(cached.report.result())
                    .compose(worse -> worse ? compute(readableOrigins) : cached.report);
          };
        });
  }

  private DurabilityRefreshDecision decide(Computation cached) {
    long ageNanos = env.nanos() - cached.startNanos;
    if (cached.report.failed()) {
      return DurabilityRefreshDecision.RECOMPUTE;
    }
    if (lastSuccessful != null && lastSuccessful.isLarge() && ageNanos < LARGE_REUSE_NANOS) {
      return cached.report.isComplete()
          ? DurabilityRefreshDecision.REUSE_UNLESS_WORSE
          : DurabilityRefreshDecision.JOIN_RUNNING;
    }
    return DurabilityRefreshDecision.decide(ageNanos, cached.durationNanos);
  }

  private Future<DurabilityReport> usePreviousIfSlow(Future<DurabilityReport> running) {
    var previous = lastSuccessful;
    return previous == null
            || (previous.durationNanos < DurabilityRefreshDecision.SLOW_NANOS
                && !previous.isLarge())
        ? running
        : hasRedundancyDropped(previous.report.result())
            .compose(worse -> worse ? running : previous.report);
  }

  private Future<Boolean> hasRedundancyDropped(DurabilityReport cached) {
    return db.query(MIN_TASK_REDUNDANCY)
        .map(rows -> {
          var minRedundancy = rows.iterator().next().getInteger(0);
          return minRedundancy != null
              && cached.buckets().stream().allMatch(one -> minRedundancy < one.spareShards());
        });
  }

  private Future<DurabilityReport> compute(List<OriginState> readableOrigins) {
    var calculation = new DurabilityCalculation(env, pool, readableOrigins);
    var computation = new Computation(calculation, readableOrigins, env.nanos());
    latest = computation;
    computation.report =
        counters
            .refreshVerification()
            .compose(_ -> {
              computation.startNanos = env.nanos();
              return calculation.start(counters);
            })
            .onComplete(result -> {
              computation.durationNanos = env.nanos() - computation.startNanos;
              if (latest == computation) {
                lastSuccessful = result.succeeded() ? computation : null;
              }
            });
    return computation.report;
  }

  /// An origin's identity changes when it is replaced or moved to another failure domain.
  private static Set<String> identities(List<OriginState> origins) {
    return origins.stream()
        .map(origin ->
            String.join(
                "/",
                origin.id(),
                origin.incarnation(),
                origin.domain(),
                origin.hardware(),
                origin.storageClass(),
                String.valueOf(origin.canFlush()),
                origin.node(),
                origin.zone()))
        .collect(Collectors.toSet());
  }
}
