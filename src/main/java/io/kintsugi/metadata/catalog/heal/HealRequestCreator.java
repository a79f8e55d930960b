package io.kintsugi.metadata.catalog.heal;

import io.kintsugi.contract.catalog.CatalogHealContract.CreateHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.PriorityCodec;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.healqueue.HealRequestCompleter;
import io.kintsugi.metadata.catalog.object.ObjectRepository;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Creates a heal request for an object and links it to a new or existing task for each segment.
public final class HealRequestCreator {

  /// Serializes creation so that the capacity limit is exact.
  private static final String LOCK_CREATION = "SELECT pg_advisory_xact_lock(715517)";

  private static final String FIND_VERSION =
      "SELECT b.bucket_id, v.version_id FROM bucket b LEFT JOIN object o ON o.bucket_id ="
          + " b.bucket_id AND o.key = $2 LEFT JOIN version v ON v.version_id = CASE WHEN $4::bool"
          + " AND NOT o.null_version THEN (SELECT p.version_id FROM version p WHERE p.bucket_id ="
          + " b.bucket_id AND p.key = $2 AND p.noncurrent AND p.null_version) ELSE"
          + " coalesce($3::uuid, o.version_id) END AND v.bucket_id = b.bucket_id AND v.key = $2 AND"
          + " (v.deleted_seq IS NULL OR v.retained OR holds_data(v)) AND NOT v.marker"
          + " WHERE b.name = $1";

  private static final String LOCK_SEGMENTS =
      """
      SELECT write_id FROM segment WHERE live AND ((write_id = %1$s AND owner_id = write_id)
          OR (owner_id = %1$s AND owner_id <> write_id)) ORDER BY write_id FOR SHARE
      """
          .formatted(SegmentSql.ownerOf("$1"));

  /// Selects the repairs that the latest scan has just caused and that no request has reported. A
  /// request reports them along with its own check, which they do not replace.
  private static final String RECENT_REPAIRS =
      """
      SELECT DISTINCT ON (write_id) task_id
        FROM heal_task t
       WHERE write_id = ANY($1::uuid[]) AND state = 'done' AND outcome = 'healed'
         AND completed >= (SELECT max(created) FROM scan)
         AND completed > now() - interval '5 minutes'
         AND NOT EXISTS (SELECT FROM heal_request_task rt WHERE rt.task_id = t.task_id)
       ORDER BY write_id, completed DESC
      """;

  /// A request raises the priority of an existing task and ends its backoff.
  private static final String UPSERT_TASKS =
      """
      INSERT INTO heal_task (write_id, cause, priority, mode, requested, redundancy)
      SELECT write_id, 'request', $2::int, $3, true, m FROM segment
       WHERE write_id = ANY($1::uuid[]) ORDER BY write_id
      ON CONFLICT (write_id) WHERE state = 'open' DO UPDATE
         SET priority = greatest(heal_task.priority, excluded.priority), requested = true,
             due = least(heal_task.due, now()),
             mode = CASE WHEN heal_task.mode = 'Emergency' THEN heal_task.mode
                         ELSE excluded.mode END
      RETURNING task_id
      """;

  private final Database db;

  public HealRequestCreator(Database db) {
    this.db = db;
  }

  /// Not retried if the outcome is unknown, since that could create a duplicate.
  public Future<HealRequest> create(CreateHealRequest request) {

    if (request.maxRetries() < 0) {
      throw KintsugiException.invalid("max_retries must not be negative");
    }
    SqlIds.requireText("key", request.key());
    SqlIds.requireText("bucket", request.bucket());
    return db.inTransactionAtMostOnce(tx ->
        Database.run(tx, LOCK_CREATION)
            .compose(_ -> requireCapacity(tx, request))
            .compose(_ -> resolveVersion(tx, request))
            .compose(version -> createForVersion(tx, request, version))
            .compose(id -> HealRequestRepository.read(tx, id)));
  }

  private static Future<Void> requireCapacity(SqlConnection tx, CreateHealRequest request) {
    return Database.run(tx, "SELECT count(*) FROM heal_request WHERE status IS NULL")
        .map(rows -> {
          if (rows.iterator().next().getLong(0) >= request.capacity()) {
            throw KintsugiException.of(
                FailureCode.QUEUE_FULL,
                "The heal queue is full: "
                    + request.capacity()
                    + " requests are open. Try again later.",
                "capacity",
                String.valueOf(request.capacity()));
          }
          return null;
        });
  }

  private static Future<UUID> resolveVersion(SqlConnection tx, CreateHealRequest request) {
    boolean nullVersion = VersioningMode.NULL_ID.equals(request.versionId());
    var versionId =
        request.versionId() == null || nullVersion ? null : SqlIds.uuidOrNull(request.versionId());
    if (request.versionId() != null && versionId == null && !nullVersion) {
      throw KintsugiException.notFound(
          "Version " + request.versionId() + " does not exist", FailureReason.VERSION);
    }
    return Database.run(tx, FIND_VERSION, request.bucket(), request.key(), versionId, nullVersion)
        .map(rows -> {
          if (rows.size() == 0) {
            throw CatalogErrors.bucketNotFound(request.bucket());
          }
          @Nullable UUID version = rows.iterator().next().getUUID("version_id");
          if (version == null) {
            throw request.versionId() == null
                ? ObjectRepository.keyNotFound(request.bucket(), request.key())
                : KintsugiException.notFound(
                    "Version " + request.versionId() + " does not exist", FailureReason.VERSION);
          }
          return version;
        });
  }

  private static Future<Long> createForVersion(
      SqlConnection tx, CreateHealRequest request, UUID version) {
    return Database.run(tx, LOCK_SEGMENTS, version)
        .map(SqlRows::uuids)
        .compose(segments ->
            Database.run(tx, RECENT_REPAIRS, (Object) segments.toArray(UUID[]::new))
                .compose(rows -> upsertTasks(tx, request, segments, SqlRows.longs(rows))))
        .compose(taskIds -> insert(tx, request, version, taskIds));
  }

  private static Future<List<Long>> upsertTasks(
      SqlConnection tx, CreateHealRequest request, List<UUID> segments, List<Long> recentRepairs) {
    var taskIds = new ArrayList<>(recentRepairs);
    return Database.run(
            tx,
            UPSERT_TASKS,
            segments.toArray(UUID[]::new),
            PriorityCodec.encode(effectivePriority(request)),
            request.mode().toString())
        .compose(rows -> {
          var openTaskIds = SqlRows.longs(rows);
          taskIds.addAll(openTaskIds);
          return DamageReportRepository.refreshRedundancy(tx, openTaskIds).map(_ -> taskIds);
        });
  }

  private static Future<Long> insert(
      SqlConnection tx, CreateHealRequest request, UUID version, List<Long> taskIds) {
    return Database.run(
            tx,
            "INSERT INTO heal_request (bucket, key, version_id, priority, mode, max_retries)"
                + " VALUES ($1, $2, $3, $4, $5, $6) RETURNING request_id",
            request.bucket(),
            request.key(),
            version,
            PriorityCodec.encode(effectivePriority(request)),
            request.mode().toString(),
            request.maxRetries())
        .map(rows -> rows.iterator().next().getLong(0))
        .compose(id ->
            Database.run(
                    tx,
                    "INSERT INTO heal_request_task (request_id, task_id)"
                        + " SELECT $1, unnest($2::bigint[])",
                    id,
                    taskIds.toArray(Long[]::new))
                .compose(_ -> HealRequestCompleter.completeRequests(tx, taskIds))
                .map(_ -> id));
  }

  private static Priority effectivePriority(CreateHealRequest request) {
    return request.mode() == HealMode.EMERGENCY ? Priority.EMERGENCY : request.priority();
  }
}
