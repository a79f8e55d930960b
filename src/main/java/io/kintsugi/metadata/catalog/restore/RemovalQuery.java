package io.kintsugi.metadata.catalog.restore;

import static io.kintsugi.metadata.catalog.restore.BucketHistoryQuery.time;

import io.kintsugi.contract.retention.BucketRestoreContract.Burst;
import io.kintsugi.contract.retention.BucketRestoreContract.Bursts;
import io.kintsugi.contract.retention.BucketRestoreContract.ListBursts;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.restore.RemovalTimeline.Step;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Reads a bucket's [RemovalTimeline] backwards, at a cost that does not grow with the bucket.
///
/// It reads a few windows of changes exactly. If a window lies within one run of removals, it skips
/// on with growing strides for as long as small samples look like that window.
final class RemovalQuery {
  private static final int WINDOW_CHANGES = 10_000;
  private static final int SAMPLE_CHANGES = 200;
  private static final int MAX_WINDOWS = 8;
  private static final int MAX_SAMPLES = 40;
  private static final int PAGE_BURSTS = 20;

  /// Classifies the last `$3` changes before `$2`, and sums them up by time. A change removes a
  /// version, or adds one to a versioned bucket. Other writes are known from what was removed
  /// later. `$4` leaves out the removals that belong to a move.
  private static final String CHANGES =
      """
      WITH latest AS MATERIALIZED (
        SELECT at, CASE
                 WHEN $4 AND added = v.marker AND was_moved_at((
                   SELECT version_id FROM version s
                    WHERE (s.data_id IS NOT NULL OR s.live_references IS NOT NULL)
                      AND s.version_id = CASE WHEN NOT added THEN v.version_id ELSE (
                        SELECT version_id FROM retained_version
                         WHERE bucket_id = $1 AND key = v.key AND seq < v.seq ORDER BY seq DESC LIMIT 1) END), at)
                 THEN 'move'
                 WHEN added AND v.marker THEN 'marker'
                 WHEN added THEN CASE
                   WHEN (SELECT true FROM version p WHERE p.bucket_id = $1 AND p.key = v.key
                            AND p.noncurrent AND p.seq < v.seq ORDER BY p.seq DESC LIMIT 1)
                     OR (SELECT p.deleted_seq > v.seq FROM retained_version p WHERE p.bucket_id = $1
                            AND p.key = v.key AND p.seq < v.seq ORDER BY p.seq DESC LIMIT 1)
                   THEN 'overwrite' END
                 ELSE coalesce((
                   SELECT CASE WHEN x.marker OR v.marker THEN 'replaced' ELSE 'overwrite' END FROM version x
                    WHERE x.seq = v.deleted_seq AND x.version_id = coalesce(
                      (SELECT version_id FROM retained_version WHERE bucket_id = $1 AND key = v.key
                          AND seq > v.seq ORDER BY seq LIMIT 1),
                      (SELECT version_id FROM object WHERE bucket_id = $1 AND key = v.key))), 'delete')
               END AS kind,
               CASE WHEN NOT v.marker AND added <> v.null_version THEN coalesce(committed, created) END AS written
          FROM ((SELECT deleted_at AS at, version_id, false AS added FROM retained_version
                  WHERE bucket_id = $1 AND deleted_at < coalesce($2::timestamptz, 'infinity')
                  ORDER BY deleted_at DESC LIMIT $3::int)
                UNION ALL
                (SELECT coalesce(committed, created), version_id, true FROM version
                  WHERE to_regclass('version_time') IS NOT NULL AND bucket_id = $1 AND (marker OR NOT null_version)
                    AND coalesce(committed, created) < coalesce($2, 'infinity')
                  ORDER BY coalesce(committed, created) DESC LIMIT $3::int)
                ORDER BY at DESC LIMIT $3::int) c,
               LATERAL (SELECT * FROM version WHERE version_id = c.version_id OFFSET 0) v)
      SELECT at, count(*) FILTER (WHERE kind = 'delete') AS deletes,
             count(*) FILTER (WHERE kind = 'marker') AS markers,
             count(*) FILTER (WHERE kind = 'overwrite') AS overwrites,
             count(*) FILTER (WHERE is_change) AS changes, count(*) FILTER (WHERE NOT is_change) AS writes
        FROM (SELECT at, kind, true AS is_change FROM latest
              UNION ALL SELECT written, NULL, false FROM latest WHERE written IS NOT NULL) e
       GROUP BY at ORDER BY at DESC
      """;

  /// Tells whether most of the first objects at `$2` were behind a delete marker at `$3`. They must
  /// also be many beside those visible at `$3`, or the trial file of a new bucket would qualify. A
  /// page that ends before its first object cannot tell, and more data is then the safer answer.
  private static final String MOSTLY_HIDDEN =
      """
      SELECT (objects = 0 AND cut) OR 2 * hidden > greatest(objects, (SELECT count(target_id)
               FROM history_page($1, $3, '{""}', '{}', false, '', 9223372036854775807, 1000)))
        FROM (SELECT count(target_id) AS objects, count(resume_below) > 0 AS cut, count(target_id) FILTER (WHERE (
                SELECT v.marker FROM retained_version r, LATERAL (
                  SELECT marker, coalesce(committed, created) AS since FROM version
                   WHERE version_id = r.version_id OFFSET 0) v
                 WHERE r.bucket_id = $1 AND r.key = entry AND since <= $3 ORDER BY r.seq DESC LIMIT 1)) AS hidden
                FROM history_page($1, $2, '{""}', '{}', false, '', 9223372036854775807, 1000)) sample
      """;

  /// Neither the removals of a restore nor the damage that it has undone are part of an emptying.
  private static final String LAST_RESTORE =
      """
      SELECT max(finished) AS finished FROM bucket_restore
       WHERE bucket = $1 AND bucket_created = $2 AND finished < $3 AND NOT dry_run
         AND ((state = 'done' AND prefixes = '{}' AND keys = '{}')
              OR (counts ->> 'removed')::bigint > 0 OR (counts ->> 'changed')::bigint > 0)
      """;

  private final SqlConnection tx;
  private final int bucketId;
  private final boolean skipsMoves;
  private final RemovalTimeline timeline = new RemovalTimeline();

  private RemovalQuery(SqlConnection tx, Row bucket, boolean skipsMoves) {
    this.tx = tx;
    this.skipsMoves = skipsMoves;
    bucketId = bucket.getInteger("bucket_id");
    Database.preferIndexOrder(tx);
  }

  static Future<Bursts> listBursts(SqlConnection tx, ListBursts request) {
    return BucketHistoryQuery.findBucket(tx, request.bucket(), null)
        .compose(bucket ->
            new RemovalQuery(tx, bucket, /* skipsMoves= */ false)
                .readBursts(bucket, request.before())
                .compose(page ->
                    bucket.getLong("deleted_seq") == null || request.before() != null
                        ? Future.succeededFuture(page)
                        : findTimeBeforeEmptying(tx, bucket)
                            .map(found -> new Bursts(page.bursts(), page.next(), found))));
  }

  /// A burst that may go on beyond what was read is left to the next page, unless it is the first.
  private Future<Bursts> readBursts(Row bucket, @Nullable Instant before) {
    return read(before, MAX_WINDOWS, (known, reached) -> isOneOpenBurst(known.bursts(), reached))
        .map(reached -> {
          var all = timeline.bursts();
          boolean cut =
              all.size() > 1
                  && reached.isPresent()
                  && RemovalTimeline.mayInclude(all.getLast(), reached.get());
          var page = all.subList(0, Math.min(PAGE_BURSTS, all.size() - (cut ? 1 : 0)));
          var next = page.size() < all.size() ? page.getLast().start() : reached.orElse(null);
          return new Bursts(page.stream().map(step -> toBurst(bucket, step)).toList(), next, null);
        });
  }

  private static boolean isOneOpenBurst(List<Step> bursts, Instant reached) {
    return bursts.size() == 1 && RemovalTimeline.mayInclude(bursts.getFirst(), reached);
  }

  private static Burst toBurst(Row bucket, Step step) {
    return new Burst(
        justBefore(bucket, step.start()),
        step.start(),
        step.end(),
        step.deletes() + step.markers(),
        step.overwrites(),
        step.estimated());
  }

  /// Returns the last moment before a deleted bucket was emptied.
  ///
  /// Delete markers belong to the emptying only if they hid most objects, as those of `aws s3 rb
  /// --force` do. Moves never do.
  static Future<Instant> findTimeBeforeEmptying(SqlConnection tx, Row bucket) {
    return Database.run(
            tx,
            LAST_RESTORE,
            BucketHistoryQuery.nameOf(bucket),
            bucket.getValue("created"),
            bucket.getValue("deleted_at"))
        .map(RemovalQuery::endOfRestore)
        .compose(restored ->
            new RemovalQuery(tx, bucket, /* skipsMoves= */ true)
                .findStart(Step::deletes, restored, null)
                .map(found -> found.orElse(time(bucket, "deleted_at")))
                .compose(start ->
                    bucket.getValue("versioning") == null
                        ? Future.succeededFuture(start)
                        : new RemovalQuery(tx, bucket, /* skipsMoves= */ true)
                            .includeMarkers(bucket, restored, start)))
        .map(start -> justBefore(bucket, start));
  }

  private static Instant endOfRestore(RowSet<Row> rows) {
    var finished = SqlRows.instantOrNull(rows.iterator().next(), "finished");
    return finished == null ? Instant.MIN : finished;
  }

  private Future<Instant> includeMarkers(Row bucket, Instant restored, Instant start) {
    return findStart(Step::markers, restored, start)
        .compose(first ->
            first.isEmpty()
                ? Future.succeededFuture(start)
                : Database.runInIndexOrder(
                        tx,
                        MOSTLY_HIDDEN,
                        bucketId,
                        BucketHistoryQuery.toSql(justBefore(bucket, first.get())),
                        BucketHistoryQuery.toSql(justBefore(bucket, start)))
                    .map(rows -> rows.iterator().next().getBoolean(0) ? first.get() : start));
  }

  private Future<Optional<Instant>> findStart(
      ToLongFunction<Step> removals, Instant after, @Nullable Instant end) {
    ToLongFunction<Step> counted =
        step -> step.end().isAfter(after) ? removals.applyAsLong(step) : 0;
    return read(
            end,
            MAX_WINDOWS,
            (known, reached) -> reached.isAfter(after) && known.findEmptying(counted, end).open())
        .map(_ -> Optional.ofNullable(timeline.findEmptying(counted, end).start()));
  }

  private static Instant justBefore(Row bucket, Instant start) {
    var moment = start.minus(1, ChronoUnit.MICROS);
    var earliest = time(bucket, "earliest");
    return moment.isBefore(earliest) ? earliest : moment;
  }

  /// Fills the timeline for as long as it `needsMore`. Returns the time that it has reached, or
  /// nothing if no change precedes that.
  private Future<Optional<Instant>> read(
      @Nullable Instant before, int windows, BiPredicate<RemovalTimeline, Instant> needsMore) {
    return readChanges(before, WINDOW_CHANGES)
        .compose(rows -> {
          rows.forEach(this::addToTimeline);
          var window = sumUp(rows);
          if (window == null
              || rows.stream().mapToLong(row -> row.getLong("changes")).sum() < WINDOW_CHANGES) {
            return Future.succeededFuture(Optional.empty());
          }
          if (windows == 1 || !needsMore.test(timeline, window.start())) {
            return Future.succeededFuture(Optional.of(window.start()));
          }
          return skip(window, window.start(), isSteady(window, rows) ? 1 : 0, MAX_SAMPLES)
              .compose(reached -> read(reached, windows - 1, needsMore));
        });
  }

  /// Returns whether a window has neither a pause nor the writes of ordinary use, so that it can
  /// stand for what is skipped.
  private static boolean isSteady(Step window, List<Row> rows) {
    long writes = 0;
    var later = window.end();
    for (var row : rows) {
      var at = time(row, "at");
      if (at.isBefore(window.start())) {
        break;
      }
      if (at.isBefore(later.minus(RemovalTimeline.SHORT_PAUSE))) {
        return false;
      }
      writes += row.getLong("writes");
      later = at;
    }
    return isMostlyOverwrites(window) || writes * 20 < window.removals();
  }

  /// Goes back by `stride` times the window's length, if a sample there resembles the window.
  private Future<Instant> skip(Step window, Instant from, long stride, int samples) {
    var length = Duration.between(window.start(), window.end());
    if (stride == 0 || samples == 0 || length.isZero()) {
      return Future.succeededFuture(from);
    }
    var to = from.minus(length.multipliedBy(stride));
    return readChanges(to, SAMPLE_CHANGES)
        .compose(rows -> {
          var sample = sumUp(rows);
          if (sample == null
              || sample.removals() < SAMPLE_CHANGES * 0.9
              || sample.start().isBefore(to.minus(length.dividedBy(4)))
              || isMostlyOverwrites(sample) != isMostlyOverwrites(window)) {
            return skip(window, from, stride / 4, samples - 1);
          }
          timeline.addStep(
              new Step(
                  to,
                  from,
                  window.deletes() * stride,
                  window.markers() * stride,
                  window.overwrites() * stride,
                  true));
          // A stride of more than ten minutes could pass over the pause before a run.
          boolean grows = Duration.between(to, from).toMinutes() < 5;
          return skip(window, to, grows ? stride * 2 : stride, samples - 1);
        });
  }

  private static boolean isMostlyOverwrites(Step step) {
    return step.overwrites() > step.removals() / 2;
  }

  private Future<List<Row>> readChanges(@Nullable Instant before, int max) {
    return Database.runInIndexOrder(
            tx, CHANGES, bucketId, BucketHistoryQuery.toSql(before), max, skipsMoves)
        .map(rows -> SqlRows.map(rows, row -> row));
  }

  private void addToTimeline(Row row) {
    var step = toStep(row);
    if (step.removals() > 0) {
      timeline.addStep(step);
    }
    timeline.addWrites(step.end(), row.getLong("writes"));
  }

  private static @Nullable Step sumUp(List<Row> rows) {
    return rows.stream()
        .filter(row -> row.getLong("changes") > 0)
        .map(RemovalQuery::toStep)
        .reduce(Step::extendedBy)
        .orElse(null);
  }

  private static Step toStep(Row row) {
    var at = time(row, "at");
    return new Step(
        at, at, row.getLong("deletes"), row.getLong("markers"), row.getLong("overwrites"), false);
  }
}
