package io.kintsugi.metadata.catalog.restore;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareOutcome;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.Restore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreEffect;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.CoveredVersions;
import io.kintsugi.metadata.catalog.object.CoveredVersions.OldVersion;
import io.kintsugi.metadata.catalog.object.RetentionCap;
import io.kintsugi.metadata.catalog.object.ShareTransaction;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Runs one page of a restore's walk through the retained versions of its selection.
///
/// The walk counts what the restore leaves behind. In a bucket that was deleted, it also is the
/// restore: each version and delete marker that existed at the time comes back, in its order. A
/// restore that undoes the emptying adds the objects that were created during it. Keys are visited
/// backwards, because the index then yields their oldest version first. A key is restored in one
/// transaction unless it has more versions than a page.
final class RetainedVersionWalk {
  /// The cursor of the first page, with which all others begin.
  static final String START = "retained";

  private static final int PAGE_VERSIONS = 1_000;

  /// Selects the rows of `retained_version` or `expected_retained` that follow the cursor.
  private static final String FOLLOWING =
      """
      bucket_id = $1 AND key >= (SELECT low FROM scope)
      AND key <= coalesce($5::text COLLATE "C", (SELECT high FROM scope))
      AND (key IS DISTINCT FROM $5 OR seq > $6) ORDER BY key DESC, seq LIMIT $7::int
      """;

  /// Selects the retained versions of the key of `r`.
  private static final String SIBLINGS =
      """
      retained_version l, LATERAL (
        SELECT marker, coalesce(committed, created) AS since, coalesce(data_id, version_id) AS data
          FROM version WHERE version_id = l.version_id OFFSET 0) lv
       WHERE l.bucket_id = $1 AND l.key = r.key
      """;

  private static final String HAS_LATER_DATA =
      "(SELECT true FROM "
          + SIBLINGS
          + " AND l.seq > r.seq AND NOT lv.marker ORDER BY l.seq LIMIT 1)";

  /// `$9` selects the objects that were created after the time. `present` is the data that a live
  /// version has, or one at the time had, for the keys in which versions share data.
  ///
  /// The second branch returns no row. It only reports those that the table has lost.
  private static final String PAGE =
      """
      WITH scope AS MATERIALIZED (
        SELECT coalesce(min(s COLLATE "C"), '') AS low,
               coalesce(max(s || repeat(chr(1114111), 256) COLLATE "C"), repeat(chr(1114111), 256)) AS high,
               count(*) = 0 AS everything,
               CASE WHEN corrected_time('infinity') <= $2 THEN clock_timestamp() ELSE 'infinity' END AS ahead
          FROM unnest($3::text[] || $4::text[]) s),
      page AS MATERIALIZED (
        SELECT r.key, r.seq, r.version_id, r.deleted_at, v.*
          FROM (SELECT * FROM retained_version WHERE %1$s) r, LATERAL (
            SELECT marker, coalesce(committed, created) AS since, coalesce(data_id, version_id) AS data,
                   data_id IS NOT NULL OR live_references IS NOT NULL AS shared,
                   attributes ->> 'covered' IS NOT NULL AS was_covered
              FROM version WHERE version_id = r.version_id OFFSET 0) v),
      present AS MATERIALIZED (
        SELECT d.data FROM scope, (SELECT DISTINCT key FROM page WHERE shared) r, LATERAL (
          (SELECT lv.data FROM %2$s AND %3$s ORDER BY l.seq)
          UNION ALL SELECT coalesce(data_id, version_id) FROM version n
                     WHERE n.bucket_id = $1 AND n.key = r.key AND noncurrent
          UNION ALL SELECT coalesce(data_id, version_id) FROM object o JOIN version USING (version_id)
                     WHERE o.bucket_id = $1 AND o.key = r.key OFFSET 0) d)
      SELECT r.key, r.seq, r.version_id, r.marker, r.data, r.was_covered,
             (SELECT deleted_seq > $8 FROM retained_version
               WHERE bucket_id = $1 AND key = r.key ORDER BY seq DESC LIMIT 1) AS touched,
             CASE WHEN NOT (everything OR r.key = ANY($4) OR r.key ^@ ANY($3)) THEN 'UNSELECTED'
               WHEN is_past(r.since, $2, ahead) AND NOT is_past(r.deleted_at, $2, ahead) THEN CASE
                 WHEN (SELECT true FROM %2$s AND l.seq > r.seq AND %3$s ORDER BY l.seq LIMIT 1)
                   OR (SELECT is_past(coalesce(committed, created), $2, ahead) FROM version n
                        WHERE n.bucket_id = $1 AND n.key = r.key AND noncurrent AND n.seq > r.seq
                        ORDER BY n.seq LIMIT 1)
                   OR (SELECT h.seq > r.seq AND is_past(coalesce(committed, h.created), $2, ahead)
                         FROM object o JOIN version h USING (version_id) WHERE o.bucket_id = $1 AND o.key = r.key)
                   OR ($9 AND r.marker AND %4$s)
                 THEN 'NONCURRENT' ELSE 'CURRENT' END
               WHEN $9 AND NOT r.marker AND NOT is_past(r.since, $2, ahead) AND CASE WHEN %4$s THEN false
                 ELSE (SELECT lv.marker FROM %2$s AND %3$s ORDER BY l.seq DESC LIMIT 1) IS NOT false END
                 THEN 'CURRENT'
               WHEN r.shared AND r.data IN (SELECT data FROM present) THEN 'COPIED'
               WHEN %4$s
                 OR (SELECT true FROM object o WHERE o.bucket_id = $1 AND o.key = r.key)
                 OR (SELECT true FROM %2$s AND %3$s ORDER BY l.seq LIMIT 1) THEN 'ABSENT_VERSION'
               ELSE 'ABSENT_OBJECT' END AS past_state
        FROM scope, page r
       UNION ALL SELECT NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL
        FROM (SELECT key, version_id FROM expected_retained WHERE %1$s) e
       WHERE NOT require_retained_row(version_id, $1, key)
       ORDER BY key DESC, seq
      """
          .formatted(
              FOLLOWING,
              SIBLINGS,
              "is_past(lv.since, $2, ahead) AND NOT is_past(l.deleted_at, $2, ahead)",
              HAS_LATER_DATA);

  private static final String FIND_HEAD =
      "SELECT version_id FROM object WHERE bucket_id = $1 AND key = $2";

  /// What a retained version was at the restored time.
  private enum PastState {
    UNSELECTED,
    /// It was current, or is the last content of an object that was created during the emptying.
    CURRENT,
    NONCURRENT,
    /// It did not exist, but another version has its data, such as the copy of an earlier restore.
    COPIED,
    /// It did not exist, and stands for a deleted key of which no version did.
    ABSENT_OBJECT,
    ABSENT_VERSION
  }

  /// Where a page begins.
  ///
  /// @param key null at the start
  /// @param headId the version that the previous page has made current in that key
  private record Cursor(@Nullable String key, long afterSeq, @Nullable String headId) {
    static Cursor parse(@Nullable String text) {
      if (text == null || text.equals(START)) {
        return new Cursor(null, 0, null);
      }
      var parts = text.split(" ", 4);
      return new Cursor(parts[3], Long.parseLong(parts[1]), parts[2].isEmpty() ? null : parts[2]);
    }

    String encode() {
      return "%s %s %s %s".formatted(START, afterSeq, requireNonNullElse(headId, ""), key);
    }

    @Nullable String expectedHeadOf(String other) {
      return other.equals(key) ? headId : null;
    }
  }

  /// The restore's counts after a page, and the cursor of the next one.
  record Progress(RestoreTally tally, @Nullable String next) {}

  private final RuntimeEnvironment env;
  private final RetentionCap lockCap;
  private final Restore restore;
  private final int bucketId;
  private final long startedSeq;
  private final boolean revives;
  private final boolean includesNewer;
  private final boolean versioned;
  private final Cursor cursor;
  private final RestoreTally tally;

  RetainedVersionWalk(
      RuntimeEnvironment env, RetentionCap lockCap, Restore restore, Row task, Row bucket) {
    this.env = env;
    this.lockCap = lockCap;
    this.restore = restore;
    bucketId = bucket.getInteger("bucket_id");
    versioned = bucket.getValue("versioning") != null;
    startedSeq = task.getLong("started_seq");
    revives = task.getBoolean("revives");
    includesNewer = task.getBoolean("includes_newer");
    cursor = Cursor.parse(task.getString("next_page"));
    tally = new RestoreTally(restore);
  }

  static boolean isCursor(@Nullable String text) {
    return text != null && text.startsWith(START);
  }

  /// Can be called once.
  Future<Progress> runPage(SqlConnection tx) {
    var scope = restore.scope();
    Database.preferIndexOrder(tx);
    return Database.runInIndexOrder(
            tx,
            PAGE,
            bucketId,
            BucketHistoryQuery.toSql(scope.to()),
            scope.prefixes().toArray(String[]::new),
            scope.keys().toArray(String[]::new),
            cursor.key(),
            cursor.afterSeq(),
            PAGE_VERSIONS + 1,
            startedSeq,
            includesNewer)
        .compose(found -> runPage(tx, SqlRows.map(found, row -> row)));
  }

  private Future<Progress> runPage(SqlConnection tx, List<Row> rows) {
    if (rows.size() <= PAGE_VERSIONS) {
      return apply(tx, rows).map(_ -> toProgress(null));
    }
    var lastKey = keyOf(rows.getLast());
    if (!lastKey.equals(keyOf(rows.getFirst()))) {
      return apply(tx, rows.stream().takeWhile(row -> !keyOf(row).equals(lastKey)).toList())
          .map(_ -> toProgress(new Cursor(lastKey, Long.MIN_VALUE, null)));
    }
    var page = rows.subList(0, PAGE_VERSIONS);
    long seq = page.getLast().getLong("seq");
    return apply(tx, page)
        .compose(written ->
            written.isEmpty()
                ? Future.succeededFuture(new Cursor(lastKey, seq, cursor.expectedHeadOf(lastKey)))
                : Database.run(tx, FIND_HEAD, bucketId, lastKey)
                    .map(heads -> SqlRows.hexOrNull(heads.iterator().next(), "version_id"))
                    .map(headId -> new Cursor(lastKey, seq, headId)))
        .map(this::toProgress);
  }

  private Progress toProgress(@Nullable Cursor next) {
    return new Progress(tally, next == null ? null : next.encode());
  }

  /// Counts the rows, and restores those that come back. Returns the keys that it has written.
  private Future<Set<String>> apply(SqlConnection tx, List<Row> rows) {
    rows.forEach(this::countIfLeftBehind);
    var returning = rows.stream().filter(this::comesBack).toList();
    var sources =
        returning.stream()
            .filter(row -> !row.getBoolean("marker"))
            .map(row -> row.getUUID("version_id"))
            .toList();
    var untouched = returning.stream().filter(row -> !row.getBoolean("touched")).toList();
    var unreadable = ShareTransaction.findUnreadable(tx, sources);
    var access = RestoredAccessQuery.run(env, tx, bucketId, restore.id().bucket(), sources);
    return Future.all(unreadable, access)
        .compose(_ -> write(tx, untouched, access.result()))
        .onSuccess(written ->
            returning.forEach(row -> count(row, written, access.result(), unreadable.result())));
  }

  private Future<Set<String>> write(
      SqlConnection tx, List<Row> rows, Map<String, RestoredAccess> accessById) {
    if (restore.scope().dryRun() || rows.isEmpty()) {
      return Future.succeededFuture(Set.of());
    }
    var versions = rows.stream().map(this::toSharedVersion).toList();
    var attributes = new HashMap<String, Map<String, String>>();
    accessById.forEach((id, access) -> attributes.put(id, access.attributes()));
    var request = new ShareVersions(restore.id().bucket(), versions, /* restore= */ true);
    return new ShareTransaction(request, env, lockCap, attributes)
        .stackingVersions()
        .run(tx)
        .map(shared ->
            IntStream.range(0, versions.size())
                .filter(i -> shared.results().get(i).outcome() == ShareOutcome.COMMITTED)
                .mapToObj(i -> versions.get(i).key())
                .collect(Collectors.toSet()))
        .compose(written -> coverAgain(tx, rows, written).map(written));
  }

  /// Covers what an earlier restore had covered, if its copy has returned too.
  private Future<?> coverAgain(SqlConnection tx, List<Row> rows, Set<String> written) {
    var covered = new ArrayList<OldVersion>();
    var byKey = rows.stream().collect(Collectors.groupingBy(RetainedVersionWalk::keyOf));
    for (var key : written) {
      var laterData = new HashSet<UUID>();
      int newerVersions = 0;
      for (var row : requireNonNull(byKey.get(key)).reversed()) {
        boolean copied =
            row.getBoolean("marker") ? !laterData.isEmpty() : !laterData.add(row.getUUID("data"));
        if (copied && row.getBoolean("was_covered")) {
          covered.add(new OldVersion(key, newerVersions));
        }
        newerVersions++;
      }
    }
    return CoveredVersions.coverOldVersions(tx, bucketId, restore.id().bucket(), covered);
  }

  private SharedVersion toSharedVersion(Row row) {
    var source = row.getBoolean("marker") ? null : SqlRows.hexOrNull(row, "version_id");
    return new SharedVersion(keyOf(row), source, cursor.expectedHeadOf(keyOf(row)), null);
  }

  private boolean comesBack(Row row) {
    var state = pastStateOf(row);
    return revives && (state == PastState.CURRENT || (versioned && state == PastState.NONCURRENT));
  }

  private void countIfLeftBehind(Row row) {
    var state = pastStateOf(row);
    boolean restored = state == PastState.CURRENT || state == PastState.COPIED || comesBack(row);
    if (!restored && state != PastState.UNSELECTED && !row.getBoolean("marker")) {
      tally.add(
          state == PastState.ABSENT_OBJECT
              ? BucketRestoreContract.LEFT_OBJECTS
              : BucketRestoreContract.LEFT_VERSIONS);
    }
  }

  private void count(
      Row row,
      Set<String> written,
      Map<String, RestoredAccess> accessById,
      Set<String> unreadable) {
    var id = SqlIds.hex(row.getUUID("version_id"));
    var access = accessById.get(id);
    if (access == null) {
      if (row.getBoolean("marker") && pastStateOf(row) == PastState.CURRENT) {
        tally.add(BucketRestoreContract.HIDDEN);
      }
      return;
    }
    boolean restored = restore.scope().dryRun() || written.contains(keyOf(row));
    if (restored && unreadable.contains(id)) {
      tally.add(keyOf(row), RestoreEffect.UNREADABLE);
      return;
    }
    if (pastStateOf(row) == PastState.NONCURRENT) {
      tally.add(
          restored ? BucketRestoreContract.OLD_VERSIONS : BucketRestoreContract.LEFT_VERSIONS);
      return;
    }
    tally.add((restored ? RestoreEffect.RETURNED : RestoreEffect.SKIPPED).label());
    if (restored && access.aclReduced()) {
      tally.add(BucketRestoreContract.ACL_REDUCED);
    }
  }

  private static String keyOf(Row row) {
    return row.getString("key");
  }

  private static PastState pastStateOf(Row row) {
    return PastState.valueOf(row.getString("past_state"));
  }
}
