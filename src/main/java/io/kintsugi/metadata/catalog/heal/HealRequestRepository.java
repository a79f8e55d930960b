package io.kintsugi.metadata.catalog.heal;

import io.kintsugi.contract.catalog.CatalogHealContract.CancelHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.FindHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequestPage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.ListHealRequests;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.PriorityCodec;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.healqueue.HealRequestCompleter;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Reads and cancels heal requests. The status of an open request is derived from its tasks.
public final class HealRequestRepository {
  private static final int MAX_PAGE_SIZE = 1000;

  /// Parameters: `$1` request id, `$2` status, `$3` cursor, `$4` limit. Also computes the queue
  /// position and the mean duration of the last 100 tasks. Only the first 10,000 have a position.
  private static final String READ =
      """
      WITH selected AS (
        SELECT * FROM heal_request r
         WHERE ($1::bigint IS NULL OR request_id = $1)
           AND ($3::bigint IS NULL OR request_id < $3)
           AND ($2::text IS NULL OR r.status = $2
                OR (r.status IS NULL AND $2 IN ('Queued', 'Running')))
         ORDER BY request_id DESC
         LIMIT CASE WHEN $2 IN ('Queued', 'Running') THEN NULL ELSE $4::bigint END
      ), queue_position AS (
        SELECT task_id, row_number() OVER (
                 ORDER BY due > now(), redundancy, priority DESC, created, task_id)
                   AS queue_position
          FROM (SELECT * FROM heal_task WHERE completed IS NULL
                 ORDER BY redundancy, priority DESC, created, task_id LIMIT 10000) head
         WHERE state = 'open' AND (owner IS NULL OR lease_until < now())
           AND EXISTS (SELECT FROM selected WHERE status IS NULL)
      ), mean_duration AS (
        SELECT coalesce(avg(extract(epoch FROM completed - claimed)), 1)::float8 AS seconds
          FROM (SELECT completed, claimed FROM heal_task
                 WHERE state = 'done' AND claimed IS NOT NULL ORDER BY completed DESC LIMIT 100) x
      ), progress AS (
        SELECT w.*, t.*, mean_duration.seconds, now() AS now,
               CASE WHEN w.status IS NOT NULL THEN w.status
                    WHEN t.running OR (t.some_done AND NOT t.all_done) THEN 'Running'
                    ELSE 'Queued' END AS current_status
          FROM selected w CROSS JOIN mean_duration CROSS JOIN LATERAL (
            SELECT coalesce(bool_or(h.state = 'open' AND h.owner IS NOT NULL
                                    AND h.lease_until >= now()), false) AS running,
                   coalesce(bool_or(h.state = 'done' AND h.latest), false) AS some_done,
                   coalesce(bool_and(h.state = 'done'), true) AS all_done,
                   coalesce(max(h.request_failures), 0) AS failures,
                   coalesce(sum(s.k + s.m) FILTER (WHERE h.latest), 0)::int AS shards,
                   min(p.queue_position) AS queue_position, max(h.due) AS due,
                   coalesce(array_agg(h.result) FILTER (WHERE h.result IS NOT NULL AND h.latest),
                            '{}') AS results,
                   coalesce(array_agg(h.result)
                              FILTER (WHERE h.result IS NOT NULL AND NOT h.latest),
                            '{}') AS earlier_results
              FROM (SELECT h.*, rt.failures AS request_failures,
                           task_id = max(task_id) OVER (PARTITION BY h.write_id) AS latest
                      FROM heal_request_task rt JOIN heal_task h USING (task_id)
                     WHERE rt.request_id = w.request_id) h
              JOIN segment s ON s.write_id = h.write_id
              LEFT JOIN queue_position p ON p.task_id = h.task_id) t
      )
      SELECT * FROM progress WHERE $2::text IS NULL OR current_status = $2
       ORDER BY request_id DESC LIMIT $4
      """;

  private final Database db;

  public HealRequestRepository(Database db) {
    this.db = db;
  }

  static Future<HealRequest> read(SqlClient client, long requestId) {
    return Database.run(client, READ, requestId, null, null, 1L)
        .map(rows -> toRequest(rows.iterator().next()));
  }

  public Future<HealRequest> find(FindHealRequest request) {
    return db.query(READ, parseId(request.requestId()), null, null, 1L)
        .map(rows -> {
          if (rows.size() == 0) {
            throw requestNotFound(request.requestId());
          }
          return toRequest(rows.iterator().next());
        });
  }

  public Future<HealRequestPage> list(ListHealRequests request) {
    CatalogErrors.requirePageSize(request.max(), 0, MAX_PAGE_SIZE);
    var after = request.after() == null ? null : parseId(request.after());
    return db.query(READ, null, Objects.toString(request.status(), null), after, request.max() + 1L)
        .map(rows -> toPage(rows, request.max()));
  }

  private static HealRequestPage toPage(RowSet<Row> rows, int max) {
    var requests = new ArrayList<HealRequest>();
    for (var row : rows) {
      if (requests.size() == max) {
        var next = max == 0 ? null : requests.getLast().requestId();
        return new HealRequestPage(requests, next);
      }
      requests.add(toRequest(row));
    }
    return new HealRequestPage(requests, null);
  }

  public Future<HealRequest> cancel(CancelHealRequest request) {
    long id = parseId(request.requestId());
    return db.inTransaction(tx ->
        Database.run(
                tx,
                "UPDATE heal_request SET status = 'Cancelled', ended = now()"
                    + " WHERE request_id = $1 AND status IS NULL RETURNING request_id",
                id)
            .compose(rows ->
                rows.size() > 0
                    ? HealRequestCompleter.clearRequested(tx, List.of(id))
                    : Database.run(tx, "SELECT 1 FROM heal_request WHERE request_id = $1", id)
                        .map(existing -> rejectCancel(existing, request.requestId())))
            .compose(_ -> read(tx, id)));
  }

  private static @Nullable Void rejectCancel(RowSet<Row> existing, String requestId) {
    if (existing.size() == 0) {
      throw requestNotFound(requestId);
    }
    throw KintsugiException.conflict(
        "Cannot cancel heal request " + requestId + ": it has already ended",
        FailureReason.REQUEST);
  }

  private static long parseId(String requestId) {
    var number = SqlIds.parseNumberedId("heal", requestId);
    if (number == null) {
      throw requestNotFound(requestId);
    }
    return number;
  }

  private static KintsugiException requestNotFound(String requestId) {
    return KintsugiException.notFound(
        "Heal request " + requestId + " does not exist", FailureReason.REQUEST);
  }

  private static HealRequest toRequest(Row row) {
    var status = LabeledEnum.parse(HealStatus.class, row.getString("current_status"));
    boolean queued = status == HealStatus.QUEUED;
    var position = row.getLong("queue_position");
    return new HealRequest(
        "heal-" + row.getLong("request_id"),
        row.getString("bucket"),
        row.getString("key"),
        SqlRows.hexOrNull(row, "version_id"),
        PriorityCodec.decodePriority(row.getInteger("priority")),
        LabeledEnum.parse(HealMode.class, row.getString("mode")),
        status,
        queued && position != null ? position.intValue() : null,
        row.getInteger("failures"),
        row.getInteger("max_retries"),
        row.getOffsetDateTime("created").toInstant(),
        queued && position != null ? estimateStart(row, position) : null,
        SqlRows.instantOrNull(row, "ended"),
        mergeResults(row, status),
        row.getString("reason"));
  }

  /// Estimates when the task is due and all tasks ahead of it are done.
  private static Instant estimateStart(Row row, long position) {
    var reachesHead =
        row.getOffsetDateTime("now")
            .toInstant()
            .plusMillis((long) ((position - 1) * row.getDouble("seconds") * 1000));
    var due = SqlRows.instantOrNull(row, "due");
    return due != null && due.isAfter(reachesHead) ? due : reachesHead;
  }

  private static @Nullable HealResult mergeResults(Row row, HealStatus status) {
    var results = new ArrayList<HealResult>();
    for (var json : row.getArrayOfStrings("results")) {
      results.add(JsonCodec.decode(json, HealResult.class));
    }
    boolean completed = status == HealStatus.COMPLETED;
    if (completed) {
      // The repairs of a segment's earlier tasks count, but only its latest validations.
      for (var json : row.getArrayOfStrings("earlier_results")) {
        results.add(HealResultMerger.withoutValidations(JsonCodec.decode(json, HealResult.class)));
      }
    }
    boolean failed = status == HealStatus.FAILED || status == HealStatus.UNRECOVERABLE;
    return completed || (failed && !results.isEmpty())
        ? HealResultMerger.merge(results, row.getInteger("shards"))
        : null;
  }
}
