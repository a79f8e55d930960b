package io.kintsugi.metadata.catalog.digest;

import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.metadata.KeyRingContract.RewriteDigests;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Encrypts the digests that 1.0.0-rc.3 and earlier left in the database, in the background.
///
/// It repeats the passes of [DigestRewriter] until one finds nothing. Its only state is the row of
/// `digest_upgrade`, so it starts again after a crash, and several nodes may run it at once.
public final class DigestUpgrade {
  private static final Logger LOG = LoggerFactory.getLogger(DigestUpgrade.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(10);

  /// Keeps the work to a quarter of the time.
  private static final int PAUSE_FACTOR = 3;

  /// Copying tables of this size blocks requests for a second or two.
  private static final long MAX_COPIED_BYTES = 64 << 20;

  private static final String TABLES = String.join(", ", DigestRewriter.TABLE_NAMES);
  private static final String TABLE_IDS = "'{" + TABLES + "}'::regclass[]";

  private final CatalogDatabases databases;
  private final RuntimeEnvironment env;
  private RewriteDigests position = RewriteDigests.FIRST;
  private boolean foundInPass;

  private DigestUpgrade(CatalogDatabases databases, RuntimeEnvironment env) {
    this.databases = databases;
    this.env = env;
  }

  public static void start(CatalogDatabases databases, RuntimeEnvironment env) {
    new DigestUpgrade(databases, env).step();
  }

  private void step() {
    long startNanos = env.nanos();
    databases
        .general()
        .query("SELECT FROM digest_upgrade")
        .compose(pending -> pending.size() == 0 ? Future.succeededFuture(false) : rewritePage())
        .onSuccess(more -> {
          if (more) {
            var elapsed = Duration.ofNanos(env.nanos() - startNanos);
            env.after(elapsed.multipliedBy(PAUSE_FACTOR).plusMillis(1), this::step);
          }
        })
        .onFailure(cause -> {
          LOG.info("Digests not encrypted yet error={}", KintsugiException.from(cause).text());
          env.after(RETRY_DELAY, this::step);
        });
  }

  /// Returns whether more is left. The call goes through the bus, which checks the fence.
  private Future<Boolean> rewritePage() {
    return env.bus()
        .request(KeyRingContract.REWRITE_DIGESTS, position)
        .compose(page -> {
          boolean found = foundInPass || page.outdatedRows() > 0;
          var next = page.next();
          position = next == null ? RewriteDigests.FIRST : next;
          foundInPass = found && next != null;
          return found || next != null ? Future.succeededFuture(true) : finish().map(false);
        });
  }

  /// The planner's statistics have samples of the old values, and the pages have the old rows.
  private Future<?> finish() {
    var db = databases.counts();
    return db.query(
            "SELECT sum(pg_total_relation_size(t))::bigint FROM unnest(" + TABLE_IDS + ") t")
        .map(rows -> databases.owned() && rows.iterator().next().getLong(0) <= MAX_COPIED_BYTES)
        .compose(copy -> {
          var statements =
              copy
                  ? List.of(
                      "DELETE FROM pg_statistic WHERE starelid = ANY(" + TABLE_IDS + ")",
                      "VACUUM (FULL, ANALYZE) " + TABLES,
                      "VACUUM FULL pg_statistic",
                      "CHECKPOINT")
                  : List.of("ANALYZE " + TABLES);
          return SequentialFutures.forEach(statements, sql -> db.query(sql))
              .compose(_ -> db.query("DELETE FROM digest_upgrade"))
              .onSuccess(_ -> LOG.info("Digests in the database encrypted vacuumed={}", copy));
        });
  }
}
