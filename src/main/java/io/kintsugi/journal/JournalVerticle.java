package io.kintsugi.journal;

import io.kintsugi.contract.JournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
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
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(1);

  private static final long SNAPSHOT_BYTES = 64L * 1024 * 1024;
  private static final long TEND_MILLIS = 30_000;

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
          var own =
              new JournalCoordinator(env, keys, config().getLong("snapshotBytes", SNAPSHOT_BYTES));
          journal = own;
          var bus = env.bus();
          bus.handle(JournalContract.REACH, own::reach);
          bus.handle(JournalContract.GET_JOURNAL, own::view);
          bus.handle(JournalContract.START_REBUILD, own::rebuild);
          bus.handle(JournalContract.STATUS, own::status);
          bus.subscribe(CatalogJournalContract.CHANGES_MADE, _ -> own.hint());
          env.every(LOOK_AGAIN, own::hint);
          var pause = Duration.ofMillis(config().getLong("tendMillis", TEND_MILLIS));
          env.every(pause, own::tend);
          return bus.registered().compose(_ -> own.start());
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
