package io.kintsugi.metadata.catalog.cluster;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Advances the store's run clock by this process's monotonic time. Soft delete is measured on the
/// run clock, and the trusted time follows it; the SQL function `tick_clock` has the rules.
///
/// An instance remembers one reading of the run clock, and claims that reading plus the time since.
/// The highest claim counts, so an interval is added once, however many instances tick.
public final class TrustedClock {
  /// A tick that a crash undoes looks like a little more downtime.
  private static final String TICK =
      "SELECT run_id, run_millis, %s FROM tick_clock($1, $2)"
          .formatted(Database.asyncCommitIf("true"));

  private final Database db;
  private final RuntimeEnvironment env;
  private @Nullable UUID runId;
  private long seenRunMillis;
  private long seenNanos;

  public TrustedClock(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  public Future<Void> tick() {
    return db.query(TICK, runId, claimMillis())
        .map(rows -> {
          var row = rows.iterator().next();
          // A new reading with every tick would lose the duration of each query.
          if (!row.getUUID(0).equals(runId) || row.getLong(1) > claimMillis()) {
            runId = row.getUUID(0);
            seenRunMillis = row.getLong(1);
            seenNanos = env.nanos();
          }
          return null;
        });
  }

  private long claimMillis() {
    return seenRunMillis + (env.nanos() - seenNanos) / 1_000_000;
  }
}
