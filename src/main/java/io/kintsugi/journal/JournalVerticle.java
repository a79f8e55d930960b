package io.kintsugi.journal;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.contract.DatabaseContract;
import io.kintsugi.contract.JournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.KeyRing;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.json.JsonArray;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Starts the journal. It is deployed after the catalog and the origins but before their users,
/// because the catalog stays fenced until it has been compared with the journal.
///
/// One node runs the journal at a time. The catalogs of the others follow its verdict.
///
/// Configuration: `keyFile` holds the cluster key, `snapshotBytes` is the minimum volume of changes
/// between snapshots, and `maintenanceMillis` is the maintenance interval. With `offline`, the
/// journal only compares and rebuilds: the catalog stays fenced and nothing is replicated.
/// `keyExisted` and `foundingDoubt` are passed to the [FoundingPolicy]. `repairedStates` names the
/// fences that a node with `repairsDatabase` ends by itself. `witnessFile` is that of the
/// [LocalWitness].
public final class JournalVerticle extends VerticleBase {
  /// Polling compensates for lost change events.
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private static final Duration IDLE_POLL_INTERVAL = Duration.ofSeconds(10);

  /// Compressed bytes, which hold some 60,000 small objects.
  private static final long DEFAULT_SNAPSHOT_BYTES = 16L * 1024 * 1024;

  private static final long DEFAULT_MAINTENANCE_MILLIS = 30_000;

  /// After this time a node starts with a fenced catalog instead of waiting for another's verdict.
  private static final long VERDICT_WAIT_MILLIS = 30_000;

  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var file = Objects.requireNonNull(config().getString("keyFile"), "keyFile is missing");
    var witnessFile = config().getString("witnessFile");
    var witness = new LocalWitness(vertx, witnessFile == null ? null : Path.of(witnessFile));
    return witness
        .load()
        .compose(_ -> vertx.fileSystem().readFile(file))
        .map(content ->
            KeyRing.of(ClusterKey.parse(content.toString(StandardCharsets.US_ASCII).strip())))
        .compose(keys -> {
          var started =
              new SingletonRunner(
                  env, CatalogJournalContract.LEASE, term -> startJournal(term, keys, witness));
          runner = started;
          return started
              .start()
              .compose(_ ->
                  started.isActive() || isOffline() ? Future.succeededFuture() : awaitVerdict(env));
        });
  }

  private boolean isOffline() {
    return config().getBoolean("offline", false);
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
            config().getBoolean("clustered", env.bus().isClustered()),
            config().getBoolean("keyExisted", false),
            config().getString("foundingDoubt"));
    var coordinator =
        new JournalCoordinator(
            env,
            env.epoch(),
            keys,
            founding,
            witness,
            config().getLong("snapshotBytes", DEFAULT_SNAPSHOT_BYTES),
            maintenanceInterval(),
            isOffline());
    env.onEnd(coordinator::stop);
    var bus = env.bus();
    bus.handle(JournalContract.SYNC, coordinator::sync);
    bus.handle(JournalContract.REPAIR, coordinator::repair);
    bus.handle(JournalContract.PUBLISH_MEMBERSHIP, coordinator::publishMembership);
    bus.handle(JournalContract.GET_JOURNAL, coordinator::view);
    bus.handle(JournalContract.START_REBUILD, coordinator::rebuild);
    bus.handle(JournalContract.FOUND_STORE, coordinator::found);
    bus.handle(JournalContract.GET_VERDICT, coordinator::verdict);
    bus.handle(JournalContract.STATUS, coordinator::status);
    bus.subscribe(DatabaseContract.DAMAGED, coordinator::onDamage);
    if (config().getBoolean("repairsDatabase", false)) {
      coordinator.followNodeRepair(
          config().getJsonArray("repairedStates", new JsonArray()).stream()
              .map(name -> FenceCode.valueOf(name.toString()))
              .toList());
    }
    if (!isOffline()) {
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
    return Duration.ofMillis(config().getLong("maintenanceMillis", DEFAULT_MAINTENANCE_MILLIS));
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
