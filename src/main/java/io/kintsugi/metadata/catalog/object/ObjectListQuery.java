package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectPage;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Lists the keys of a bucket page by page. With a delimiter it uses a skip scan, which seeks past
/// all keys under each common prefix.
///
/// Both statements merge in `expected_key`. A key that only that table has is lost, and takes its
/// place in the page as a `misdirected` row.
public final class ObjectListQuery {
  private static final int MAX_PAGE_SIZE = 1000;

  /// Longer than any key. A cached plan can only use an upper bound that is always there.
  private static final String ABOVE_ALL_KEYS =
      Character.toString(Character.MAX_CODE_POINT).repeat(257);

  static final String LIST_FLAT =
      """
      WITH page AS MATERIALIZED (
      SELECT key, version_id, size_bytes, etag, created, false AS common,
             bucket_id IS DISTINCT FROM (SELECT bucket_id FROM bucket WHERE name = $1)
               AS misdirected,
             %s AS storage_class,
             (SELECT v.attributes ->> 'owner' FROM version v
               WHERE v.version_id = object.version_id
                 AND v.attributes ->> 'owner' IS NOT NULL) AS owner
        FROM object
       WHERE bucket_id = (SELECT bucket_id FROM bucket WHERE name = $1) AND NOT marker
         AND key >= $2 AND key < $3
       ORDER BY key LIMIT $4)
      SELECT * FROM page
      UNION ALL
      SELECT key, NULL, NULL, NULL, NULL, false, true, NULL, NULL FROM (
        SELECT key FROM expected_key
         WHERE bucket_id = (SELECT bucket_id FROM bucket WHERE name = $1) AND NOT marker
           AND key >= $2 AND key < $3
         ORDER BY key LIMIT $4) expected
       WHERE key NOT IN (SELECT key FROM page)
       ORDER BY key LIMIT $4
      """
          .formatted(storageClassOf("object.version_id"));

  /// The bound of the step after `walk`, which skips the keys under a common prefix.
  static final String NEXT_BOUND =
      """
      CASE WHEN walk.at = 0 THEN walk.key || E'\\x01'
           ELSE left(walk.key, length($5) + walk.at + length($6) - 2) || $7 END
      """;

  /// Selects the first key from the bound `%s` on. A lost key has no bucket.
  private static final String STEP =
      """
      SELECT CASE WHEN (e.key < o.key) IS NOT TRUE THEN o.bucket_id END AS bucket_id, first.key,
             version_id, size_bytes, etag, created, strpos(substr(first.key, length($5) + 1), $6) AS at
        FROM (SELECT bound, (
                SELECT key FROM expected_key WHERE bucket_id = b.bucket_id AND NOT marker
                   AND key >= bound AND key < $3 ORDER BY key LIMIT 1) AS key
                FROM (SELECT %s AS bound) step OFFSET 0) e
        LEFT JOIN LATERAL (
          SELECT bucket_id, key, version_id, size_bytes, etag, created FROM object
           WHERE bucket_id = b.bucket_id AND NOT marker AND key >= bound AND key < $3
           ORDER BY key LIMIT 1) o ON true,
        LATERAL (SELECT least(e.key, o.key) AS key) first
       WHERE first.key IS NOT NULL
      """;

  /// `$5` is the prefix, `$6` the delimiter and `$7` the successor of its last character.
  static final String LIST_DELIMITED =
      """
      WITH RECURSIVE b AS (SELECT bucket_id FROM bucket WHERE name = $1), walk AS (
        SELECT o.*, 1 AS n FROM b, LATERAL (%s) o
        UNION ALL
        SELECT o.*, walk.n + 1 FROM walk, b, LATERAL (%s) o WHERE walk.n < $4
      )
      SELECT CASE WHEN at = 0 THEN key
                  ELSE left(key, length($5) + at + length($6) - 1) END AS key,
             version_id, size_bytes, etag, created, at > 0 AS common,
             bucket_id IS DISTINCT FROM (SELECT bucket_id FROM b) AS misdirected,
             CASE WHEN at = 0 THEN %s END AS storage_class,
             (SELECT v.attributes ->> 'owner' FROM version v
               WHERE at = 0 AND v.version_id = walk.version_id
                 AND v.attributes ->> 'owner' IS NOT NULL) AS owner
        FROM walk ORDER BY n
      """
          .formatted(
              STEP.formatted("$2::text"),
              STEP.formatted(NEXT_BOUND),
              storageClassOf("walk.version_id"));

  private static final String FIND_BUCKET =
      "SELECT FROM bucket WHERE name = $1 AND require_bucket($1)";

  private final Database db;

  public ObjectListQuery(Database db) {
    this.db = db;
  }

  private static String storageClassOf(String versionId) {
    var label =
        "(SELECT v.headers ->> 'x-amz-storage-class' FROM version v WHERE v.version_id = "
            + versionId
            + " AND v.headers ->> 'x-amz-storage-class' IS NOT NULL)";
    return SegmentSql.reportedClass(versionId, label);
  }

  public Future<ObjectPage> list(ListObjects request) {
    CatalogErrors.requirePageSize(request.max(), 0, MAX_PAGE_SIZE);
    SqlIds.requireText("prefix", request.prefix());
    SqlIds.requireText("delimiter", request.delimiter());
    SqlIds.requireText("after", request.after());
    var start = request.max() == 0 ? null : lowerBound(request);
    if (start == null) {
      return db.query(FIND_BUCKET, request.bucket())
          .map(rows -> requireBucket(rows, request))
          .map(new ObjectPage(List.of(), List.of(), null));
    }
    return db.withGenericPlans()
        .inTransaction(tx -> {
          Database.preferIndexOrder(tx);
          var bucket = Database.run(tx, FIND_BUCKET, request.bucket());
          var page = queryPage(tx, request, start);
          return bucket.map(rows -> requireBucket(rows, request)).compose(_ -> page);
        })
        .compose(rows -> requireInOrder(db, rows, request.prefix(), start))
        .map(rows -> toPage(rows, request.max()));
  }

  private static RowSet<Row> requireBucket(RowSet<Row> rows, ListObjects request) {
    if (rows.size() == 0) {
      throw CatalogErrors.bucketNotFound(request.bucket());
    }
    return rows;
  }

  private static Future<RowSet<Row>> queryPage(SqlClient tx, ListObjects request, String start) {
    var prefix = request.prefix();
    var delimiter = request.delimiter();
    var end = Objects.requireNonNullElse(Utf8Order.prefixUpperBound(prefix), ABOVE_ALL_KEYS);
    int limit = request.max() + 1;
    return delimiter == null || delimiter.isEmpty()
        ? Database.run(tx, LIST_FLAT, request.bucket(), start, end, limit)
        : Database.run(
            tx,
            LIST_DELIMITED,
            request.bucket(),
            start,
            end,
            limit,
            prefix,
            delimiter,
            delimiterSuccessor(delimiter));
  }

  /// Reports damage if a row is marked as `misdirected`, or if its key is out of range or order.
  /// See [MisdirectedRowException] for how that can happen.
  static Future<RowSet<Row>> requireInOrder(
      Database db, RowSet<Row> rows, String prefix, String start) {
    var previous = start;
    for (var row : rows) {
      var key = row.getString("key");
      if (row.getBoolean("misdirected")
          || !key.startsWith(prefix)
          || Utf8Order.compare(key, previous) < 0) {
        return db.reportDamage("a listing has met a missing or wrong row");
      }
      previous = key;
    }
    return Future.succeededFuture(rows);
  }

  /// Returns the inclusive lower bound of the page, or null if no key can follow the cursor.
  public static @Nullable String lowerBound(ListObjects request) {
    var prefix = request.prefix();
    var after = request.after();
    if (after == null || Utf8Order.compare(after, prefix) < 0) {
      return prefix;
    }
    var delimiter = request.delimiter();
    if (delimiter != null && !delimiter.isEmpty() && after.startsWith(prefix)) {
      int index = after.indexOf(delimiter, prefix.length());
      if (index >= 0) {
        return Utf8Order.prefixUpperBound(after.substring(0, index + delimiter.length()));
      }
    }
    return Utf8Order.successor(after);
  }

  static String delimiterSuccessor(String delimiter) {
    int last = delimiter.codePointBefore(delimiter.length());
    var next = Utf8Order.prefixUpperBound(Character.toString(last));
    if (next == null) {
      throw KintsugiException.invalid("The delimiter must not end with U+10FFFF");
    }
    return next;
  }

  private static ObjectPage toPage(RowSet<Row> rows, int max) {
    var objects = new ArrayList<ListedObject>();
    var prefixes = new ArrayList<String>();
    String last = null;
    int count = 0;
    for (var row : rows) {
      if (++count > max) {
        return new ObjectPage(objects, prefixes, last);
      }
      last = row.getString("key");
      if (row.getBoolean("common")) {
        prefixes.add(last);
      } else {
        objects.add(
            new ListedObject(
                last,
                SqlIds.hex(row.getUUID("version_id")),
                row.getLong("size_bytes"),
                DigestColumns.reveal(row.getString("etag")),
                row.getOffsetDateTime("created").toInstant(),
                row.getString("storage_class"),
                row.getString("owner")));
      }
    }
    return new ObjectPage(objects, prefixes, null);
  }
}
