package io.kintsugi.metadata.catalog.notification;

import static io.kintsugi.metadata.catalog.notification.NotificationTargetRepository.PAGE_EVENTS;
import static java.util.Objects.requireNonNull;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.common.notification.EventMatcher;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.notification.BucketEvent;
import io.kintsugi.contract.notification.CatalogNotificationContract.QueuedEvent;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.digest.DigestDocuments;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/// Matches events against the rules of their buckets, and queues them for the targets.
///
/// Rules are read and compiled once per change. Compiling, matching and encoding run on the compute
/// pool, for one bucket or batch at a time.
final class EventRouter {
  private static final long MAX_CACHE_BYTES = 8L * 1024 * 1024;

  /// Rules are only replaced together or deleted, so their revision and number identify them.
  private static final String RULE_SETS =
      """
      SELECT bucket, tenant, revision || '/' || count(*) AS version FROM notification_rule
       WHERE bucket = ANY($1) GROUP BY bucket, tenant, revision
      """;

  private static final String RULES =
      "SELECT * FROM notification_rule WHERE bucket = $1 ORDER BY position";

  private static final String ROOM =
      """
      SELECT max_backlog - coalesce(
               (SELECT pending FROM notification_queue WHERE target = $1 AND tenant = $2), 0)
        FROM notification_target WHERE name = $1
      """;

  private static final String ENQUEUE =
      """
      WITH queued AS (
        INSERT INTO notification_outbox (target, tenant, last_seq, size, events)
        SELECT $1::text, $6::text, $5::bigint, $2::int, $3::text WHERE $2 > 0
      ), status AS (
        INSERT INTO notification_status AS s (target, pending, dropped, dropped_at, drop_reason)
        VALUES ($1::text, $2::int, $4::int, CASE WHEN $4 > 0 THEN now() END,
                CASE WHEN $4 > 0 THEN 'The backlog of ' || $6::text || ' was full' END)
        ON CONFLICT (target) DO UPDATE SET
          pending = s.pending + excluded.pending, dropped = s.dropped + excluded.dropped,
          dropped_at = coalesce(excluded.dropped_at, s.dropped_at),
          drop_reason = coalesce(excluded.drop_reason, s.drop_reason)
        RETURNING target
      )
      INSERT INTO notification_queue AS q (target, tenant, pending)
      SELECT target, $6::text, $2::int FROM status
      ON CONFLICT (target, tenant) DO UPDATE SET pending = q.pending + excluded.pending
      """;

  /// The column `notification_outbox.events`.
  record EventBatch(List<QueuedEvent> events) {}

  private record Route(String target, String ruleId, EventMatcher matcher, int estimatedBytes) {}

  private final RuntimeEnvironment env;
  private final Cache<String, List<Route>> routesByVersion =
      Caffeine.newBuilder()
          .executor(Runnable::run)
          .maximumWeight(MAX_CACHE_BYTES)
          .<String, List<Route>>weigher(
              (_, routes) -> routes.stream().mapToInt(Route::estimatedBytes).sum())
          .build();

  EventRouter(RuntimeEnvironment env) {
    this.env = env;
  }

  /// The caller holds [EventCollector#lock].
  Future<?> route(SqlConnection tx, List<BucketEvent> events, Set<Long> withDigests) {
    if (events.isEmpty()) {
      return Future.succeededFuture();
    }
    var byBucket = events.stream().collect(Collectors.groupingBy(BucketEvent::bucket));
    return Database.run(tx, RULE_SETS, (Object) byBucket.keySet().toArray(String[]::new))
        .compose(rows ->
            SequentialFutures.forEach(
                rows.stream().toList(),
                set ->
                    routeBucket(
                        tx,
                        set,
                        requireNonNull(byBucket.get(set.getString("bucket"))),
                        withDigests)));
  }

  private Future<?> routeBucket(
      SqlConnection tx, Row ruleSet, List<BucketEvent> events, Set<Long> withDigests) {
    var bucket = ruleSet.getString("bucket");
    var tenant = ruleSet.getString("tenant");
    return findRoutes(tx, bucket, ruleSet.getString("version"))
        .compose(routes -> env.compute(() -> select(events, routes)))
        .compose(selected ->
            SequentialFutures.forEach(
                List.copyOf(selected.entrySet()),
                target ->
                    SequentialFutures.forEach(
                        SequentialFutures.partition(target.getValue(), PAGE_EVENTS),
                        batch -> enqueue(tx, target.getKey(), tenant, batch, withDigests))))
        .compose(_ ->
            events.stream().anyMatch(event -> event.type() == BucketEventType.BUCKET_REMOVED)
                ? Future.all(
                    NotificationRuleRepository.deleteAll(tx, bucket),
                    EventCollector.adjustCursor(tx))
                : Future.succeededFuture());
  }

  private Future<List<Route>> findRoutes(SqlConnection tx, String bucket, String version) {
    var cached = routesByVersion.getIfPresent(version);
    return cached != null
        ? Future.succeededFuture(cached)
        : Database.run(tx, RULES, bucket)
            .compose(rows -> env.compute(() -> SqlRows.map(rows, EventRouter::toRoute)))
            .onSuccess(routes -> routesByVersion.put(version, routes));
  }

  private static Route toRoute(Row row) {
    var rule = NotificationRuleRepository.toRule(row);
    var matcher = new EventMatcher(rule.filter());
    return new Route(row.getString("target"), rule.id(), matcher, 512 + 6 * rule.countCharacters());
  }

  /// Where rules overlap, a target gets the event once, by the first rule that selects it. Events
  /// after the deletion of the bucket belong to another one.
  private static Map<String, List<QueuedEvent>> select(
      List<BucketEvent> events, List<Route> routes) {
    var selected = new HashMap<String, List<QueuedEvent>>();
    for (var event : events) {
      for (var route : routes) {
        var name = route.matcher().match(event);
        if (name != null) {
          var queued = selected.computeIfAbsent(route.target(), _ -> new ArrayList<>());
          if (queued.isEmpty() || queued.getLast().event().seq() != event.seq()) {
            queued.add(new QueuedEvent(name, route.ruleId(), event));
          }
        }
      }
      if (event.type() == BucketEventType.BUCKET_REMOVED) {
        break;
      }
    }
    return selected;
  }

  private static String encode(List<QueuedEvent> events, Set<Long> withDigests) {
    var json = JsonCodec.encodeToString(new EventBatch(events));
    return events.stream().anyMatch(queued -> withDigests.contains(queued.event().seq()))
        ? DigestDocuments.hideEvents(json)
        : json;
  }

  private Future<?> enqueue(
      SqlConnection tx,
      String target,
      String tenant,
      List<QueuedEvent> events,
      Set<Long> withDigests) {
    return Database.run(tx, ROOM, target, tenant)
        .compose(rows -> {
          int kept = Math.clamp(rows.iterator().next().getLong(0), 0, events.size());
          long lastSeq = kept == 0 ? 0 : events.get(kept - 1).event().seq();
          int dropped = events.size() - kept;
          return env.compute(() -> encode(events.subList(0, kept), withDigests))
              .compose(batch ->
                  Database.run(tx, ENQUEUE, target, kept, batch, dropped, lastSeq, tenant));
        });
  }
}
