package io.kintsugi.metadata.catalog.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.CatalogContents;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.CountUnreadable;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindPacksWithGaps;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknownWrites;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportResult;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.PackFile;
import io.kintsugi.contract.catalog.CatalogJournalContract.PacksWithGaps;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayResult;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.contract.catalog.CatalogJournalContract.UnknownWrites;
import io.kintsugi.contract.catalog.CatalogJournalContract.UnreadableCount;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.bucket.StorageClassRepository;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.changelog.CatalogFence;
import io.kintsugi.metadata.catalog.changelog.ChangeLogRepository;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.MissingRowQuery;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.healqueue.UploadTasks;
import io.kintsugi.metadata.catalog.notification.EventCollector;
import io.kintsugi.metadata.catalog.origin.OriginDefinitionRepository;
import io.kintsugi.metadata.catalog.origin.OriginOutageRepository;
import io.kintsugi.metadata.catalog.origin.RecordedOriginRepository;
import io.kintsugi.metadata.catalog.retention.RetentionPolicyRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;

/// Rebuilds the catalog from the journal and the shards on the origins. Each step is one
/// transaction and the change sequence number records the progress, so an interrupted rebuild can
/// resume.
public final class CatalogRebuildRepository {
  /// Earlier changes would be trimmed from the change log right after the rebuild.
  private static final int LOGGED_CHANGES = 16_384;

  /// Also tells whether bucket notifications are being read from the change log.
  private static final String LOCK_SEQUENCE =
      "SELECT seq, EXISTS (SELECT FROM notification_cursor) FROM change_sequence FOR UPDATE";

  static final String RESET_BUCKET_SEQUENCE =
      "SELECT setval(pg_get_serial_sequence('bucket', 'bucket_id'), greatest("
          + "(SELECT coalesce(max(bucket_id), 0) FROM bucket),"
          + " (SELECT coalesce(max(bucket_id), 0) FROM version),"
          + " (SELECT coalesce(max(bucket_id), 0) FROM upload)) + 1, false)";

  private static final String TRUNCATE_TABLES =
      """
      TRUNCATE read_hold, trusted_clock, bucket, origin, policy, version, retained_version,
               object, segment, location, upload, part, change,
               write_session, refused_write, garbage_shard, gc_stats, origin_verify_stats,
               origin_outage, scan, scan_issue, coverage, pack_coverage, origin_fault,
               bucket_document, tree, tree_write_intent, orphan_candidate, heal_task, heal_damage,
               heal_request, heal_request_task, tree_object, bucket_usage, journaled_row,
               notification_cursor, notification_outbox, notification_status, quota_garbage,
               expected_key, expected_version, expected_upload, expected_part, expected_bucket,
               expected_document, expected_retained, tree_file, expected_file, session_server,
               doubted_deletion, pending_transition, transition_bucket, transition_change,
               transition_due
      RESTART IDENTITY CASCADE
      """;

  /// Safe mode survives a rebuild, but sample numbers restart. Lowers the stored sample number so
  /// that new samples count as later.
  static final String REBASE_SAFE_MODE =
      "UPDATE origin_safe_mode b SET last_sample = least(b.last_sample, (SELECT"
          + " coalesce(max(number), 0) FROM origin_verify_stats v WHERE v.origin_id ="
          + " b.origin_id))";

  /// Closes the sessions that wrote before the rebuild, so that they cannot commit anything more.
  private static final String CLOSE_SESSIONS =
      """
      INSERT INTO write_session (session_id, holder, lease_until, closed)
      SELECT id, 'before the rebuild', now(), now() FROM (
        SELECT encode(prefix, 'hex') AS id FROM (
          SELECT substr(uuid_send(write_id), 1, 8) AS prefix FROM segment
          UNION SELECT substr(uuid_send(attempt_id), 1, 8) FROM location) p
        UNION SELECT substr(container, 7, 16)
          FROM (SELECT DISTINCT container FROM location WHERE container IS NOT NULL) c) s
      ON CONFLICT (session_id) DO UPDATE SET closed = coalesce(write_session.closed, now())
      """;

  private static final String ENQUEUE_MISSED_SHARDS =
      """
      WITH missed AS (
        SELECT s.write_id, s.m - count(*) AS redundancy, bool_and(%s) AS upload
          FROM segment s JOIN location l USING (write_id)
         WHERE s.live AND l.state = 'missed' GROUP BY s.write_id, s.m
      ), task AS (
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
        SELECT write_id, 'write', CASE WHEN upload THEN 0 ELSE p.priority END,
               CASE WHEN upload THEN 'Background' ELSE 'RealTime' END,
               redundancy + CASE WHEN upload THEN %d ELSE 0 END
          FROM missed, heal_priority p WHERE p.class = 'standard'
        ON CONFLICT DO NOTHING RETURNING task_id, write_id
      )
      INSERT INTO heal_damage
      SELECT t.task_id, l.shard_index, l.attempt_id, l.origin_id, 'MISSING', false,
             'not flushed when it was written', 0
        FROM task t JOIN location l USING (write_id) WHERE l.state = 'missed'
      """
          .formatted(UploadTasks.IS_DEFERRED, UploadTasks.RANK);

  /// After an accepted gap, the journal restarts with a snapshot.
  private static final String TRUNCATE_BEFORE_GAP =
      """
      DELETE FROM change WHERE seq < (
        SELECT max(seq) FROM (SELECT seq, lag(seq) OVER (ORDER BY seq) AS before FROM change) c
         WHERE seq > before + 1)
      """;

  private static final String FIND_UNKNOWN_WRITES =
      """
      SELECT u.id FROM (SELECT id, replace(id::text, '-', '') AS hex
        FROM unnest($1::uuid[]) i(id)) u
       WHERE NOT EXISTS (SELECT FROM segment s WHERE s.write_id = u.id)
         AND NOT EXISTS (SELECT FROM refused_write r WHERE r.write_id = u.id)
         AND NOT EXISTS (SELECT FROM write_session w WHERE w.session_id = left(u.hex, 16)
                          AND (w.closed IS NOT NULL
                               OR right(u.hex, 16) < lpad(to_hex(w.low_watermark), 16,
                                 '0') COLLATE "C"))
      """;

  private static final String FIND_UNKNOWN_VERSIONS =
      """
      SELECT id FROM unnest($1::uuid[]) i(id)
       WHERE NOT EXISTS (SELECT FROM version WHERE version_id = id)
         AND NOT EXISTS (SELECT FROM upload WHERE upload_id = id AND state = 'completed')
      """;

  /// Pack records are contiguous and padded to multiples of 64 bytes.
  private static final String REFERENCED_PACK_BYTES =
      "SELECT container, sum((length + 63) / 64 * 64)::bigint FROM location"
          + " WHERE origin_id = $1 AND container = ANY($2::text[]) GROUP BY container";

  private static final String COUNT_UNREADABLE =
      """
      SELECT coalesce(sum(names), 0)::bigint FROM (
      SELECT DISTINCT s.owner_id, count_names(v) AS names FROM segment s
        JOIN version v ON v.version_id = s.owner_id AND holds_data(v)
        LEFT JOIN (SELECT l.write_id, count(DISTINCT l.shard_index) AS shards
                     FROM location l JOIN origin o USING (origin_id)
                    WHERE NOT l.origin_id = ANY($1::text[]) AND %s
                    GROUP BY l.write_id) available USING (write_id)
       WHERE s.live AND s.size_bytes > 0 AND coalesce(available.shards, 0) < s.k) unreadable
      """
          .formatted(OriginOutageRepository.IS_VALID_LOCATION);

  /// The rows behind each count. Tombstones and delete markers are not content.
  private static final Map<String, String> COUNTED_TABLES =
      Map.of(
          "buckets", "bucket WHERE name IS NOT NULL",
          "objects", "object WHERE NOT marker",
          "versions", "version WHERE deleted_seq IS NULL AND NOT marker",
          "retained_versions", "retained_version",
          "open_uploads", "upload WHERE state = 'open'",
          "segments", "segment",
          "locations", "location",
          "parts", "part",
          "origins", "origin WHERE state <> 'removed'");

  private final Database db;
  private final CatalogFence fence;
  private final ChangeLogRepository changeLog;

  public CatalogRebuildRepository(Database db, CatalogFence fence, ChangeLogRepository changeLog) {
    this.db = db;
    this.fence = fence;
    this.changeLog = changeLog;
  }

  /// Runs a step unless another node has taken over the journal, and delays a takeover until the
  /// step has ended. The fence is not enough: a node that was paused still believes it is fenced
  /// after another has finished the rebuild. A lease that expired without a takeover is accepted.
  static <T> Future<T> inRebuildTransaction(
      Database db, long epoch, Function<SqlConnection, Future<T>> step) {
    return db.inTransaction(tx ->
        Database.run(
                tx,
                "SELECT epoch FROM lease WHERE name = $1 FOR KEY SHARE",
                CatalogJournalContract.LEASE)
            .compose(rows -> {
              long current =
                  rows.size() == 0
                      ? CatalogJournalContract.NO_EPOCH
                      : rows.iterator().next().getLong(0);
              if (current != epoch) {
                throw KintsugiException.conflict(
                    "Cannot continue the rebuild: another node has taken over the journal",
                    FailureReason.LEASE);
              }
              return step.apply(tx);
            }));
  }

  public Future<JournalState> begin(BeginRebuild request) {
    fence.requireFenced();
    return inRebuildTransaction(
            db,
            request.epoch(),
            tx ->
                Database.run(tx, "INSERT INTO rebuild DEFAULT VALUES ON CONFLICT DO NOTHING")
                    .compose(_ -> request.fromEmpty() ? truncate(tx) : Future.succeededFuture()))
        .compose(_ -> changeLog.getState(new GetJournalState()));
  }

  private static Future<?> truncate(SqlConnection tx) {
    return Database.run(tx, TRUNCATE_TABLES)
        .compose(_ -> Database.run(tx, "UPDATE change_sequence SET seq = 0, written = false"))
        .compose(_ -> Database.run(tx, REBASE_SAFE_MODE));
  }

  public Future<ReplayResult> replay(ReplayChanges request) {
    fence.requireFenced();
    return inRebuildTransaction(
        db,
        request.epoch(),
        tx ->
            Database.run(tx, LOCK_SEQUENCE)
                .compose(rows -> {
                  long lastSeq = rows.iterator().next().getLong(0);
                  boolean keepLog = rows.iterator().next().getBoolean(1) || isRecent(request);
                  var unapplied =
                      request.changes().stream().filter(c -> c.seq() > lastSeq).toList();
                  requireNoGap(lastSeq, unapplied, request.acceptGap());
                  return unapplied.isEmpty()
                      ? Future.succeededFuture(new ReplayResult(lastSeq))
                      : new ChangeReplayer(tx)
                          .apply(unapplied, keepLog)
                          .map(_ -> new ReplayResult(unapplied.getLast().seq()));
                }));
  }

  private static boolean isRecent(ReplayChanges request) {
    var lastSeq = request.lastSeq();
    return lastSeq == null
        || request.changes().stream().anyMatch(change -> lastSeq - change.seq() < LOGGED_CHANGES);
  }

  private static void requireNoGap(long lastSeq, List<Change> changes, boolean acceptGap) {
    long previousSeq = lastSeq;
    for (var change : changes) {
      if (change.seq() <= previousSeq || (change.seq() > previousSeq + 1 && !acceptGap)) {
        throw KintsugiException.conflict(
            "Cannot replay the journal: change "
                + previousSeq
                + " is followed by "
                + change.seq()
                + ", so changes are missing",
            FailureReason.JOURNAL_GAP);
      }
      previousSeq = change.seq();
    }
  }

  public Future<EmptyResponse> restoreTables(RestoreTables request) {
    fence.requireFenced();
    return inRebuildTransaction(
        db,
        request.epoch(),
        tx ->
            // The rows of an older journal have missed the steps that this database has run.
            Database.run(tx, "DELETE FROM upgrade_step")
                .compose(_ -> JournaledTables.restore(tx))
                .compose(_ -> Database.run(tx, RetentionPolicyRepository.DELETE_ORPHANED))
                .compose(_ -> Database.run(tx, OriginDefinitionRepository.DELETE_ORPHANED))
                .compose(_ -> EventCollector.resumeAfterRebuild(tx))
                .compose(_ -> Database.run(tx, UnjournaledVersionImporter.CREATE_INDEX))
                .map(new EmptyResponse()));
  }

  public Future<UnknownWrites> findUnknownWrites(FindUnknownWrites request) {
    return findUnknown(FIND_UNKNOWN_WRITES, request);
  }

  public Future<UnknownWrites> findUnknownVersions(FindUnknownWrites request) {
    return findUnknown(FIND_UNKNOWN_VERSIONS, request);
  }

  private Future<UnknownWrites> findUnknown(String sql, FindUnknownWrites request) {
    var ids = request.writeIds().stream().map(SqlIds::uuid).toArray(UUID[]::new);
    return db.query(sql, (Object) ids)
        .map(rows -> new UnknownWrites(SqlRows.map(rows, row -> SqlIds.hex(row.getUUID(0)))));
  }

  public Future<PacksWithGaps> findPacksWithGaps(FindPacksWithGaps request) {
    var names = request.packs().stream().map(PackFile::pack).toArray(String[]::new);
    return db.query(REFERENCED_PACK_BYTES, request.originId(), names)
        .map(rows -> {
          Map<String, Long> referencedBytes = new HashMap<>();
          rows.forEach(row -> referencedBytes.put(row.getString(0), row.getLong(1)));
          return new PacksWithGaps(
              request.packs().stream()
                  .filter(pack -> referencedBytes.getOrDefault(pack.pack(), 0L) != pack.sizeBytes())
                  .map(PackFile::pack)
                  .toList());
        });
  }

  public Future<UnreadableCount> countUnreadable(CountUnreadable request) {
    return db.query(COUNT_UNREADABLE, (Object) request.missingOriginIds().toArray(String[]::new))
        .map(rows -> new UnreadableCount(rows.iterator().next().getLong(0)));
  }

  public Future<ImportResult> importVersion(ImportVersion request) {
    fence.requireFenced();
    return inRebuildTransaction(
        db,
        request.epoch(),
        tx ->
            StorageClassRepository.load(tx)
                .map(classes -> request.withSegments(classes.classify(request.segments())))
                .compose(version -> new UnjournaledVersionImporter(tx, version).run()));
  }

  public Future<CatalogContents> finish(FinishRebuild request) {
    fence.requireFenced();
    return db.query("ANALYZE version, object, segment, location")
        .compose(_ -> db.query(UnjournaledVersionImporter.DROP_INDEX))
        .compose(_ ->
            inRebuildTransaction(
                db,
                request.epoch(),
                tx ->
                    Future.all(
                        // These statements read whole tables.
                        tx.query("SET LOCAL enable_seqscan = on; SET LOCAL enable_hashjoin = on")
                            .execute(),
                        Database.run(tx, "SELECT restore_trusted_clock()"),
                        Database.run(tx, CLOSE_SESSIONS),
                        Database.run(tx, "SELECT restore_references()"),
                        BucketUsageCounters.recount(tx),
                        Database.run(tx, "SELECT rebuild_retention_state()"),
                        Database.run(tx, "SELECT close_earlier_restores()"),
                        Database.run(tx, ENQUEUE_MISSED_SHARDS),
                        Database.run(tx, RESET_BUCKET_SEQUENCE),
                        Database.run(tx, TRUNCATE_BEFORE_GAP),
                        Database.run(tx, REBASE_SAFE_MODE),
                        Database.run(tx, RecordedOriginRepository.MARK_RECOVERED),
                        Database.run(tx, "UPDATE change_sequence SET lineage = DEFAULT"),
                        Database.run(tx, "DELETE FROM rebuild"),
                        Database.run(tx, "SELECT run_upgrade_steps()"),
                        Database.run(tx, "DELETE FROM site_position"),
                        MissingRowQuery.acceptCurrent(tx))))
        .compose(_ -> countContents());
  }

  private Future<CatalogContents> countContents() {
    Map<String, Long> counts = new HashMap<>();
    Future<?> chain = Future.succeededFuture();
    for (var table : COUNTED_TABLES.entrySet()) {
      chain =
          chain
              .compose(_ -> db.query("SELECT count(*) FROM " + table.getValue()))
              .onSuccess(rows -> counts.put(table.getKey(), rows.iterator().next().getLong(0)));
    }
    return chain
        .compose(_ -> JournaledTables.count(db))
        .onSuccess(counts::putAll)
        .compose(_ -> changeLog.getState(new GetJournalState()))
        .map(state -> new CatalogContents(state.seq(), counts));
  }
}
