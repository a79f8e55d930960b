package io.kintsugi.metadata.catalog.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotCreated;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.Database;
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

/// Reads the journaled tables page by page from one MVCC snapshot, without copying them.
///
/// Its read-only transaction stays open between the pages, so all rows belong to one sequence
/// number. If the transaction ends early for any reason, every further read fails: the last page is
/// returned only to a caller that has received all the others.
final class SnapshotCursor {
  /// Longer than an append to an origin may take.
  static final Duration IDLE_TIMEOUT = Duration.ofSeconds(30);

  /// Limited by size, because a document or a list of parts can make a row as large as a megabyte.
  private static final String FETCH = "SELECT * FROM fetch_bytes('snapshot', 256 << 10)";

  /// The locks precede the first query, because a table that is truncated or rewritten looks empty
  /// to an older snapshot. The server's timeout is for a node that has stopped running.
  private static final String BEGIN =
      """
      SET TRANSACTION READ ONLY; SET LOCAL enable_seqscan = on;
      SET LOCAL idle_in_transaction_session_timeout = %d;
      LOCK %s IN ACCESS SHARE MODE
      """
          .formatted(
              IDLE_TIMEOUT.plusSeconds(10).toMillis(),
              String.join(", ", SnapshotRepository.TABLES));

  private static final String FIND_BLOCKED =
      "SELECT FROM (SELECT pid FROM pg_locks WHERE NOT granted AND locktype = 'relation' OFFSET 0) w"
          + " WHERE pg_backend_pid() = ANY(pg_blocking_pids(pid))";

  private final RuntimeEnvironment env;
  private final long id;
  private final Promise<SqlConnection> connection = Promise.promise();

  /// Completing it ends the transaction.
  private final Promise<Void> work = Promise.promise();

  /// Completes after the transaction, with its failure as translated by [Database].
  private final Future<Void> transaction;

  private final Queue<String> unreadTables = new ArrayDeque<>(SnapshotRepository.TABLES);
  private final Queue<SnapshotRow> fetched = new ArrayDeque<>();
  private long fetchedChars;
  private long returnedRows;

  /// Null while a request is being served.
  private RuntimeEnvironment.@Nullable Timer idleTimer;

  SnapshotCursor(Database db, RuntimeEnvironment env) {
    this.env = env;
    id = env.random().nextLong();
    // A second attempt would see a later state, so it gets the first one's outcome.
    transaction =
        db.withRepeatableRead()
            .inTransactionAtMostOnce(tx -> {
              connection.tryComplete(tx);
              return work.future();
            })
            .onFailure(connection::tryFail);
  }

  long id() {
    return id;
  }

  /// Fixes the state that is read. Must be called once, before [#read].
  Future<SnapshotCreated> open() {
    return serve(
        execute(BEGIN)
            .compose(_ -> execute("SELECT seq FROM change_sequence"))
            .compose(rows ->
                declareCursor().map(new SnapshotCreated(id, rows.iterator().next().getLong(0)))));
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
    return execute(
        "DECLARE snapshot NO SCROLL CURSOR FOR SELECT row_to_json(r)::text FROM %s r%s"
            .formatted(table, table.equals("tree_write_intent") ? " WHERE journaled" : ""));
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
            fetched.add(new SnapshotRow(table, json));
            fetchedChars += json.length();
          }
          return rows.size() > 0 ? Future.succeededFuture() : startNextTable();
        })
        .map(true);
  }

  private Future<Void> startNextTable() {
    unreadTables.remove();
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
