package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.ListedVersion;
import io.kintsugi.contract.catalog.CatalogContract.VersionPage;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Lists versions and delete markers page by page. Every key with a version has a row in `object`,
/// so the query skip-scans that table like [ObjectListQuery] and joins the versions.
public final class VersionListQuery {
  private static final int MAX_PAGE_SIZE = 1000;
  private static final String NO_UPPER_BOUND = "";

  /// Selects the first key from the bound `%s` on. A lost key has no bucket.
  private static final String STEP =
      """
      SELECT CASE WHEN (e.key < o.key) IS NOT TRUE THEN o.bucket_id END AS bucket_id, first.key,
             CASE WHEN $6 = '' THEN 0 ELSE strpos(substr(first.key, length($5) + 1), $6) END AS at
        FROM (SELECT bound, least(
                (SELECT key FROM expected_key WHERE bucket_id = b.bucket_id AND NOT marker
                    AND key >= bound AND (key < $3 OR $3 = '') ORDER BY key LIMIT 1),
                (SELECT key FROM expected_key WHERE bucket_id = b.bucket_id AND marker
                    AND key >= bound AND (key < $3 OR $3 = '') ORDER BY key LIMIT 1)) AS key
                FROM (SELECT %s AS bound) step OFFSET 0) e
        LEFT JOIN LATERAL (
          SELECT bucket_id, key FROM object
           WHERE bucket_id = b.bucket_id AND key >= bound AND (key < $3 OR $3 = '')
           ORDER BY key LIMIT 1) o ON true,
        LATERAL (SELECT least(e.key, o.key) AS key) first
       WHERE first.key IS NOT NULL
      """;

  /// Parameters: `$1` bucket, `$2` lower bound, `$3` upper bound, `$4` limit, `$5` prefix, `$6`
  /// delimiter or empty, `$7` the successor of its last character.
  private static final String KEYS =
      """
      WITH RECURSIVE b AS (SELECT bucket_id FROM bucket WHERE name = $1), walk AS (
        SELECT o.*, 1 AS n FROM b, LATERAL (%s) o
        UNION ALL
        SELECT o.*, walk.n + 1 FROM walk, b, LATERAL (%s) o WHERE walk.n < $4
      )
      """
          .formatted(STEP.formatted("$2::text"), STEP.formatted(ObjectListQuery.NEXT_BOUND));

  private static final String COLUMNS =
      "seq, version_id, bucket_id, key, marker, null_version, size_bytes, etag, created, headers, attributes";

  private static final String OLDER_VERSIONS =
      "bucket_id = w.bucket_id AND key = w.key"
          + " AND seq < CASE WHEN w.key = $8 THEN $9 ELSE 9223372036854775807 END";

  /// For the marker key `$8`, selects only versions older than sequence number `$9`. Keys and
  /// versions are also enumerated from their second copies, so that a lost row takes its place in
  /// the page as a `misdirected` one.
  private static final String PAGE =
      KEYS
          + """
          SELECT CASE WHEN w.at = 0 THEN w.key
                      ELSE left(w.key, length($5) + w.at + length($6) - 1) END AS key,
                 w.at > 0 AS common, v.version_id, v.version_id = w.version_id AS latest, v.marker,
                 v.null_version, v.size_bytes, v.etag, v.created,
                 %4$s AS storage_class,
                 v.attributes ->> 'owner' AS owner, v.attributes ->> 'import:id' AS imported_id,
                 w.bucket_id IS DISTINCT FROM (SELECT bucket_id FROM b) OR w.at = 0
                   AND (v.bucket_id, v.key) IS DISTINCT FROM (w.bucket_id, w.key) AS misdirected
            FROM (SELECT *, CASE WHEN at = 0 THEN coalesce(
                    (SELECT version_id FROM object WHERE (bucket_id, key) = (k.bucket_id, k.key) AND NOT marker),
                    (SELECT version_id FROM object WHERE (bucket_id, key) = (k.bucket_id, k.key))
                  ) END AS version_id FROM walk k ORDER BY n) w
            LEFT JOIN LATERAL (
              WITH older AS MATERIALIZED (
                SELECT %1$s FROM version WHERE %2$s AND noncurrent ORDER BY seq DESC LIMIT $4)
              SELECT %1$s FROM (SELECT) one LEFT JOIN version ON version_id = w.version_id
              UNION ALL SELECT * FROM older
              UNION ALL SELECT %3$s
                FROM (SELECT seq FROM expected_version WHERE %2$s ORDER BY seq DESC LIMIT $4) expected
               WHERE seq NOT IN (SELECT seq FROM older)
            ) v ON w.at = 0
           WHERE w.key <> $8 OR v.seq < $9 OR v.seq IS NULL
           ORDER BY w.n, v.seq DESC LIMIT $4
          """
              .formatted(
                  COLUMNS,
                  OLDER_VERSIONS,
                  "seq" + ", NULL".repeat(COLUMNS.split(",").length - 1),
                  SegmentSql.reportedClass("v.version_id", "v.headers ->> 'x-amz-storage-class'"));

  /// Finds the sequence number of a version, even a deleted one.
  private static final String SEQ =
      "SELECT v.seq FROM bucket b JOIN version v USING (bucket_id)"
          + " WHERE b.name = $1 AND v.key = $2 AND v.version_id = $3 UNION ALL"
          + " SELECT v.seq FROM bucket b JOIN version v USING (bucket_id)"
          + " WHERE b.name = $1 AND v.key = $2 AND "
          + ObjectRowMapper.IMPORTED_ID
          + " = $4 ORDER BY seq DESC";

  private static final String NULL_SEQ =
      "SELECT v.seq FROM bucket b JOIN object o USING (bucket_id) JOIN version v USING (version_id)"
          + " WHERE b.name = $1 AND o.key = $2 AND o.null_version UNION ALL"
          + " SELECT v.seq FROM bucket b JOIN version v USING (bucket_id)"
          + " WHERE b.name = $1 AND v.key = $2 AND v.noncurrent AND v.null_version";

  private final Database db;

  public VersionListQuery(Database db) {
    this.db = db;
  }

  public Future<VersionPage> list(ListVersions request) {
    CatalogErrors.requirePageSize(request.max(), 0, MAX_PAGE_SIZE);
    SqlIds.requireText("prefix", request.prefix());
    SqlIds.requireText("delimiter", request.delimiter());
    SqlIds.requireText("key marker", request.afterKey());
    return db.query("SELECT FROM bucket WHERE name = $1 AND require_bucket($1)", request.bucket())
        .compose(rows -> {
          if (rows.size() == 0) {
            throw CatalogErrors.bucketNotFound(request.bucket());
          }
          return request.max() == 0
              ? Future.succeededFuture(emptyPage())
              : findMarkerSeq(request).compose(markerSeq -> queryPage(request, markerSeq));
        });
  }

  private static VersionPage emptyPage() {
    return new VersionPage(List.of(), List.of(), null, null);
  }

  /// Returns the version marker's sequence number, or null if there is no marker. If that version
  /// was purged, the key is listed from its start: duplicates are preferable to omissions.
  private Future<@Nullable Long> findMarkerSeq(ListVersions request) {
    var key = request.afterKey();
    var version = request.afterVersion();
    if (key == null || version == null) {
      return Future.succeededFuture(null);
    }
    boolean nullVersion = version.equals(VersioningMode.NULL_ID);
    if (!nullVersion && !ImportAttributes.isVersionId(version)) {
      throw KintsugiException.invalid("Invalid version id '" + version + "'");
    }
    var rows =
        nullVersion
            ? db.query(NULL_SEQ, request.bucket(), key)
            : db.query(SEQ, request.bucket(), key, SqlIds.uuidOrNull(version), version);
    return rows.map(
        result -> result.size() == 0 ? Long.MAX_VALUE : result.iterator().next().getLong(0));
  }

  private Future<VersionPage> queryPage(ListVersions request, @Nullable Long markerSeq) {
    var delimiter = request.delimiter() == null ? "" : request.delimiter();
    var start = lowerBound(request, delimiter, markerSeq);
    if (start == null) {
      return Future.succeededFuture(emptyPage());
    }
    var end = Utf8Order.prefixUpperBound(request.prefix());
    // Fetch two extra entries: the marker key may yield nothing, and one more detects truncation.
    return db.query(
            PAGE,
            request.bucket(),
            start,
            end == null ? NO_UPPER_BOUND : end,
            request.max() + 2,
            request.prefix(),
            delimiter,
            delimiter.isEmpty() ? "" : ObjectListQuery.delimiterSuccessor(delimiter),
            markerSeq == null ? "" : request.afterKey(),
            markerSeq == null ? Long.MAX_VALUE : markerSeq)
        .compose(result -> ObjectListQuery.requireInOrder(db, result, request.prefix(), start))
        .map(result -> toPage(result, request.max()));
  }

  /// Starts at the marker key itself if some of its versions may remain to be listed.
  private static @Nullable String lowerBound(
      ListVersions request, String delimiter, @Nullable Long markerSeq) {
    var prefix = request.prefix();
    var key = request.afterKey();
    if (markerSeq != null && key != null && Utf8Order.compare(key, prefix) >= 0) {
      boolean grouped =
          !delimiter.isEmpty()
              && key.startsWith(prefix)
              && key.indexOf(delimiter, prefix.length()) >= 0;
      if (!grouped) {
        return key;
      }
    }
    return ObjectListQuery.lowerBound(
        new ListObjects(request.bucket(), prefix, delimiter, key, request.max()));
  }

  private static VersionPage toPage(RowSet<Row> rows, int max) {
    var versions = new ArrayList<ListedVersion>();
    var prefixes = new ArrayList<String>();
    String lastKey = null;
    String lastVersion = null;
    for (var row : rows) {
      if (versions.size() + prefixes.size() == max) {
        return new VersionPage(versions, prefixes, lastKey, lastVersion);
      }
      lastKey = row.getString("key");
      if (row.getBoolean("common")) {
        prefixes.add(lastKey);
        lastVersion = null;
      } else {
        var version = toVersion(row, lastKey);
        versions.add(version);
        lastVersion = version.publicId();
      }
    }
    return new VersionPage(versions, prefixes, null, null);
  }

  private static ListedVersion toVersion(Row row, String key) {
    return new ListedVersion(
        key,
        VersioningMode.formatId(
            row.getUUID("version_id"),
            row.getBoolean("null_version"),
            row.getString("imported_id")),
        row.getBoolean("latest"),
        row.getBoolean("marker"),
        row.getLong("size_bytes"),
        DigestColumns.reveal(row.getString("etag")),
        row.getOffsetDateTime("created").toInstant(),
        row.getString("storage_class"),
        row.getString("owner"));
  }
}
