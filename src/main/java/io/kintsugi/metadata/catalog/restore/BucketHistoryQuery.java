package io.kintsugi.metadata.catalog.restore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.retention.BucketRestoreContract.Activity;
import io.kintsugi.contract.retention.BucketRestoreContract.ActivityStep;
import io.kintsugi.contract.retention.BucketRestoreContract.FindPastVersion;
import io.kintsugi.contract.retention.BucketRestoreContract.GetActivity;
import io.kintsugi.contract.retention.BucketRestoreContract.HistoryPage;
import io.kintsugi.contract.retention.BucketRestoreContract.ListHistory;
import io.kintsugi.contract.retention.BucketRestoreContract.PastObject;
import io.kintsugi.contract.retention.BucketRestoreContract.PastVersion;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreEffect;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads the history of a bucket in pages of bounded cost. Browsing, dry runs and restores share
/// the SQL function `history_page`, so they agree.
final class BucketHistoryQuery {
  private static final int CHART_STEPS = 60;

  /// Selects a bucket `b` by its name `$1`, with the columns that [#requireHistory] needs. Like old
  /// versions, what the node has removed by inference gives a history that may have gaps.
  static final String BUCKETS =
      """
      SELECT b.*, clock_timestamp() AS now, corrected_time(access_widened) AS widened,
             corrected_time(CASE WHEN versioning IS NULL AND (
               SELECT min(r.bucket_id) FROM retained_version r
                WHERE r.bucket_id = b.bucket_id AND (undoable OR kept)) IS NULL AND (
               SELECT require_retained_row(version_id, e.bucket_id, key) FROM expected_retained e
                WHERE e.bucket_id = b.bucket_id AND (undoable OR kept) LIMIT 1) IS NULL
               THEN retained_since ELSE created END) AS earliest,
             EXISTS (SELECT FROM import_bucket i JOIN import_task t ON t.id = i.import_id
                      WHERE i.name = b.name AND t.state <> 'cancelled') AS importing
        FROM bucket b WHERE (name = $1 OR deleted_name = $1)
      """;

  /// `$3` is the suffix of the name. If no bucket existed at the time, the nearest one explains the
  /// refusal.
  private static final String BUCKET_AT =
      BUCKETS
          + " AND CASE $3::text WHEN 'live' THEN deleted_seq IS NULL"
          + " WHEN 'deleted' THEN deleted_seq = (SELECT max(deleted_seq) FROM bucket WHERE deleted_name = $1)"
          + " ELSE $3 IS NULL OR deleted_seq::text = $3 END"
          + " ORDER BY corrected_time(created) <= $2"
          + " AND coalesce(corrected_time(deleted_at), 'infinity') > $2 DESC,"
          + " greatest(created - $2, $2 - created), deleted_seq DESC LIMIT 1";

  private static final String FIND_PAST_VERSION =
      """
      SELECT v.version_id, v.size_bytes, v.etag, coalesce(
               (SELECT f.value FROM jsonb_each_text(b.former_names) f WHERE f.key::bigint > v.seq
                 ORDER BY f.key::bigint LIMIT 1), b.name, b.deleted_name) AS written_to
        FROM version v JOIN bucket b USING (bucket_id)
       WHERE v.version_id = $3 AND v.bucket_id = $1 AND v.key = $2 AND NOT v.marker
         AND (v.deleted_seq IS NULL OR v.retained)
      """;

  private static final String FIND_TREE =
      "SELECT FROM tree WHERE name = $1 AND require_deleted_buckets()";

  /// Compares head and target of each row of a page. `$2` is the sequence number after which a
  /// change of the key is a client's.
  private static final String EFFECTS =
      """
      SELECT p.*, t.size_bytes, t.etag, t.created,
             coalesce((SELECT deleted_at FROM retained_version WHERE version_id = p.target_id),
                      CASE WHEN h.marker THEN h.created END) AS deleted,
             CASE WHEN head_id = target_id THEN 'UNCHANGED'
                  WHEN head_id <> target_id AND is_equivalent(h, t) THEN 'UNCHANGED'
                  WHEN $2 < greatest(h.seq, (SELECT max(deleted_seq) FROM (
                    SELECT deleted_seq FROM retained_version WHERE bucket_id = $1 AND key = entry
                     ORDER BY seq DESC LIMIT 100) latest)) THEN 'SKIPPED'
                  WHEN target_id IS NULL THEN 'NEWER'
                  WHEN NOT h.marker THEN 'CHANGED' ELSE 'RETURNED' END AS effect
        FROM (%s) p LEFT JOIN version h ON h.version_id = head_id
                    LEFT JOIN version t ON t.version_id = target_id
       WHERE t.marker IS NOT true OR resume_below IS NOT NULL
       ORDER BY entry COLLATE "C", t.seq DESC
      """;

  private static final String KEYS =
      EFFECTS.formatted(
          "SELECT entry, head_id, coalesce($10, target_id) AS target_id, folder, resume_below"
              + " FROM history_page($1, $3, $4, $5, $6, $7, $8, $9)");

  private static final String VERSIONS =
      EFFECTS.formatted(
          """
          SELECT key AS entry, version_id AS target_id, false AS folder,
                 (SELECT version_id FROM object WHERE bucket_id = $1 AND key = $3) AS head_id,
                 CASE WHEN row_number() OVER (ORDER BY seq DESC) > $5::int THEN seq + 1 END AS resume_below
            FROM retained_version WHERE bucket_id = $1 AND key = $3 AND seq < $4
             AND require_retained($1, $3, $4, $5::int + 1)
           ORDER BY seq DESC LIMIT $5::int + 1
          """);

  /// Filters by the prefix `$6` last, so that the scan ends with the page.
  private static final String RETAINED =
      EFFECTS.formatted(
          """
          SELECT key AS entry, version_id AS target_id, false AS folder,
                 (SELECT version_id FROM object o WHERE o.bucket_id = $1 AND o.key = r.key) AS head_id,
                 CASE WHEN row_number() OVER (ORDER BY key, seq DESC) > $5::int THEN seq + 1 END AS resume_below
            FROM (SELECT key, seq, version_id FROM retained_version
                   WHERE bucket_id = $1 AND key >= greatest($3::text COLLATE "C", $6::text)
                     AND (key > $3 OR seq < $4)
                   ORDER BY key, seq DESC LIMIT $5::int + 1) r
           WHERE key ^@ $6 AND (
             SELECT bool_and(require_retained_row(version_id, $1, key)) FROM (
               SELECT key, version_id FROM expected_retained
                WHERE bucket_id = $1 AND key >= greatest($3::text COLLATE "C", $6::text)
                  AND (key > $3 OR seq < $4)
                ORDER BY key, seq DESC LIMIT $5::int + 1) e) IS NOT false
          """);

  /// The rows of [#EFFECTS], and where to continue.
  record Page(List<Row> rows, @Nullable String next) {}

  private BucketHistoryQuery() {}

  /// Returns a row of [#BUCKETS] whose history includes the time.
  ///
  /// @param label a name, which may have a suffix that selects one of its buckets
  static Future<Row> findBucket(SqlConnection tx, String label, @Nullable Instant at) {
    var parts = label.split("~", 2);
    var name = parts[0];
    var suffix = parts.length > 1 ? parts[1] : null;
    return Database.run(tx, BUCKET_AT, name, toSql(at), suffix)
        .compose(buckets ->
            buckets.size() > 0
                ? Future.succeededFuture(requireHistory(buckets.iterator().next(), name, at))
                : Database.run(tx, FIND_TREE, name)
                    .map(trees -> {
                      throw trees.size() == 0
                          ? notFound(name, suffix)
                          : KintsugiException.invalid(name + " is a tree, which has no history.");
                    }));
  }

  private static KintsugiException notFound(String name, @Nullable String suffix) {
    if (suffix == null || suffix.equals("live")) {
      return CatalogErrors.bucketNotFound(name);
    }
    return KintsugiException.notFound(
        suffix.equals("deleted")
            ? "No deleted bucket named %s is retained. To restore a live bucket, choose a time."
                .formatted(name)
            : "That deleted bucket %s is not retained. It may have been restored or purged."
                .formatted(name));
  }

  /// Returns the name that the bucket of a row has, or had last.
  static String nameOf(Row bucket) {
    return requireNonNullElse(bucket.getString("name"), bucket.getString("deleted_name"));
  }

  static Future<PastVersion> findPastVersion(SqlConnection tx, FindPastVersion request) {
    SqlIds.requireText("key", request.key());
    var id = SqlIds.uuidOrNull(request.versionId());
    return findBucket(tx, request.bucket(), null)
        .compose(bucket ->
            Database.run(tx, FIND_PAST_VERSION, bucket.getInteger("bucket_id"), request.key(), id))
        .map(rows -> {
          if (rows.size() == 0) {
            throw KintsugiException.notFound("The key has no such version, or it has been purged.");
          }
          var row = rows.iterator().next();
          return new PastVersion(
              row.getString("written_to"),
              SqlIds.hex(row.getUUID("version_id")),
              row.getLong("size_bytes"),
              DigestColumns.reveal(row.getString("etag")));
        });
  }

  private static Row requireHistory(Row bucket, String name, @Nullable Instant at) {
    var earliest = SqlRows.instantOrNull(bucket, "earliest");
    if (earliest == null) {
      throw KintsugiException.invalid(
          "Bucket " + name + " has no history, because it has neither soft delete nor versioning.");
    }
    var end = requireNonNullElse(SqlRows.instantOrNull(bucket, "deleted_at"), time(bucket, "now"));
    if (at == null || (!at.isBefore(earliest) && at.isBefore(end))) {
      return bucket;
    }
    var late = at.isAfter(time(bucket, "now")) ? "in the future" : "after its deletion";
    throw KintsugiException.invalid(
        "%s is outside the history of bucket %s: it is %s. The earliest possible time is %s, and the history ends at %s."
            .formatted(at, name, at.isBefore(earliest) ? "too long ago" : late, earliest, end));
  }

  /// Returns whether the `retained_since` of a row shows that nothing deleted since is missing.
  static boolean isComplete(Row row, @Nullable Instant at) {
    var since = SqlRows.instantOrNull(row, "retained_since");
    return since != null && (at == null || !at.isBefore(since));
  }

  static Future<Page> readPage(
      SqlConnection tx, Row bucket, RestoreScope scope, long startedSeq, ListHistory page) {
    var after = requireNonNullElse(page.after(), Long.MAX_VALUE + ".");
    long below;
    String key;
    try {
      below = Long.parseLong(after.substring(0, Math.max(0, after.indexOf('.'))));
      key = URLDecoder.decode(after.substring(after.indexOf('.') + 1), UTF_8);
    } catch (IllegalArgumentException _) {
      throw KintsugiException.invalid("after must be the next value of an earlier page");
    }
    SqlIds.requireText("after", key);
    boolean everything = scope.prefixes().isEmpty() && scope.keys().isEmpty();
    int id = bucket.getInteger("bucket_id");
    Database.preferIndexOrder(tx);
    if (page.retained()) {
      return Database.runInIndexOrder(
              tx, RETAINED, id, startedSeq, key, below, page.max(), page.prefix())
          .map(BucketHistoryQuery::toPage);
    }
    var found =
        page.key() != null
            ? Database.runInIndexOrder(tx, VERSIONS, id, startedSeq, page.key(), below, page.max())
            : Database.runInIndexOrder(
                tx,
                KEYS,
                id,
                startedSeq,
                toSql(scope.to()),
                (everything ? List.of(page.prefix()) : scope.prefixes()).toArray(String[]::new),
                scope.keys().toArray(String[]::new),
                page.folders(),
                key,
                below,
                page.max(),
                scope.versionId() == null ? null : SqlIds.uuid(scope.versionId()));
    return found.map(BucketHistoryQuery::toPage);
  }

  private static Page toPage(RowSet<Row> result) {
    var rows = SqlRows.map(result, row -> row);
    if (rows.isEmpty() || rows.getLast().getLong("resume_below") == null) {
      return new Page(rows, null);
    }
    var end = rows.removeLast();
    var nextKey = URLEncoder.encode(end.getString("entry"), UTF_8);
    return new Page(rows, end.getLong("resume_below") + "." + nextKey);
  }

  static Future<HistoryPage> list(SqlConnection tx, ListHistory request) {
    var scope = new RestoreScope(request.at(), List.of(), List.of(), null, false, true);
    return findBucket(tx, request.bucket(), request.at())
        .compose(bucket ->
            readPage(tx, bucket, scope, Long.MAX_VALUE, request)
                .map(page -> toListing(page, request, isComplete(bucket, request.at()))));
  }

  private static HistoryPage toListing(Page page, ListHistory request, boolean complete) {
    boolean onlyDeleted = request.at() == null && request.key() == null && !request.retained();
    var objects = new ArrayList<PastObject>();
    var folders = new ArrayList<String>();
    for (var row : page.rows()) {
      var effect = RestoreEffect.valueOf(row.getString("effect"));
      if (row.getBoolean("folder")) {
        folders.add(row.getString("entry"));
      } else if (onlyDeleted ? effect == RestoreEffect.RETURNED : effect != RestoreEffect.NEWER) {
        objects.add(
            new PastObject(
                row.getString("entry"),
                SqlIds.hex(row.getUUID("target_id")),
                row.getLong("size_bytes"),
                DigestColumns.reveal(row.getString("etag")),
                time(row, "created"),
                SqlRows.instantOrNull(row, "deleted"),
                effect));
      }
    }
    return new HistoryPage(objects, folders, page.next(), complete);
  }

  static Future<Activity> activity(SqlConnection tx, GetActivity request) {
    return findBucket(tx, request.bucket(), request.at())
        .compose(bucket -> {
          var earliest = time(bucket, "earliest");
          var end =
              requireNonNullElse(SqlRows.instantOrNull(bucket, "deleted_at"), time(bucket, "now"));
          var to = requireNonNullElse(request.to(), end);
          var wanted = requireNonNullElse(request.from(), to.minus(Duration.ofDays(7)));
          var from = wanted.isBefore(earliest) ? earliest : wanted;
          long step =
              Math.max(0, Duration.between(from, to).toMillis() - 1) / (CHART_STEPS * 1_000L) + 1;
          var sql = "SELECT * FROM bucket_activity($1, $2, $3::bigint * interval '1 s', $4)";
          return Database.run(tx, sql, bucket.getInteger("bucket_id"), toSql(from), step, toSql(to))
              .map(rows -> SqlRows.map(rows, BucketHistoryQuery::toStep))
              .map(steps -> new Activity(earliest, from, to, step, steps));
        });
  }

  private static ActivityStep toStep(Row row) {
    return new ActivityStep(time(row, "start"), row.getLong(1), row.getLong(2), row.getBoolean(3));
  }

  static Instant time(Row row, String column) {
    return row.getOffsetDateTime(column).toInstant();
  }

  static @Nullable OffsetDateTime toSql(@Nullable Instant time) {
    return time == null ? null : time.atOffset(ZoneOffset.UTC);
  }
}
