package io.kintsugi.metadata.journal;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.vertx.core.Future;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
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

  /// Polling compensates for lost change events.
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private static final Duration IDLE_POLL_INTERVAL = Duration.ofSeconds(10);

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
                  env, CatalogJournalContract.LEASE, term -> startJournal(term, keys, witness));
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
    return RetryPolicy.runWithDeadline(
            env,
            VERDICT_WAIT_MILLIS,
            () -> true,
            () ->
                env.bus()
                    .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
                    .<Void>compose(state ->
                        state.fence().code() == FenceCode.CHECKING
                            ? Future.failedFuture(
                                KintsugiException.of(FailureCode.UNAVAILABLE, "No verdict yet"))
                            : Future.succeededFuture()))
        .otherwiseEmpty();
  }

  private Future<?> startJournal(LeaseTerm env, KeyRing keys, LocalWitness witness) {
    var founding =
        new FoundingPolicy(
            settings().clustered(), settings().keyExisted(), settings().foundingDoubt());
    var coordinator =
        new JournalCoordinator(
            env,
            env.epoch(),
            keys,
            founding,
            witness,
            settings().tuning().snapshotBytes(),
            maintenanceInterval(),
            settings().offline());
    env.onEnd(coordinator::stop);
    var bus = env.bus();
    bus.handle(JournalContract.SYNC, coordinator::sync);
    bus.handle(JournalContract.REPAIR, coordinator::repair);
    bus.handle(JournalContract.PURGE, coordinator::purge);
    bus.handle(JournalContract.PUBLISH_MEMBERSHIP, coordinator::publishMembership);
    bus.handle(JournalContract.GET_JOURNAL, coordinator::view);
    bus.handle(JournalContract.START_REBUILD, coordinator::rebuild);
    bus.handle(JournalContract.FOUND_STORE, coordinator::found);
    bus.handle(JournalContract.GET_VERDICT, coordinator::verdict);
    bus.handle(JournalContract.STATUS, coordinator::status);
    bus.subscribe(DatabaseContract.DAMAGED, coordinator::onDamage);
    if (settings().repairedStates() != null) {
      coordinator.followNodeRepair(settings().repairedStates());
    }
    if (!settings().offline()) {
      scheduleReplication(env, coordinator);
    }
    return bus.registered().compose(_ -> coordinator.start());
  }

  private void scheduleReplication(LeaseTerm env, JournalCoordinator coordinator) {
    var bus = env.bus();
    bus.subscribe(CatalogJournalContract.CHANGES_AVAILABLE, _ -> coordinator.onChangesCommitted());
    bus.subscribe(OriginContract.ORIGIN_CHANGED, _ -> coordinator.onOriginChanged());
    new IdlePacer(env).every(POLL_INTERVAL, IDLE_POLL_INTERVAL, coordinator::poll);
    coordinator.scheduleMaintenance(maintenanceInterval());
  }

  private Duration maintenanceInterval() {
    return Duration.ofMillis(settings().tuning().maintenanceMillis());
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
