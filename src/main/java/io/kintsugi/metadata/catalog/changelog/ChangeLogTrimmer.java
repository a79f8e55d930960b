package io.kintsugi.metadata.catalog.changelog;

import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import java.util.concurrent.atomic.AtomicLong;

/// Deletes changes from the start of the log, so that the remainder has no gap.
public final class ChangeLogTrimmer {
  /// The recent changes that stay for readers who follow the log.
  private static final long WINDOW_BYTES = 16 << 20;

  private static final long BATCH_BYTES = 4 << 20;

  /// The least that a row counts for, so that each limit also bounds the number of rows.
  private static final int MIN_ROW_BYTES = 1024;

  /// Selects the first `$2` bytes of the log, given a condition and a direction.
  private static final String PREFIX =
      """
      SELECT seq, bytes FROM (
        SELECT seq, bytes, sum(bytes) OVER (ORDER BY seq %2$s) - bytes AS before FROM (
          SELECT seq, greatest(pg_column_size(body), %3$d) AS bytes FROM change
           WHERE %1$s ORDER BY seq %2$s LIMIT $2::bigint / %3$d) c) c
       WHERE before < $2::bigint
      """;

  private static final String LAST_BEFORE_WINDOW =
      "SELECT least(min(seq) - 1, $1) FROM (%s) c"
          .formatted(PREFIX.formatted("true", "DESC", MIN_ROW_BYTES));

  private static final String DELETE_BATCH =
      """
      WITH batch AS (%s AND seq <= $1),
        deleted AS (DELETE FROM change WHERE seq = ANY (ARRAY(SELECT seq FROM batch)))
      SELECT coalesce(max(seq), $1), coalesce(sum(bytes), 0) FROM batch
      """
          .formatted(PREFIX.formatted("seq > $3", "ASC", MIN_ROW_BYTES));

  /// VACUUM shortens a table only by the empty pages at its end, where a backlog leaves the window.
  private static final String MOVE_TO_FRONT =
      """
      WITH moved AS (DELETE FROM change WHERE seq > $1 RETURNING *)
      INSERT INTO change SELECT * FROM moved
      """;

  private final Database db;
  private long unvacuumedBytes;

  public ChangeLogTrimmer(Database db) {
    this.db = db;
  }

  public Future<?> truncate(TruncateChanges request) {
    long upToSeq = request.upToSeq();
    if (!request.keepsWindow()) {
      return deleteUpTo(upToSeq);
    }
    return db.query(LAST_BEFORE_WINDOW, upToSeq, WINDOW_BYTES)
        .map(rows -> rows.iterator().next().getLong(0))
        .compose(seq -> deleteUpTo(seq).compose(_ -> reclaimSpace(seq, upToSeq)));
  }

  private Future<Void> deleteUpTo(long upToSeq) {
    var deletedSeq = new AtomicLong();
    return SequentialFutures.repeat(() ->
        db.inTransaction(
                tx -> Database.run(tx, DELETE_BATCH, upToSeq, BATCH_BYTES, deletedSeq.get()))
            .map(rows -> {
              var row = rows.iterator().next();
              deletedSeq.set(row.getLong(0));
              unvacuumedBytes += row.getLong(1);
              return deletedSeq.get() < upToSeq;
            }));
  }

  /// Autovacuum comes once a minute, in which a busy store writes many times the window. A backlog
  /// is vacuumed only once the deletion has stopped short, at the window.
  private Future<?> reclaimSpace(long deletedSeq, long upToSeq) {
    if (deletedSeq == upToSeq || unvacuumedBytes < 2 * BATCH_BYTES) {
      return Future.succeededFuture();
    }
    boolean afterBacklog = unvacuumedBytes > 2 * WINDOW_BYTES;
    unvacuumedBytes = 0;
    return afterBacklog
        ? vacuum().compose(_ -> db.query(MOVE_TO_FRONT, deletedSeq)).compose(_ -> vacuum())
        : vacuum();
  }

  private Future<?> vacuum() {
    return db.query("VACUUM change");
  }
}
