package io.kintsugi.metadata.journal;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Starts the journal. It is deployed after the catalog and the origins but before their users,
/// because the catalog stays fenced until it has been compared with the journal.
///
/// One node runs the journal at a time. The catalogs of the others follow its verdict.
public final class JournalVerticle extends FeatureVerticle<JournalVerticle.Settings> {
  /// The journal's settings. `clustered`, `keyExisted` and `foundingDoubt` go to [FoundingPolicy].
  ///
  /// @param offline only compares and rebuilds: the catalog stays fenced and nothing is replicated
  /// @param repairedStates the fences that the node ends by itself; null if it repairs nothing
  /// @param witnessFile that of the [LocalWitness]; null in a cluster
  public record Settings(
      Path keyFile,
      boolean offline,
      boolean clustered,
      boolean keyExisted,
      @Nullable String foundingDoubt,
      @Nullable List<FenceCode> repairedStates,
      @Nullable Path witnessFile,
      @JsonUnwrapped Tuning tuning) {}

  /// The settings that only `verticles.json` changes.
  ///
  /// @param snapshotBytes the compressed changes between snapshots; by default, some 60,000 objects
  public record Tuning(long snapshotBytes, long maintenanceMillis) {
    public static final Tuning DEFAULT =
        new Tuning(/* snapshotBytes= */ 16L << 20, /* maintenanceMillis= */ 30_000);
  }

  /// After this time a node starts with a fenced catalog instead of waiting for another's verdict.
  private static final long VERDICT_WAIT_MILLIS = 30_000;

  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var witness = new LocalWitness(vertx, settings().witnessFile());
    return witness
        .load()
        .compose(_ -> loadKeys(settings().keyFile()))
        .compose(keys -> {
          var started =
              new SingletonRunner(
                  env,
                  CatalogJournalContract.LEASE,
                  term -> new JournalCoordinator(term, keys, witness, settings()).start());
          runner = started;
          return started
              .start()
              .compose(_ ->
                  started.isActive() || settings().offline()
                      ? Future.succeededFuture()
                      : awaitVerdict(env));
        });
  }

  private static Future<Void> awaitVerdict(RuntimeEnvironment env) {
    Supplier<Future<Void>> check =
        () ->
            JournalRequests.catalogState(env)
                .map(state -> state.fence().code() == FenceCode.CHECKING)
                .compose(waiting -> PeriodicJob.outcome(waiting ? "No verdict yet" : null));
    return RetryPolicy.runWithDeadline(env, VERDICT_WAIT_MILLIS, () -> true, check)
        .otherwiseEmpty();
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
