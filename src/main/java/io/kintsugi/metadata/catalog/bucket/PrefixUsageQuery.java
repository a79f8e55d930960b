package io.kintsugi.metadata.catalog.bucket;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.catalog.PrefixUsageContract.MeasurePrefixes;
import io.kintsugi.contract.catalog.PrefixUsageContract.PrefixUsage;
import io.kintsugi.contract.catalog.PrefixUsageContract.PrefixUsagePage;
import io.kintsugi.contract.catalog.PrefixUsageContract.UsagePosition;
import io.kintsugi.contract.catalog.PrefixUsageContract.UsageSums;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;

/// Adds up the versions of a bucket by folder, one page per call, from the indexes of listings.
///
/// A page follows the order of keys, so each folder is a run of rows. Only the folder in which a
/// page ends can continue in the next one, and its sums travel in the position.
final class PrefixUsageQuery {
  private static final int MAX_PAGE_VERSIONS = 10_000;
  private static final int MAX_PREFIXES = 1_000;

  /// Stands for the keys that are in no folder below the prefix.
  private static final String NO_FOLDER = "";

  private static final Comparator<PrefixUsage> LARGEST_FIRST =
      Comparator.<PrefixUsage>comparingLong(usage -> -usage.sums().totalBytes())
          .thenComparing(PrefixUsage::prefix, Utf8Order.COMPARATOR);

  /// Selects the rows of rank `%1$d` after the position. The rest of its key is a range of its own,
  /// so that no page passes over the versions that earlier ones have counted.
  private static final String OLDER_VERSIONS =
      """
      (SELECT key, %1$d, seq, version_id FROM %2$s AND bucket_id = $1 AND key = $3 AND $4 <= %1$d
          AND seq < CASE WHEN $4 = %1$d THEN $5::bigint ELSE 9223372036854775807 END
        ORDER BY seq DESC FETCH FIRST ($6::bigint) ROWS WITH TIES)
      UNION ALL
      (SELECT key, %1$d, seq, version_id FROM %2$s AND bucket_id = $1 AND key > $3 AND key <= $7
        ORDER BY key, seq DESC FETCH FIRST ($6::bigint) ROWS WITH TIES)
      """;

  /// Parameters: `$1` bucket id, `$2` prefix, `$3` to `$5` position, `$6` page size, `$7` the last
  /// possible key, `$8` whether to include retained versions, `$9` whether to divide shared data.
  ///
  /// Live versions divide their data equally. Retained ones do so only if no live version uses it,
  /// as in the bucket's usage.
  private static final String PAGE =
      """
      WITH page AS MATERIALIZED (
        SELECT * FROM (
          (SELECT key, 0 AS rank, 0::bigint AS seq, version_id FROM object
            WHERE bucket_id = $1 AND NOT marker AND key >= $3 AND key <= $7 AND (key > $3 OR $4::int < 0)
            ORDER BY key LIMIT $6::bigint)
          UNION ALL %s UNION ALL %s) candidates
         ORDER BY key, rank, seq DESC FETCH FIRST ($6::bigint) ROWS WITH TIES
      ), sized AS (
        SELECT key, rank, seq, marker, names, coalesce(size_bytes / nullif(names, 0), 0) AS bytes,
               row_number() OVER () = (SELECT count(*) FROM page) AND (SELECT count(*) FROM page) >= $6 AS ends
          FROM page LEFT JOIN LATERAL (
            SELECT v.marker, v.size_bytes,
                   CASE WHEN NOT $9::boolean THEN 1 WHEN rank < 2 THEN greatest(live, 1)
                        WHEN live > 0 THEN 0 ELSE greatest(kept, 1) END AS names
              FROM version v LEFT JOIN LATERAL (
                SELECT live_references, retained_references FROM version
                 WHERE v.data_id IS NOT NULL AND version_id = v.data_id OFFSET 0) owner ON true,
              LATERAL (SELECT coalesce(owner.live_references, v.live_references) AS live,
                              coalesce(owner.retained_references, v.retained_references) AS kept) used
             WHERE v.version_id = page.version_id OFFSET 0) found ON true
      )
      SELECT coalesce(left(key, length($2) + nullif(strpos(substr(key, length($2) + 1), '/'), 0)), ''),
             count(*) FILTER (WHERE NOT marker),
             sum(bytes * (rank = 0)::int)::bigint, sum(bytes * (rank = 1)::int)::bigint,
             sum(bytes * (rank = 2)::int)::bigint, coalesce(sum(bytes) FILTER (WHERE names > 1), 0)::bigint,
             max(key) FILTER (WHERE ends) AS last_key, max(rank) FILTER (WHERE ends) AS last_rank,
             max(seq) FILTER (WHERE ends) AS last_seq
        FROM sized GROUP BY 1
      """
          .formatted(
              OLDER_VERSIONS.formatted(1, "version WHERE noncurrent"),
              OLDER_VERSIONS.formatted(2, "retained_version WHERE $8::boolean"));

  /// Follows the rest of any key.
  private static final String LAST_SUFFIX =
      Character.toString(Character.MAX_CODE_POINT).repeat(256);

  private final Database db;

  /// All measurements together use one connection.
  private final TaskLimiter turns = new TaskLimiter(1);

  PrefixUsageQuery(Database db) {
    this.db = db;
  }

  Future<PrefixUsagePage> measure(MeasurePrefixes request) {
    CatalogErrors.requirePageSize(request.pageVersions(), 1, MAX_PAGE_VERSIONS);
    CatalogErrors.requirePageSize(request.maxPrefixes(), 1, MAX_PREFIXES);
    SqlIds.requireText("bucket", request.bucket());
    SqlIds.requireText("prefix", request.prefix());
    var after =
        requireNonNullElse(
            request.after(), new UsagePosition(request.prefix(), -1, 0, UsageSums.ZERO));
    SqlIds.requireText("after", after.key());
    if (!after.key().startsWith(request.prefix())) {
      throw KintsugiException.invalid("after must be the next value of a page of the same prefix");
    }
    return turns
        .run(() -> db.inTransaction(tx -> readPage(tx, request, after)))
        .map(rows -> toPage(rows, request, after));
  }

  private static Future<RowSet<Row>> readPage(
      SqlConnection tx, MeasurePrefixes request, UsagePosition after) {
    Database.preferIndexOrder(tx);
    var findBucket = "SELECT bucket_id FROM bucket WHERE name = $1 AND require_bucket($1)";
    return Database.run(tx, findBucket, request.bucket())
        .compose(buckets -> {
          if (buckets.size() == 0) {
            throw CatalogErrors.bucketNotFound(request.bucket());
          }
          return Database.runInIndexOrder(
              tx,
              PAGE,
              buckets.iterator().next().getInteger(0),
              request.prefix(),
              after.key(),
              after.rank(),
              after.seq(),
              (long) request.pageVersions(),
              request.prefix() + LAST_SUFFIX,
              request.retained(),
              request.dividesShared());
        });
  }

  private static PrefixUsagePage toPage(
      RowSet<Row> rows, MeasurePrefixes request, UsagePosition after) {
    Map<String, UsageSums> byFolder = new HashMap<>();
    byFolder.put(folderOf(after.key(), request.prefix()), after.folder());
    var total = UsageSums.ZERO;
    Row last = null;
    for (var row : rows) {
      var sums =
          new UsageSums(
              row.getLong(1), row.getLong(2), row.getLong(3), row.getLong(4), row.getLong(5));
      byFolder.merge(row.getString(0), sums, UsageSums::plus);
      total = total.plus(sums);
      last = row.getString("last_key") == null ? last : row;
    }
    var direct = requireNonNullElse(byFolder.remove(NO_FOLDER), UsageSums.ZERO);
    PrefixUsage unfinished = null;
    UsagePosition next = null;
    if (last != null) {
      var folder = last.getString(0);
      var sums = requireNonNullElse(byFolder.remove(folder), UsageSums.ZERO);
      unfinished = folder.equals(NO_FOLDER) ? null : new PrefixUsage(folder, sums);
      next =
          new UsagePosition(
              last.getString("last_key"),
              last.getInteger("last_rank"),
              last.getLong("last_seq"),
              sums);
    }
    var largest =
        byFolder.entrySet().stream()
            .filter(entry -> entry.getValue().versions() > 0)
            .map(entry -> new PrefixUsage(entry.getKey(), entry.getValue()))
            .sorted(LARGEST_FIRST)
            .limit(request.maxPrefixes())
            .toList();
    return new PrefixUsagePage(largest, unfinished, direct, total, next);
  }

  private static String folderOf(String key, String prefix) {
    return key.substring(0, key.indexOf('/', prefix.length()) + 1);
  }
}
