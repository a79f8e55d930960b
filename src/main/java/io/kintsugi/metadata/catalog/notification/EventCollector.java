package io.kintsugi.metadata.catalog.notification;

import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.notification.BucketEvent;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.NotificationsChanged;
import io.kintsugi.contract.notification.CatalogNotificationContract.QueuedEvent;
import io.kintsugi.contract.notification.NotificationRule;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Copies the events that rules select from the change log to the backlogs of their targets.
///
/// One transaction queues a page of events and advances the cursor, so a crash neither loses nor
/// repeats any. A full backlog drops and counts events instead of holding the cursor back. The
/// cursor therefore never waits for a target, and the log is collected before it is truncated.
///
/// The rules are also changed only after a collection, and those of a deleted bucket are removed
/// when the cursor passes its deletion. Each change thus meets the rules of its own time.
public final class EventCollector {
  private static final Logger LOG = LoggerFactory.getLogger(EventCollector.class);

  private static final String POSITION =
      "SELECT (SELECT seq FROM notification_cursor), seq FROM change_sequence";

  /// Serializes collections and all changes to rules and targets. A row lock would not do, because
  /// the cursor has no row without rules.
  private static final String LOCK = "LOCK TABLE notification_cursor IN SHARE ROW EXCLUSIVE MODE";

  private static final String START_CURSOR =
      "INSERT INTO notification_cursor (seq) SELECT seq FROM change_sequence"
          + " WHERE EXISTS (SELECT FROM notification_rule) ON CONFLICT DO NOTHING";

  private static final String STOP_CURSOR =
      "DELETE FROM notification_cursor WHERE NOT EXISTS (SELECT FROM notification_rule)";

  private static final String RULES =
      """
      SELECT r.*, t.max_backlog - coalesce(s.pending, 0) AS room
        FROM notification_rule r JOIN notification_target t ON t.name = r.target
        LEFT JOIN notification_status s USING (target)
       WHERE r.bucket = ANY($1) ORDER BY r.bucket, r.position
      """;

  private static final String ENQUEUE =
      """
      WITH queued AS (
        INSERT INTO notification_outbox (target, last_seq, size, events)
        SELECT $1::text, $5::bigint, $2::int, $3::text WHERE $2 > 0
      )
      INSERT INTO notification_status AS s (target, pending, dropped, dropped_at, drop_reason)
      VALUES ($1::text, $2::int, $4::int, CASE WHEN $4 > 0 THEN now() END,
              CASE WHEN $4 > 0 THEN 'The backlog was full' END)
      ON CONFLICT (target) DO UPDATE SET
        pending = s.pending + excluded.pending, dropped = s.dropped + excluded.dropped,
        dropped_at = coalesce(excluded.dropped_at, s.dropped_at),
        drop_reason = coalesce(excluded.drop_reason, s.drop_reason)
      """;

  /// Marks the targets in use as having lost an unknown number of events.
  private static final String RECORD_LOSS =
      """
      INSERT INTO notification_status (target, dropped_at, drop_reason)
      SELECT DISTINCT target, now(), $1::text FROM notification_rule
      ON CONFLICT (target) DO UPDATE SET dropped_at = now(), drop_reason = excluded.drop_reason
      """;

  private static final String DELETE_ORPHANED_RULES =
      """
      DELETE FROM notification_rule r
       WHERE NOT EXISTS (SELECT FROM bucket WHERE name = r.bucket)
         AND NOT EXISTS (SELECT FROM tree WHERE name = r.bucket)
      """;

  /// The column `notification_outbox.events`.
  record EventBatch(List<QueuedEvent> events) {}

  private record Route(String target, NotificationRule rule) {}

  private final Database db;
  private final RuntimeEnvironment env;
  private final KeyedSerialExecutor passes = new KeyedSerialExecutor();

  public EventCollector(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  /// Collects every change that was committed before the call, and returns whether there are rules.
  /// Writes nothing if there are no rules or no new changes.
  public Future<Boolean> collect() {
    return passes.submit(() ->
        db.query(POSITION)
            .compose(rows -> {
              var row = rows.iterator().next();
              var cursor = row.getLong(0);
              long endSeq = row.getLong(1);
              return cursor == null || cursor >= endSeq
                  ? Future.succeededFuture(cursor != null)
                  : collectUpTo(endSeq).map(true);
            }));
  }

  /// A commit that a power failure undoes takes the cursor back with it, so none waits for the
  /// disk.
  private Future<Void> collectUpTo(long endSeq) {
    return db.withAsyncCommit()
        .withGenericPlans()
        .inTransaction(tx -> lock(tx).compose(_ -> collectPage(tx, endSeq)))
        .compose(seq -> {
          env.bus()
              .publish(
                  CatalogNotificationContract.TARGET_STATUS_CHANGED, new NotificationsChanged());
          return seq < endSeq ? collectUpTo(endSeq) : Future.succeededFuture();
        });
  }

  static Future<?> lock(SqlConnection tx) {
    return tx.query(LOCK).execute();
  }

  /// Starts or stops the cursor after the rules have changed. The caller holds the [#lock].
  static Future<?> adjustCursor(SqlConnection tx) {
    return Future.all(Database.run(tx, START_CURSOR), Database.run(tx, STOP_CURSOR));
  }

  /// Starts the cursor at the end of the replayed log, unless it has survived. The backlogs were
  /// then lost with it, which raises the alert for dropped events.
  public static Future<?> resumeAfterRebuild(SqlConnection tx) {
    return Database.run(tx, START_CURSOR)
        .compose(started ->
            started.rowCount() == 0
                ? Future.succeededFuture()
                : Database.run(tx, DELETE_ORPHANED_RULES)
                    .compose(_ ->
                        Database.run(
                            tx,
                            RECORD_LOSS,
                            "The catalog was rebuilt; undelivered events may be lost")))
        .compose(_ -> adjustCursor(tx));
  }

  /// Returns the new position of the cursor.
  private static Future<Long> collectPage(SqlConnection tx, long endSeq) {
    return Database.run(tx, "SELECT seq FROM notification_cursor")
        .compose(rows -> {
          long cursor = rows.size() == 0 ? endSeq : rows.iterator().next().getLong(0);
          if (cursor >= endSeq) {
            return Future.succeededFuture(endSeq);
          }
          return EventLogReader.read(tx, cursor)
              .compose(read -> {
                boolean emptied = read.page().lastSeq() == cursor;
                long next = emptied ? endSeq : read.page().lastSeq();
                return Future.all(
                        emptied || read.firstSeq() > cursor + 1
                            ? recordGap(tx, cursor)
                            : Future.succeededFuture(),
                        Database.run(tx, "UPDATE notification_cursor SET seq = $1", next),
                        route(tx, read.page().events()))
                    .map(next);
              });
        });
  }

  /// Only a rebuild with an accepted gap leaves changes out.
  private static Future<?> recordGap(SqlConnection tx, long cursor) {
    LOG.warn("Bucket events lost because the change log has a gap afterSeq={}", cursor);
    return Database.run(tx, RECORD_LOSS, "The change log had a gap; its events are lost");
  }

  private static Future<?> route(SqlConnection tx, List<BucketEvent> events) {
    if (events.isEmpty()) {
      return Future.succeededFuture();
    }
    var buckets = events.stream().map(BucketEvent::bucket).distinct().toArray(String[]::new);
    return Database.run(tx, RULES, (Object) buckets)
        .compose(rows -> {
          var routes = new HashMap<String, List<Route>>();
          var room = new HashMap<String, Long>();
          for (var row : rows) {
            var route = new Route(row.getString("target"), NotificationRuleRepository.toRule(row));
            routes.computeIfAbsent(row.getString("bucket"), _ -> new ArrayList<>()).add(route);
            room.put(route.target(), row.getLong("room"));
          }
          var writes = new ArrayList<Future<?>>();
          var selected = new TreeMap<String, List<QueuedEvent>>();
          for (var event : events) {
            select(event, routes.getOrDefault(event.bucket(), List.of()), selected);
            if (event.type() == BucketEventType.BUCKET_REMOVED
                && routes.remove(event.bucket()) != null) {
              writes.add(NotificationRuleRepository.deleteAll(tx, event.bucket()));
              writes.add(adjustCursor(tx));
            }
          }
          selected.forEach((target, queued) ->
              writes.add(enqueue(tx, target, queued, room.getOrDefault(target, 0L))));
          return Future.all(writes);
        });
  }

  /// Where rules overlap, a target gets the event once, by the first rule that selects it.
  private static void select(
      BucketEvent event, List<Route> routes, Map<String, List<QueuedEvent>> selected) {
    for (var route : routes) {
      var name = route.rule().filter().match(event);
      if (name != null) {
        var queued = selected.computeIfAbsent(route.target(), _ -> new ArrayList<>());
        if (queued.isEmpty() || queued.getLast().event().seq() != event.seq()) {
          queued.add(new QueuedEvent(name, route.rule().id(), event));
        }
      }
    }
  }

  private static Future<?> enqueue(
      SqlConnection tx, String target, List<QueuedEvent> events, long room) {
    int kept = Math.clamp(room, 0, events.size());
    var batch = JsonCodec.encodeToString(new EventBatch(events.subList(0, kept)));
    long lastSeq = kept == 0 ? 0 : events.get(kept - 1).event().seq();
    return Database.run(tx, ENQUEUE, target, kept, batch, events.size() - kept, lastSeq);
  }
}
