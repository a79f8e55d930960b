package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.catalog.CatalogRetainedContract.PurgeRetained;
import io.kintsugi.contract.catalog.CatalogRetainedContract.Purged;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.VersionsPurged;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.cluster.TrustedClock;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.Iterator;
import java.util.function.Function;

/// Purges retained versions, on request or when their period has ended, oldest first.
///
/// A period has ended once both PostgreSQL's clock and `run_clock` say so. The latter is the
/// history of the [TrustedClock]'s run time, so no change of the date can advance it.
///
/// A request is recorded with its first page. If its caller stops, GC passes purge the rest.
public final class RetainedVersionPurger {
  private static final Duration TIME_PER_CALL = Duration.ofSeconds(2);

  /// Until requests have paused for this long, their pages are left to them, so they count them
  /// all.
  private static final Duration REQUEST_PAUSE = Duration.ofSeconds(10);

  private static final String FIND_RETAINED =
      "SELECT WHERE EXISTS (SELECT FROM bucket_usage WHERE retained_versions > 0)"
          + " OR EXISTS (SELECT FROM bucket WHERE deleted_seq IS NOT NULL)";

  /// Selects the ended periods and, if `$2`, the unfinished requests of all buckets, or of `$1`.
  /// Undoable versions have a period of their own, and `undoable` lists the values to purge.
  private static final String FIND_DUE =
      """
      SELECT * FROM (
        SELECT bucket_id, through_seq, before, ARRAY[period.undoable] AS undoable
          FROM bucket b LEFT JOIN bucket_usage USING (bucket_id), LATERAL (
            VALUES (false, soft_delete_seconds), (true, greatest(soft_delete_seconds, %s))
          ) period(undoable, seconds), LATERAL (
          SELECT seq AS through_seq, now() - seconds * interval '1 s' AS before FROM run_clock
           WHERE run_millis <= (SELECT max(run_millis) FROM run_clock) - coalesce(seconds, 0) * 1000
           ORDER BY run_millis DESC LIMIT 1) due
         WHERE (deleted_seq <= through_seq AND NOT period.undoable AND coalesce(retained_versions, 0) = 0)
            OR through_seq >= (SELECT min(deleted_seq) FROM retained_version r
                 WHERE r.bucket_id = b.bucket_id AND r.undoable = period.undoable AND NOT kept)
        UNION ALL SELECT bucket_id, through_seq, before, '{f,t}' FROM bucket_purge WHERE $2) scope
       WHERE ($1::int IS NULL OR bucket_id = $1) AND bucket_id NOT IN (SELECT bucket_id FROM restoring_bucket)
       ORDER BY random()
      """
          .formatted(UndoableVersions.PERIOD.toSeconds());

  /// Excludes other purges and changes of the period, but no writes.
  private static final String LOCK_BY_ID =
      "SELECT FROM bucket WHERE bucket_id = $1 FOR NO KEY UPDATE";

  private static final String LOCK_BY_NAME =
      """
      WITH scope AS (
        SELECT bucket_id, coalesce($3, (SELECT seq FROM change_sequence)), $4::timestamptz FROM bucket
         WHERE bucket_id = (SELECT find_bucket($1, $2)) FOR NO KEY UPDATE
      ), recorded AS (
        INSERT INTO bucket_purge (bucket_id, through_seq, before) SELECT * FROM scope WHERE $3 IS NULL
      )
      SELECT *, '{f,t}'::bool[] FROM scope
      """;

  private static final String END_REQUEST =
      "DELETE FROM bucket_purge WHERE (bucket_id, through_seq, before) IS NOT DISTINCT FROM ($1, $2, $3)"
          + " RETURNING require_purged(bucket_id, through_seq, before)";

  /// A page has at most 1,000 versions, and about 20,000 segments.
  private static final String FIND_PAGE =
      """
      SELECT version_id, entries FROM (
        SELECT *, sum(segments) OVER (ROWS UNBOUNDED PRECEDING) - segments AS preceding_segments
          FROM unnest($4::bool[]) u(wanted), LATERAL (
          SELECT version_id FROM retained_version
           WHERE bucket_id = $1 AND undoable = wanted AND deleted_seq <= $2 AND NOT kept
             AND (deleted_at >= $3 AND corrected_time(deleted_at) >= $3) IS NOT TRUE
           ORDER BY deleted_seq LIMIT 1000) r, LATERAL (
          SELECT segments, %s AS entries FROM version v WHERE version_id = r.version_id AND retained OFFSET 0) v) page
       WHERE preceding_segments < 20000 LIMIT 1000
      """
          .formatted(MetadataEntries.ofVersionRow("v"));

  private static final String FIND_EMPTY_BUCKET =
      """
      SELECT deleted_seq FROM bucket
       WHERE bucket_id = $1 AND deleted_seq <= $2 AND (corrected_time(deleted_at) >= $3) IS NOT TRUE
         AND NOT EXISTS (SELECT FROM bucket_usage WHERE bucket_id = $1 AND retained_versions > 0)
      """;

  private static final String DROP_BUCKET =
      "SELECT drop_deleted_bucket(bucket_id, deleted_seq) FROM bucket WHERE deleted_seq = $1";

  private final Database db;
  private final RuntimeEnvironment env;
  private final TrustedClock clock;
  private long tickNanos;
  private long resumeNanos;

  public RetainedVersionPurger(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
    clock = new TrustedClock(db, env);
    resumeNanos = env.nanos();
  }

  public Future<Purged> purge(PurgeRetained request) {
    SqlIds.requireText("bucket", request.bucket());
    resumeNanos = env.nanos() + REQUEST_PAUSE.toNanos();
    var before = request.before() == null ? null : request.before().atOffset(ZoneOffset.UTC);
    return purgePage(tx ->
        Database.run(
                tx,
                LOCK_BY_NAME,
                request.bucket(),
                request.deletedSeq(),
                request.throughSeq(),
                before)
            .map(rows -> {
              if (rows.size() == 0 && request.throughSeq() == null) {
                throw CatalogErrors.bucketNotFound(request.bucket());
              }
              return rows;
            }));
  }

  /// Advances the clock and purges a page of each bucket that is due. Returns whether more may be.
  public Future<Boolean> purgeDue() {
    return db.query(FIND_RETAINED)
        .compose(retained ->
            retained.size() == 0
                ? Future.succeededFuture(false)
                : clock
                    .tick()
                    .onSuccess(_ -> tickNanos = env.nanos())
                    .compose(_ -> db.query(FIND_DUE, null, resumesRequests()))
                    .compose(due -> purgeEach(due.iterator(), false)));
  }

  private boolean resumesRequests() {
    return env.nanos() - resumeNanos >= 0;
  }

  /// Looks at each bucket again under its lock, because its period may have been lengthened.
  private Future<Boolean> purgeEach(Iterator<Row> buckets, boolean purgedAny) {
    if (!buckets.hasNext()) {
      return Future.succeededFuture(purgedAny);
    }
    int id = buckets.next().getInteger(0);
    return purgePage(tx ->
            Database.run(tx, LOCK_BY_ID, id)
                .compose(_ -> Database.run(tx, FIND_DUE, id, resumesRequests())))
        .map(page -> purgedAny || page.versions() > 0)
        .compose(any ->
            env.nanos() - tickNanos > TIME_PER_CALL.toNanos()
                ? Future.succeededFuture(any)
                : purgeEach(buckets, any));
  }

  /// @param lock locks the bucket, and selects a row like those of [#FIND_DUE]
  private Future<Purged> purgePage(Function<SqlConnection, Future<RowSet<Row>>> lock) {
    return db.inTransaction(tx ->
            lock.apply(tx)
                .compose(rows ->
                    rows.size() == 0
                        ? Future.succeededFuture(new Purged(0, 0, 0))
                        : purgePage(tx, rows.iterator().next())))
        .onSuccess(_ -> CrashPoint.PURGE_COMMITTED.hit());
  }

  private static Future<Purged> purgePage(SqlConnection tx, Row scope) {
    int bucketId = scope.getInteger(0);
    long throughSeq = scope.getLong(1);
    Database.preferIndexOrder(tx);
    var page =
        Database.run(tx, FIND_PAGE, bucketId, throughSeq, scope.getValue(2), scope.getValue(3));
    var empty = Database.run(tx, FIND_EMPTY_BUCKET, bucketId, throughSeq, scope.getValue(2));
    return Future.all(page, empty, tx.query("SET LOCAL enable_bitmapscan = on").execute())
        .compose(_ ->
            page.result().size() == 0
                ? Database.run(tx, END_REQUEST, bucketId, throughSeq, scope.getValue(2))
                : Future.succeededFuture())
        .compose(_ -> {
          var ids = SqlRows.map(page.result(), row -> SqlIds.hex(row.getUUID(0)));
          var dropped = SqlRows.longs(empty.result());
          if (ids.isEmpty() && dropped.isEmpty()) {
            return Future.succeededFuture(new Purged(0, 0, throughSeq));
          }
          var change = new VersionsPurged(ids, ids.isEmpty() ? dropped.getFirst() : null);
          var sequencer = new ChangeSequencer();
          sequencer.addChange(ChangeKind.VERSIONS_PURGED, change);
          for (var row : page.result()) {
            sequencer.subtractUsage(
                bucketId, BucketUsage.ofRetained(1, 0).withExtraEntries(row.getLong(1)));
          }
          return apply(tx, change, sequencer)
              .compose(
                  growth -> sequencer.append(tx).map(new Purged(ids.size(), -growth, throughSeq)))
              .onSuccess(_ -> CrashPoint.PURGE_COMMITTING.hit());
        });
  }

  /// Also replays the change. Returns the growth of the retained bytes, which `sequencer` counts.
  public static Future<Long> apply(
      SqlConnection tx, VersionsPurged change, ChangeSequencer sequencer) {
    var ids = change.versionIds().stream().map(SqlIds::uuid).toList();
    return ids.isEmpty()
        ? Database.run(tx, DROP_BUCKET, change.droppedBucketSeq()).map(0L)
        : DeadSegmentMarker.release(tx, ids, /* purge= */ true, sequencer);
  }
}
