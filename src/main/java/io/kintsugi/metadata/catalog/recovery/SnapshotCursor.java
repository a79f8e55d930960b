package io.kintsugi.metadata.catalog.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotCreated;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.digest.DigestRows;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/// Reads the journaled tables page by page, as they were at one sequence number.
///
/// One MVCC snapshot would hold back vacuum, so that each commit took longer than the one before.
/// Instead, each range of blocks is read as it is now, and later changes are undone: while this
/// cursor holds its advisory lock, triggers record in `snapshot_change` what was at each row
/// address that a transaction fills or empties.
///
/// A read-only transaction holds the locks. If it ends early for any reason, every further read
/// fails: the last page is returned only to a caller that has received all the others.
final class SnapshotCursor {
  /// Longer than an append to an origin may take.
  static final Duration IDLE_TIMEOUT = Duration.ofSeconds(30);

  /// Limited by size, because a document or a list of parts can make a row as large as a megabyte.
  private static final String FETCH = "SELECT * FROM fetch_bytes('snapshot', 256 << 10)";

  /// Also returns the number of blocks in a range. PostgreSQL 13 can only scan whole tables.
  private static final String READ_POSITION =
      """
      SELECT seq, pg_current_snapshot()::text,
             CASE WHEN current_setting('server_version_num')::int >= 140000 THEN 256 ELSE 1 << 30 END
        FROM change_sequence
      """;

  /// The locks on the tables keep each row at its address. The server's timeout is for a node that
  /// has stopped running.
  private static final String BEGIN =
      """
      SET TRANSACTION READ ONLY, ISOLATION LEVEL READ COMMITTED;
      SET LOCAL enable_hashjoin = on; SET LOCAL enable_nestloop = off; SET LOCAL jit = off;
      SET LOCAL idle_in_transaction_session_timeout = %d;
      LOCK %s IN ACCESS SHARE MODE; SELECT pg_advisory_xact_lock(715518, 0)
      """
          .formatted(
              IDLE_TIMEOUT.plusSeconds(10).toMillis(),
              String.join(", ", SnapshotRepository.TABLES));

  private static final String FIND_BLOCKED =
      "SELECT FROM (SELECT pid FROM pg_locks WHERE NOT granted AND locktype = 'relation' OFFSET 0) w"
          + " WHERE pg_backend_pid() = ANY(pg_blocking_pids(pid))";

  /// Precedes the JSON of a row of `object` whose version is encrypted.
  private static final String ENCRYPTED = "!";

  /// SQL expression: the prefix of the current row `r` of `object`. It reads only a partial index.
  private static final String CURRENT_OBJECT_PREFIX =
      """
      coalesce((SELECT '%s' FROM version v WHERE v.version_id = r.version_id
                   AND (v.headers ->> 'x-kintsugi-data-key') IS NOT NULL), '')
      """
          .formatted(ENCRYPTED);

  /// The same for a row that has changed. If its version is gone, it counts as encrypted.
  private static final String CHANGED_OBJECT_PREFIX =
      """
      coalesce((SELECT '' FROM version v WHERE v.version_id = (row_json::json ->> 'version_id')::uuid
                   AND (v.headers ->> 'x-kintsugi-data-key') IS NULL), '%s')
      """
          .formatted(ENCRYPTED);

  private final RuntimeEnvironment env;
  private final long id;
  private final Promise<SqlConnection> connection = Promise.promise();

  /// Completing it ends the transaction.
  private final Promise<Void> work = Promise.promise();

  /// Completes after the transaction, with its failure as translated by [Database].
  private final Future<Void> transaction;

  private final Queue<String> unreadTables = new ArrayDeque<>(SnapshotRepository.TABLES);
  private final Queue<SnapshotRow> fetched = new ArrayDeque<>();

  /// The `pg_snapshot` that tells which transactions precede the sequence number.
  private String visibility = "";

  private long rangeBlocks;
  private long nextBlock;
  private long tableBlocks;
  private long fetchedChars;
  private long returnedRows;

  /// Null while a request is being served.
  private RuntimeEnvironment.@Nullable Timer idleTimer;

  SnapshotCursor(Database db, RuntimeEnvironment env) {
    this.env = env;
    id = env.random().nextLong();
    // A second attempt would see a later state, so it gets the first one's outcome.
    transaction =
        db.inTransactionAtMostOnce(
                tx -> {
                  connection.tryComplete(tx);
                  return work.future();
                })
            .onFailure(connection::tryFail)
            .eventually(() -> db.query("SELECT discard_snapshot_changes()"));
  }

  long id() {
    return id;
  }

  /// Fixes the state that is read. Must be called once, before [#read].
  Future<SnapshotCreated> open() {
    return serve(
        execute(BEGIN)
            .compose(_ -> execute(READ_POSITION))
            .compose(rows -> {
              var row = rows.iterator().next();
              visibility = row.getString(1);
              rangeBlocks = row.getLong(2);
              return declareCursor().map(new SnapshotCreated(id, row.getLong(0)));
            }));
  }

  /// Returns the next page. The transaction ends before the last one is returned.
  Future<SnapshotPage> read(ReadSnapshot request) {
    var timer = idleTimer;
    idleTimer = null;
    if (timer != null) {
      timer.cancel();
    }
    if (timer == null || request.after() != returnedRows) {
      abandon("its pages were not read in order");
    }
    return serve(
        execute(FIND_BLOCKED)
            .compose(blocked -> {
              if (blocked.size() > 0) {
                throw abandoned("a migration or a rebuild is waiting for its tables");
              }
              return SequentialFutures.repeat(() -> fetch(request));
            })
            .compose(_ -> {
              var page = takePage(request);
              if (page.nextAfter() != null) {
                return Future.succeededFuture(page);
              }
              work.tryComplete();
              return transaction.map(page);
            }));
  }

  /// Ends the transaction, unless it has ended.
  void abandon(String reason) {
    work.tryFail(abandoned(reason));
  }

  static KintsugiException abandoned(String reason) {
    return KintsugiException.unavailable("Cannot complete the journal snapshot: " + reason);
  }

  private <T> Future<T> serve(Future<T> response) {
    return response
        .onSuccess(_ -> {
          if (!work.future().isComplete()) {
            idleTimer = env.after(IDLE_TIMEOUT, () -> abandon("it was not read for too long"));
          }
        })
        .recover(cause -> {
          work.tryFail(cause);
          return transaction.compose(_ -> Future.failedFuture(cause));
        });
  }

  /// Never uses the connection after it has gone back to the pool.
  private Future<RowSet<Row>> execute(String sql) {
    return connection
        .future()
        .compose(tx ->
            work.future().isComplete()
                ? Future.failedFuture(abandoned("it has ended"))
                : tx.query(sql).execute());
  }

  /// Reads the table in physical order, which needs no index and no random I/O.
  private Future<?> declareCursor() {
    var table = unreadTables.element();
    var filter =
        table.equals("tree_write_intent") ? "(row_json::json ->> 'journaled')::bool" : "true";
    // The block checksums of a large file would not fit into a record, and can be computed again.
    var row =
        table.equals("tree_file") ? "(row_json::jsonb - 'block_checksums')::text" : "row_json";
    boolean objects = table.equals("object");
    var sql =
        """
        SELECT pg_relation_size('%1$s') / current_setting('block_size')::int;
        DECLARE snapshot NO SCROLL CURSOR FOR
        WITH changed AS (
          SELECT DISTINCT ON (address) address, row_json FROM snapshot_change
           WHERE source = '%1$s'::regclass AND address >= '(%2$s,0)' AND address < '(%3$s,0)'
             AND NOT pg_visible_in_snapshot(writer, '%4$s') ORDER BY address, number)
        SELECT %6$s FROM (
          SELECT %7$s row_json AS row_json FROM changed WHERE row_json IS NOT NULL
          UNION ALL
          SELECT %8$s row_to_json(r)::text FROM %1$s r WHERE ctid >= '(%2$s,0)' AND ctid < '(%3$s,0)'
             AND NOT EXISTS (SELECT FROM changed c WHERE c.address = r.ctid)) kept
         WHERE %5$s
        """
            .formatted(
                table,
                nextBlock,
                nextBlock + rangeBlocks,
                visibility,
                filter,
                row,
                objects ? CHANGED_OBJECT_PREFIX + "||" : "",
                objects ? CURRENT_OBJECT_PREFIX + "||" : "");
    return execute(sql)
        .map(rows -> {
          tableBlocks = nextBlock == 0 ? rows.iterator().next().getLong(0) : tableBlocks;
          nextBlock += rangeBlocks;
          return rows;
        });
  }

  /// Returns whether the page may need more rows.
  private Future<Boolean> fetch(ReadSnapshot request) {
    var table = unreadTables.peek();
    if (table == null || fetched.size() >= request.max() || fetchedChars >= request.maxBytes()) {
      return Future.succeededFuture(false);
    }
    return execute(FETCH)
        .compose(rows -> {
          for (var row : rows) {
            var json = row.getString(0);
            boolean encrypted = json.startsWith(ENCRYPTED);
            json = DigestRows.reveal(table, encrypted ? json.substring(ENCRYPTED.length()) : json);
            fetched.add(new SnapshotRow(table, json, encrypted));
            fetchedChars += json.length();
          }
          return rows.size() > 0 ? Future.succeededFuture() : startNextRange();
        })
        .map(true);
  }

  private Future<Void> startNextRange() {
    if (nextBlock >= tableBlocks) {
      unreadTables.remove();
      nextBlock = 0;
    }
    return execute("CLOSE snapshot")
        .compose(
            _ -> unreadTables.isEmpty() ? Future.succeededFuture() : declareCursor().mapEmpty());
  }

  private SnapshotPage takePage(ReadSnapshot request) {
    var rows = new ArrayList<SnapshotRow>();
    long chars = 0;
    while (!fetched.isEmpty() && rows.size() < request.max()) {
      int length = fetched.element().rowJson().length();
      if (chars + length > request.maxBytes() && !rows.isEmpty()) {
        break;
      }
      rows.add(fetched.remove());
      chars += length;
    }
    fetchedChars -= chars;
    returnedRows += rows.size();
    return new SnapshotPage(
        rows, fetched.isEmpty() && unreadTables.isEmpty() ? null : (Long) returnedRows);
  }
}
