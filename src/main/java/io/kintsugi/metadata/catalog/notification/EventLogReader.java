package io.kintsugi.metadata.catalog.notification;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.notification.BucketEvent;
import io.kintsugi.contract.notification.CatalogNotificationContract.EventPage;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadEvents;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SynchronousReplication;
import io.kintsugi.metadata.catalog.digest.DigestDocuments;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Reads bucket events from the change log, which holds only committed changes, in commit order.
final class EventLogReader {
  /// Decoding a page takes a few milliseconds of the compute pool.
  private static final int PAGE_SIZE = 500;

  private static final String READ =
      "SELECT seq, kind, at, CASE WHEN kind = ANY($2) THEN body::text END, %s FROM change"
          + " WHERE seq > $1 ORDER BY seq LIMIT "
          + PAGE_SIZE;

  private static final String READ_LOCAL = READ.formatted("NULL");

  /// A failover must not undo a change that a listener has seen.
  private static final String READ_REPLICATED =
      READ.formatted(SynchronousReplication.AWAIT_STANDBY);

  private EventLogReader() {}

  /// A page that follows a gap if `firstSeq` is not the one that was asked for.
  ///
  /// @param withDigests the sequence numbers of the events that must not be stored in the clear
  record LogPage(long firstSeq, EventPage page, Set<Long> withDigests) {}

  /// Reads in a transaction, whose results must not leave the database before they are replicated.
  static Future<LogPage> read(RuntimeEnvironment env, SqlConnection tx, long afterSeq) {
    return Database.run(tx, READ_LOCAL, afterSeq, kinds())
        .compose(rows -> env.compute(() -> toPage(afterSeq, rows)));
  }

  static Future<EventPage> read(RuntimeEnvironment env, Database db, ReadEvents request) {
    return db.query("SELECT seq FROM change_sequence")
        .compose(rows -> {
          long endSeq = rows.iterator().next().getLong(0);
          long afterSeq = requireNonNullElse(request.afterSeq(), endSeq);
          if (afterSeq == endSeq) {
            return Future.succeededFuture(new EventPage(List.of(), endSeq, false));
          }
          return db.query(READ_REPLICATED, afterSeq, kinds())
              .compose(changes -> env.compute(() -> toPage(afterSeq, changes)))
              .map(read -> {
                if (read.page().lastSeq() == afterSeq || read.firstSeq() != afterSeq + 1) {
                  throw KintsugiException.conflict(
                      "The change log does not continue after change " + afterSeq,
                      FailureReason.JOURNAL_GAP);
                }
                return read.page();
              });
        });
  }

  private static String[] kinds() {
    return ChangeEventMapper.KINDS.stream().map(ChangeKind::storedName).toArray(String[]::new);
  }

  private static LogPage toPage(long afterSeq, RowSet<Row> rows) {
    var events = new ArrayList<BucketEvent>();
    var withDigests = new HashSet<Long>();
    long lastSeq = afterSeq;
    for (var row : rows) {
      lastSeq = row.getLong(0);
      var body = row.getString(3);
      var event =
          body == null
              ? null
              : ChangeEventMapper.toEvent(
                  lastSeq,
                  ChangeKind.of(row.getString(1)),
                  row.getOffsetDateTime(2).toInstant(),
                  DigestDocuments.revealChange(body));
      if (event != null) {
        events.add(event);
        if (DigestDocuments.hasDigests(body)) {
          withDigests.add(lastSeq);
        }
      }
    }
    long firstSeq = rows.size() == 0 ? afterSeq + 1 : rows.iterator().next().getLong(0);
    return new LogPage(
        firstSeq, new EventPage(events, lastSeq, rows.size() == PAGE_SIZE), withDigests);
  }
}
