package io.kintsugi.journal;

import io.kintsugi.contract.JournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.KeyRing;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Starts the journal. It is deployed after the catalog and the origins but before their users,
/// because the catalog stays fenced until it has been compared with the journal.
///
/// Configuration: `keyFile` holds the cluster key, `snapshotBytes` is the minimum volume of changes
/// between snapshots, and `tendMillis` is the maintenance interval.
public final class JournalVerticle extends VerticleBase {
  /// Polling compensates for lost change events.
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private static final long DEFAULT_SNAPSHOT_BYTES = 64L * 1024 * 1024;
  private static final long DEFAULT_MAINTENANCE_MILLIS = 30_000;

  private @Nullable JournalCoordinator journal;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var file = Objects.requireNonNull(config().getString("keyFile"), "keyFile is missing");
    return vertx
        .fileSystem()
        .readFile(file)
        .map(content ->
            KeyRing.of(ClusterKey.parse(content.toString(StandardCharsets.US_ASCII).strip())))
        .compose(keys -> {
          var coordinator =
              new JournalCoordinator(
                  env, keys, config().getLong("snapshotBytes", DEFAULT_SNAPSHOT_BYTES));
          journal = coordinator;
          var bus = env.bus();
          bus.handle(JournalContract.SYNC, coordinator::sync);
          bus.handle(JournalContract.REPAIR, coordinator::repair);
          bus.handle(JournalContract.GET_JOURNAL, coordinator::view);
          bus.handle(JournalContract.START_REBUILD, coordinator::rebuild);
          bus.handle(JournalContract.STATUS, coordinator::status);
          bus.subscribe(
              CatalogJournalContract.CHANGES_AVAILABLE, _ -> coordinator.onChangesCommitted());
          bus.subscribe(OriginContract.ORIGIN_CHANGED, _ -> coordinator.onOriginChanged());
          env.every(POLL_INTERVAL, coordinator::poll);
          var maintenanceInterval =
              Duration.ofMillis(config().getLong("tendMillis", DEFAULT_MAINTENANCE_MILLIS));
          env.every(maintenanceInterval, coordinator::runMaintenance);
          return bus.registered().compose(_ -> coordinator.start());
        });
  }

  @Override
  public Future<?> stop() {
    if (journal != null) {
      journal.stop();
    }
    return Future.succeededFuture();
  }
}
