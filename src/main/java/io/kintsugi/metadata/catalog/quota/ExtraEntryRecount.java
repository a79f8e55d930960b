package io.kintsugi.metadata.catalog.quota;

import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Corrects `bucket_usage.extra_entries` after an upgrade from a release that did not maintain it.
///
/// One statement reads both the rows and the counters, and their difference is added afterwards.
/// Writers therefore do not wait for the scan.
public final class ExtraEntryRecount {
  private static final Logger LOG = LoggerFactory.getLogger(ExtraEntryRecount.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(30);

  private static final String CLAIM =
      "SELECT FROM usage_recount WHERE NOT EXISTS (SELECT FROM rebuild) FOR UPDATE SKIP LOCKED";

  private static final String FIND_DIFFERENCES =
      """
      SELECT bucket_id, sum(entries)::bigint FROM (
        SELECT bucket_id, %s AS entries FROM version v WHERE deleted_seq IS NULL OR retained
        UNION ALL
        SELECT bucket_id, %s * (1 + (SELECT count(*) FROM part p WHERE p.upload_id = u.upload_id))
          FROM upload u WHERE state = 'open'
        UNION ALL SELECT bucket_id, -extra_entries FROM bucket_usage) item
       GROUP BY bucket_id HAVING sum(entries) <> 0
      """
          .formatted(MetadataEntries.ofVersionRow("v"), MetadataEntries.ofUploadRow("u"));

  private static final String CORRECT =
      "UPDATE bucket_usage SET extra_entries = extra_entries + u.difference"
          + " FROM unnest($1::int[], $2::bigint[]) AS u(id, difference) WHERE bucket_id = u.id";

  private ExtraEntryRecount() {}

  /// Keeps trying in the background until no recount is pending.
  public static void start(CatalogDatabases databases, RuntimeEnvironment env) {
    databases
        .general()
        .query("SELECT FROM usage_recount")
        .compose(pending ->
            pending.size() == 0
                ? Future.succeededFuture(true)
                : databases.counts().inTransaction(ExtraEntryRecount::tryRecount))
        .onFailure(cause ->
            LOG.info("Usage not recounted yet error={}", KintsugiException.from(cause).text()))
        .onComplete(done -> {
          if (done.failed() || !done.result()) {
            env.after(RETRY_DELAY, () -> start(databases, env));
          }
        });
  }

  private static Future<Boolean> tryRecount(SqlConnection tx) {
    return Database.run(tx, CLAIM)
        .compose(
            claimed -> claimed.size() == 0 ? Future.succeededFuture(false) : recount(tx).map(true));
  }

  /// The transaction must have locked the row of `usage_recount`, if there is one.
  public static Future<?> recount(SqlConnection tx) {
    return tx.query("SET LOCAL enable_seqscan = on")
        .execute()
        .compose(_ -> Database.run(tx, FIND_DIFFERENCES))
        .compose(rows ->
            Future.all(
                Database.run(tx, "SELECT FROM change_sequence FOR UPDATE"),
                Database.run(
                    tx,
                    CORRECT,
                    SqlRows.map(rows, row -> row.getInteger(0)).toArray(Integer[]::new),
                    SqlRows.map(rows, row -> row.getLong(1)).toArray(Long[]::new)),
                Database.run(tx, "DELETE FROM usage_recount")));
  }
}
