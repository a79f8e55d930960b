package io.kintsugi.metadata.catalog.heal;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimedHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealBackoffReset;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTaskSummary;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTasks;
import io.kintsugi.contract.catalog.CatalogHealContract.ListHealTasks;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ResetHealBackoff;
import io.kintsugi.contract.catalog.CatalogHealContract.TransitionTarget;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.PriorityCodec;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.healqueue.HealRequestCompleter;
import io.kintsugi.metadata.catalog.healqueue.UploadTasks;
import io.kintsugi.metadata.catalog.object.SegmentRowMapper;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.kintsugi.metadata.catalog.object.WriteSessionRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Leases heal tasks to workers, lowest redundancy first, and renews and releases those claims.
public final class HealClaimRepository {
  private static final int MAX_CLAIMS = 100;
  private static final int MAX_PAGE_SIZE = 1_000;
  private static final int MAX_PACKED_CLAIMS = 512;
  private static final int MAX_RUN_CLAIMS = 64;
  private static final int MAX_BACKOFF_RESETS = 10_000;

  public static final String CLAIM =
      """
      UPDATE heal_task t
         SET owner = $1, attempt = t.attempt + 1, claimed = clock_timestamp(),
             lease_until = clock_timestamp() + $2 * interval '1 ms'
        FROM (SELECT task_id FROM heal_task
               WHERE state = 'open' AND completed IS NULL AND due <= now()
                 AND (owner IS NULL OR lease_until < now()
                      OR (owner = $1 AND task_id <> ALL($5::bigint[])))
                 AND (requested OR NOT $3) AND %s
               ORDER BY redundancy, priority DESC, created, task_id
               LIMIT $4 FOR UPDATE SKIP LOCKED) due
       WHERE t.task_id = due.task_id
      RETURNING t.task_id, (SELECT s.packed FROM segment s WHERE s.write_id = t.write_id)
      """
          .formatted(UploadTasks.IS_REPAIR);

  /// Claims packed segments among the first 2048 due tasks.
  ///
  /// `OFFSET 0` and `<> 'done'` force key lookups. With statistics from an empty queue, the planner
  /// would scan the index of open tasks once per row.
  static final String CLAIM_PACKED =
      """
      WITH first AS MATERIALIZED (
        SELECT task_id, write_id FROM heal_task
         WHERE state = 'open' AND completed IS NULL AND due <= now()
           AND (owner IS NULL OR lease_until < now()) AND (requested OR NOT $3) AND %s
         ORDER BY redundancy, priority DESC, created, task_id LIMIT 2048
      )
      UPDATE heal_task t
         SET owner = $1, attempt = t.attempt + 1, claimed = clock_timestamp(),
             lease_until = clock_timestamp() + $2 * interval '1 ms'
        FROM (SELECT q.task_id
                FROM first n CROSS JOIN LATERAL (
                     SELECT FROM segment s WHERE s.write_id = n.write_id
                        AND s.live AND s.packed AND s.k = 1 OFFSET 0) s
                JOIN heal_task q ON q.task_id = n.task_id
               WHERE q.state <> 'done' AND (q.owner IS NULL OR q.lease_until < now())
                 AND q.mode <> 'Emergency' AND q.cause IN ('scan', 'read', 'write', 'replace')
               LIMIT $4 FOR UPDATE OF q SKIP LOCKED) due
       WHERE t.task_id = due.task_id
      RETURNING t.task_id
      """
          .formatted(UploadTasks.IS_REPAIR);

  /// Claims the next due tasks, for as long as they are like the first of those just claimed (`$6`)
  /// and all shards fit into `$5` bytes. Tasks are queued by write id, so these are neighbours on
  /// the disks. Reads at most `$4` tasks, however long the queue is.
  static final String CLAIM_RUN =
      """
      WITH head AS MATERIALIZED (
        SELECT redundancy, priority, cause, mode, sum(s.shard_bytes) OVER () AS bytes
          FROM unnest($6::bigint[]) AS c(id)
         CROSS JOIN LATERAL (SELECT * FROM heal_task WHERE task_id = c.id OFFSET 0) t
         CROSS JOIN LATERAL (SELECT shard_bytes FROM segment WHERE write_id = t.write_id OFFSET 0) s
         ORDER BY redundancy, priority DESC, created, task_id LIMIT 1
      ), following AS MATERIALIZED (
        SELECT task_id, write_id, redundancy, priority, created, cause, mode FROM heal_task
         WHERE state = 'open' AND completed IS NULL AND due <= now()
           AND (owner IS NULL OR lease_until < now()) AND (requested OR NOT $3) AND %s
         ORDER BY redundancy, priority DESC, created, task_id LIMIT $4 FOR UPDATE SKIP LOCKED
      ), run AS (
        SELECT n.task_id, h.bytes + sum(s.shard_bytes) OVER queue <= $5::bigint
               AND bool_and((n.redundancy, n.priority, n.cause, n.mode)
                            = (h.redundancy, h.priority, h.cause, h.mode)) OVER queue AS fits
          FROM head h, following n
         CROSS JOIN LATERAL (SELECT shard_bytes FROM segment WHERE write_id = n.write_id OFFSET 0) s
         WHERE h.mode NOT IN ('Emergency', 'OnDemand') AND h.cause NOT IN ('trim', 'request')
        WINDOW queue AS (ORDER BY n.redundancy, n.priority DESC, n.created, n.task_id)
      )
      UPDATE heal_task
         SET owner = $1, attempt = attempt + 1, claimed = clock_timestamp(),
             lease_until = clock_timestamp() + $2 * interval '1 ms'
       WHERE task_id = ANY(ARRAY(SELECT task_id FROM run WHERE fits))
      RETURNING task_id
      """
          .formatted(UploadTasks.IS_REPAIR);

  private static final String TASKS =
      "SELECT t.task_id, t.attempt, t.failures, t.priority, t.mode, t.cause, bucket_label(b) AS bucket,"
          + " b.strategy, coalesce(n.key, v.key, u.key) AS key, v.version_id, w.storage_class AS target_class, w.k AS target_k, w.m AS target_m, "
          + SegmentRowMapper.COLUMNS
          + " FROM heal_task t JOIN segment s ON s.write_id = t.write_id AND s.live"
          + SegmentSql.JOIN_OWNERS
          + SegmentSql.JOIN_NAME
          + " LEFT JOIN LATERAL (SELECT * FROM target_layout(v.storage_class, b) x WHERE t.cause = 'restripe'"
          + " AND v.version_id IS NOT NULL AND x.storage_class <> s.storage_class OFFSET 0) w ON true"
          + " JOIN location l ON l.write_id = s.write_id WHERE t.task_id = ANY($1::bigint[])"
          + " ORDER BY t.redundancy, t.priority DESC, t.created, t.task_id, l.shard_index";

  /// Returns a shard as ABSENT once it has been unreachable for `$2` milliseconds; null disables
  /// this.
  private static final String DAMAGES =
      "SELECT d.task_id, d.shard_index, d.attempt_id, d.origin_id, d.manifest_only, d.detail,"
          + " t.write_id, CASE WHEN d.evidence = 'UNREACHABLE'"
          + " AND d.since <= now() - $2::float8 * interval '1 ms' THEN 'ABSENT'"
          + " ELSE d.evidence END AS evidence FROM heal_damage d JOIN heal_task t USING (task_id)"
          + " JOIN location l ON l.write_id = t.write_id AND l.shard_index = d.shard_index"
          + " AND l.attempt_id = d.attempt_id WHERE t.task_id = ANY($1::bigint[])"
          + " ORDER BY d.task_id, d.shard_index, d.attempt_id";

  /// Bounds the size of a page, each of whose tasks may be for shared data.
  private static final int MAX_LISTED_NAMES = 10;

  /// Filters by status (`$2`). A failed task is always retried, so it counts as queued.
  private static final String LIST =
      """
      SELECT t.*, bucket_label(b) AS bucket, coalesce(n.key, v.key, u.key) AS key,
             coalesce(n.version_id, v.version_id) AS version_id,
             CASE WHEN n.key IS NULL THEN '{}' ELSE ARRAY(
               SELECT DISTINCT key FROM data_names(v.version_id, %1$d) WHERE key <> n.key ORDER BY key)
             END AS other_keys, greatest(v.live_references - %1$d, 0) AS unlisted_versions
        FROM (SELECT *, CASE WHEN state = 'done' AND outcome = 'gone' THEN 'Cancelled'
                             WHEN state = 'done' THEN 'Completed'
                             WHEN owner IS NOT NULL AND lease_until >= now() THEN 'Running'
                             WHEN unrecoverable THEN 'Unrecoverable'
                             ELSE 'Queued' END AS status
                FROM heal_task) t
        JOIN segment s ON s.write_id = t.write_id
      """
              .formatted(MAX_LISTED_NAMES)
          + SegmentSql.JOIN_OWNERS
          + SegmentSql.JOIN_NAME
          + " WHERE ($2::text IS NULL OR t.status = $2)";

  /// Claims are not indexed, but are made at the head of one of these three queues.
  private static final String IS_CLAIMED =
      Stream.of(UploadTasks.IS_REPAIR, UploadTasks.IS_UPLOAD, "requested")
          .map(queue ->
              "(SELECT task_id, owner FROM heal_task WHERE completed IS NULL AND due <= now() AND "
                  + queue
                  + " ORDER BY redundancy, priority DESC, created, task_id LIMIT 10000)")
          .collect(
              Collectors.joining(
                  " UNION ALL ",
                  " AND t.task_id = ANY(ARRAY(SELECT task_id FROM (",
                  ") head WHERE owner IS NOT NULL))"));

  private static final String LIST_ACTIVE =
      LIST + IS_CLAIMED + " AND t.status = 'Running' ORDER BY t.claimed, t.task_id LIMIT $1";

  /// A status has no index, so it is looked for among the newest, next and last finished tasks.
  private static final String LIST_AUTOMATIC =
      LIST
          + """
           AND t.cause <> 'request' AND ($2 IS NULL OR t.task_id = ANY(ARRAY(
            (SELECT task_id FROM heal_task ORDER BY task_id DESC LIMIT 10000)
            UNION (SELECT task_id FROM heal_task WHERE state = 'done' ORDER BY completed DESC LIMIT 10000)
            UNION (SELECT task_id FROM heal_task WHERE completed IS NULL
                    ORDER BY redundancy, priority DESC, created, task_id LIMIT 10000))))
          ORDER BY t.task_id DESC LIMIT $1
          """;

  private static final String CLOSE_OBSOLETE =
      "UPDATE heal_task t SET state = 'done', outcome = 'gone', completed = now(), owner = NULL,"
          + " lease_until = NULL, requested = false WHERE t.task_id = ANY($1::bigint[])";

  private static final String QUEUE_STATS =
      """
      SELECT greatest(0, sum(tasks) FILTER (WHERE NOT waiting AND NOT claimed))::bigint,
             greatest(0, sum(tasks) FILTER (WHERE waiting AND NOT claimed AND NOT unrecoverable))::bigint,
             greatest(0, sum(tasks) FILTER (WHERE claimed))::bigint,
             greatest(0, sum(tasks) FILTER (WHERE unrecoverable))::bigint,
             (SELECT completed FROM heal_count), (SELECT failed FROM heal_count)
        FROM (SELECT tasks, unrecoverable, waits_until > now() IS TRUE AS waiting,
                     claimed_until > now() IS TRUE AS claimed FROM heal_task_count) c
      """;

  private static final String RESET_BACKOFF =
      """
      UPDATE heal_task t SET due = now()
        FROM (SELECT task_id FROM heal_task
               WHERE state = 'open' AND completed IS NULL AND owner IS NULL AND due > now()
               ORDER BY redundancy, priority DESC, created, task_id
               LIMIT $1 FOR UPDATE SKIP LOCKED) waiting
       WHERE t.task_id = waiting.task_id
      """;

  /// On-demand mode has statements of its own, so that it does not scan a long queue.
  static String requestedOnly(String claim) {
    return claim.replace("(requested OR NOT $3)", "requested AND $3");
  }

  /// Adapts a statement that claims repairs.
  private static String adapt(String claim, ClaimHeals request, boolean uploads) {
    var sql = uploads ? claim.replace(UploadTasks.IS_REPAIR, UploadTasks.IS_UPLOAD) : claim;
    return request.onDemandOnly() ? requestedOnly(sql) : sql;
  }

  private final Database db;
  private @Nullable Future<HealQueueStats> statsQuery;

  public HealClaimRepository(Database db) {
    this.db = db;
  }

  /// Claims due tasks. Not retried if the outcome is unknown; such claims expire with their lease.
  public Future<ClaimedHeals> claim(ClaimHeals request) {
    if (request.max() < 1 || request.leaseMillis() < 1) {
      throw KintsugiException.invalid("max and leaseMillis must be positive");
    }
    return db.inTransactionAtMostOnce(
        tx -> requireOpenSession(tx, request.owner()).compose(_ -> claim(tx, request)));
  }

  /// Claims are released when a session closes, so a closed session must not make new ones.
  private static Future<Void> requireOpenSession(SqlConnection tx, String owner) {
    return Database.run(
            tx,
            "SELECT closed IS NULL AND lease_until > clock_timestamp() FROM write_session"
                + " WHERE session_id = $1 FOR SHARE",
            owner)
        .map(rows -> {
          if (rows.size() > 0 && !rows.iterator().next().getBoolean(0)) {
            throw WriteSessionRepository.sessionClosed(owner);
          }
          return null;
        });
  }

  private static Future<ClaimedHeals> claim(SqlConnection tx, ClaimHeals request) {
    Database.preferIndexOrder(tx);
    var repairs = claimIds(tx, request, false, request.max());
    var uploads = claimIds(tx, request, true, Objects.requireNonNullElse(request.maxUploads(), 0));
    return Future.all(repairs, uploads)
        .compose(_ -> {
          var ids = new ArrayList<>(repairs.result());
          ids.addAll(uploads.result());
          if (ids.isEmpty()) {
            // The lock on the session is all that was written.
            Database.useAsyncCommit(tx);
            return Future.succeededFuture(new ClaimedHeals(List.of()));
          }
          return loadTasks(tx, ids, request.absentAfterMillis());
        });
  }

  private static Future<List<Long>> claimIds(
      SqlConnection tx, ClaimHeals request, boolean uploads, int max) {
    if (max < 1) {
      return Future.succeededFuture(List.of());
    }
    return Database.run(
            tx,
            adapt(CLAIM, request, uploads),
            request.owner(),
            (double) request.leaseMillis(),
            request.onDemandOnly(),
            (long) Math.min(max, MAX_CLAIMS),
            request.heldTaskIds() == null ? null : request.heldTaskIds().toArray(Long[]::new))
        .compose(rows ->
            claimPacked(tx, request, uploads, rows)
                .compose(packedIds ->
                    packedIds.isEmpty() && !uploads
                        ? claimRun(tx, request, SqlRows.longs(rows))
                        : Future.succeededFuture(packedIds))
                .map(furtherIds -> {
                  var ids = SqlRows.longs(rows);
                  ids.addAll(furtherIds);
                  return ids;
                }));
  }

  private static Future<List<Long>> claimRun(
      SqlConnection tx, ClaimHeals request, List<Long> claimedIds) {
    if (request.runBytes() == null || claimedIds.size() < request.max()) {
      return Future.succeededFuture(List.of());
    }
    return Database.run(
            tx,
            adapt(CLAIM_RUN, request, false),
            request.owner(),
            (double) request.leaseMillis(),
            request.onDemandOnly(),
            (long) Math.max(0, MAX_RUN_CLAIMS - claimedIds.size()),
            request.runBytes(),
            claimedIds.toArray(Long[]::new))
        .map(SqlRows::longs);
  }

  /// The search reads thousands of rows, so it runs only when a packed segment has reached the head
  /// of the queue.
  private static Future<List<Long>> claimPacked(
      SqlConnection tx, ClaimHeals request, boolean uploads, RowSet<Row> claimed) {
    var max = uploads ? Integer.valueOf(MAX_PACKED_CLAIMS) : request.maxPacked();
    if (max == null
        || max < 1
        || claimed.stream().noneMatch(row -> Boolean.TRUE.equals(row.getBoolean("packed")))) {
      return Future.succeededFuture(List.of());
    }
    return Database.run(
            tx,
            adapt(CLAIM_PACKED, request, uploads),
            request.owner(),
            (double) request.leaseMillis(),
            request.onDemandOnly(),
            (long) Math.min(max, MAX_PACKED_CLAIMS))
        .map(SqlRows::longs);
  }

  public Future<HealBackoffReset> resetBackoff(ResetHealBackoff request) {
    CatalogErrors.requirePageSize(request.max(), 1, MAX_BACKOFF_RESETS);
    return db.inTransaction(tx -> {
      Database.preferIndexOrder(tx);
      return Database.run(tx, RESET_BACKOFF, (long) request.max())
          .map(rows -> new HealBackoffReset(rows.rowCount()));
    });
  }

  private static Future<ClaimedHeals> loadTasks(
      SqlConnection tx, List<Long> ids, @Nullable Long absentAfterMillis) {
    Database.useGenericPlans(tx);
    var array = (Object) ids.toArray(Long[]::new);
    var tasks = Database.run(tx, TASKS, array);
    var absentAfter = absentAfterMillis == null ? null : (Double) absentAfterMillis.doubleValue();
    var damages = Database.run(tx, DAMAGES, array, absentAfter);
    return Future.all(tasks, damages)
        .map(_ -> toTasks(tasks.result(), damages.result()))
        .compose(liveTasks -> {
          var obsolete = new HashSet<>(ids);
          liveTasks.forEach(task -> obsolete.remove(task.taskId()));
          return closeObsolete(tx, List.copyOf(obsolete)).map(_ -> new ClaimedHeals(liveTasks));
        });
  }

  /// Closes tasks that were still open although their segment was deleted.
  private static Future<Void> closeObsolete(SqlConnection tx, List<Long> obsolete) {
    return obsolete.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, CLOSE_OBSOLETE, (Object) obsolete.toArray(Long[]::new))
            .compose(_ -> HealRequestCompleter.completeRequests(tx, obsolete));
  }

  private static List<HealTask> toTasks(RowSet<Row> taskRows, RowSet<Row> damageRows) {
    Map<Long, List<Damage>> knownDamage = new HashMap<>();
    for (var row : damageRows) {
      knownDamage
          .computeIfAbsent(row.getLong("task_id"), _ -> new ArrayList<>())
          .add(toDamage(row));
    }
    Map<UUID, Segment> segments = SegmentRowMapper.toSegments(taskRows);
    var tasks = new ArrayList<HealTask>();
    var seen = new HashSet<Long>();
    for (var row : taskRows) {
      long taskId = row.getLong("task_id");
      if (seen.add(taskId)) {
        var segment = requireNonNull(segments.get(row.getUUID("write_id")));
        tasks.add(toTask(row, segment, knownDamage.getOrDefault(taskId, List.of())));
      }
    }
    return tasks;
  }

  private static HealTask toTask(Row row, Segment segment, List<Damage> knownDamage) {
    return new HealTask(
        row.getLong("task_id"),
        row.getInteger("attempt"),
        row.getInteger("failures"),
        row.getString("bucket"),
        row.getString("key"),
        SqlRows.hexOrNull(row, "version_id"),
        segment,
        knownDamage,
        PriorityCodec.decodePriority(row.getInteger("priority")),
        LabeledEnum.parse(HealMode.class, row.getString("mode")),
        LabeledEnum.parse(HealCause.class, row.getString("cause")),
        row.getString("strategy") == null
            ? null
            : LabeledEnum.parse(PlacementStrategy.class, row.getString("strategy")),
        toTransition(row, segment));
  }

  private static @Nullable TransitionTarget toTransition(Row row, Segment segment) {
    var storageClass = row.getString("target_class");
    if (storageClass == null) {
      return null;
    }
    boolean replicated =
        segment.sizeBytes() <= ErasureGeometry.SMALL_SEGMENT_BYTES
            || PlacementStrategy.REPLICATED.label().equals(row.getString("strategy"));
    return new TransitionTarget(
        storageClass,
        new ErasureLayout(replicated ? 1 : row.getInteger("target_k"), row.getInteger("target_m")));
  }

  private static Damage toDamage(Row row) {
    return new Damage(
        SqlIds.hex(row.getUUID("write_id")),
        row.getInteger("shard_index"),
        SqlIds.hex(row.getUUID("attempt_id")),
        row.getString("origin_id"),
        ShardStatus.valueOf(row.getString("evidence")),
        row.getBoolean("manifest_only"),
        row.getString("detail"));
  }

  public Future<EmptyResponse> renew(RenewHeal request) {
    return db.query(
            "UPDATE heal_task SET lease_until = clock_timestamp() + $4 * interval '1 ms'"
                + " WHERE task_id = $1 AND attempt = $2 AND owner = $3 AND state = 'open'",
            request.taskId(),
            request.attempt(),
            request.owner(),
            (double) request.leaseMillis())
        .map(rows -> {
          if (rows.rowCount() == 0) {
            throw claimLost(request.taskId());
          }
          return new EmptyResponse();
        });
  }

  /// Concurrent callers share one query.
  public Future<HealQueueStats> getQueueStats(GetHealQueue request) {
    var running = statsQuery;
    if (running == null || running.isComplete()) {
      running = queryStats();
      statsQuery = running;
    }
    return running;
  }

  private Future<HealQueueStats> queryStats() {
    return db.query(QUEUE_STATS)
        .map(rows -> {
          var row = rows.iterator().next();
          return new HealQueueStats(
              row.getLong(0),
              row.getLong(1),
              row.getLong(2),
              row.getLong(3),
              row.getLong(4),
              row.getLong(5));
        });
  }

  static KintsugiException claimLost(long taskId) {
    return KintsugiException.conflict(
        "The claim on heal task " + taskId + " was lost", FailureReason.CLAIM);
  }

  public Future<HealTasks> listTasks(ListHealTasks request) {
    CatalogErrors.requirePageSize(request.max(), 1, MAX_PAGE_SIZE);
    return queryTasks(LIST_ACTIVE, request)
        .compose(active ->
            queryTasks(LIST_AUTOMATIC, request).map(automatic -> new HealTasks(active, automatic)));
  }

  private Future<List<HealTaskSummary>> queryTasks(String sql, ListHealTasks request) {
    return db.query(sql, (long) request.max(), Objects.toString(request.status(), null))
        .map(rows -> SqlRows.map(rows, HealClaimRepository::toHealTaskSummary));
  }

  private static HealTaskSummary toHealTaskSummary(Row row) {
    return new HealTaskSummary(
        row.getLong("task_id"),
        LabeledEnum.parse(HealStatus.class, row.getString("status")),
        row.getInteger("attempt"),
        row.getString("bucket"),
        row.getString("key"),
        SqlRows.hexOrNull(row, "version_id"),
        List.of(row.getArrayOfStrings("other_keys")),
        row.getInteger("unlisted_versions"),
        PriorityCodec.decodePriority(row.getInteger("priority")),
        LabeledEnum.parse(HealMode.class, row.getString("mode")),
        LabeledEnum.parse(HealCause.class, row.getString("cause")),
        SqlRows.instantOrNull(row, "claimed"));
  }
}
