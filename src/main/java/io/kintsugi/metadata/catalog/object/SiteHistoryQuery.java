package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.contract.importer.SiteFeedContract.COPIED_ATTRIBUTES;
import static io.kintsugi.contract.importer.SiteFeedContract.MAX_HISTORY_BYTES;
import static io.kintsugi.contract.importer.SiteFeedContract.MAX_KEYS;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.importer.SiteFeedContract.SiteVersion;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.changelog.SiteChangeQuery;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/// Reads the complete histories of keys for a replica, from one snapshot.
final class SiteHistoryQuery {
  private static final long PAGE_BYTES = 512 << 10;

  private static final String KEYS = "SELECT known_keys($1, $2, NULL, " + MAX_KEYS + ")";

  /// Ends with the row that exceeds `$3` bytes of JSON, if there is one. A version takes at most
  /// 200 bytes, plus its imported id, its class and its attributes, which escapes can triple.
  private static final String VERSIONS =
      """
      SELECT * FROM (
        SELECT *, sum(bytes) OVER (ORDER BY i ROWS UNBOUNDED PRECEDING) AS total_bytes FROM (
          SELECT u.i, v.seq, v.version_id, v.null_version, v.size_bytes, v.etag, v.marker, v.created,
                 copied, imported_id, primary_class,
                 (v.headers ->> '%s' ^@ '%s') IS TRUE AS customer_key,
                 200 + coalesce(length(imported_id), 0) + coalesce(20 + length(primary_class), 0)
                   + 3 * octet_length(copied::text) AS bytes
            FROM unnest($2::text[]) WITH ORDINALITY AS u(key, i), LATERAL (
              SELECT * FROM version WHERE version_id = (
                SELECT version_id FROM object WHERE bucket_id = $1 AND key = u.key)
              UNION ALL SELECT * FROM version WHERE bucket_id = $1 AND key = u.key AND noncurrent
              OFFSET 0) v, LATERAL (
              SELECT v.attributes - '{import:id,import:source,import:state,import:primary-class}'::text[] AS copied,
                     v.attributes ->> 'import:id' AS imported_id,
                     CASE WHEN (SELECT is_replica_bucket(name) FROM bucket WHERE bucket_id = $1)
                            THEN v.attributes ->> 'import:primary-class'
                          WHEN v.data_id IS NULL THEN v.storage_class
                          ELSE (SELECT storage_class FROM version WHERE version_id = v.data_id)
                     END AS primary_class OFFSET 0) a
           WHERE require_history($1, u.key, $3::bigint / 200 + 1)
           ORDER BY u.i LIMIT $3::bigint / 200 + 1) h) h
       WHERE total_bytes - bytes <= $3 ORDER BY i, seq
      """
          .formatted(EncryptionMetadata.KEY_HEADER, EncryptionMetadata.SSE_C_PREFIX);

  private static final String NEW_NAMES =
      """
      SELECT present_name($1, key, written)
        FROM unnest($2::text[], $3::timestamptz[]) WITH ORDINALITY u (key, written, i) ORDER BY i
      """;

  private final Database db;
  private final RuntimeEnvironment env;

  /// Bounds the connections and the memory that a replica can take from clients.
  private final TaskLimiter reads = new TaskLimiter(2);

  SiteHistoryQuery(Database db, RuntimeEnvironment env) {
    this.db = db.withRepeatableRead();
    this.env = env;
  }

  Future<SiteHistories> read(ReadSiteHistories request) {
    CatalogErrors.requireAtMost(MAX_KEYS, request.keys(), "keys");
    request.keys().forEach(SqlIds::requireKey);
    SqlIds.requireText("after", request.after());
    if (request.outgoing() != null && request.outgoing().size() != request.keys().size()) {
      throw KintsugiException.invalid("The request must have one time for each key");
    }
    return reads.run(() -> db.inTransaction(tx -> read(tx, request)));
  }

  private Future<SiteHistories> read(SqlConnection tx, ReadSiteHistories request) {
    return SiteChangeQuery.locate(tx, request.cursor())
        .compose(log -> {
          if (log.state() == CursorState.DIVERGED) {
            throw KintsugiException.unavailable("The catalog was rebuilt or rolled back");
          }
          var sql =
              "SELECT bucket_id, created, site_bucket_fingerprint(name, created) FROM bucket"
                  + " WHERE name = $1 AND require_bucket($1) AND NOT is_excluded_bucket(name)";
          return Database.run(tx, sql, request.bucket());
        })
        .compose(rows -> {
          var bucket = rows.stream().findFirst();
          int id = bucket.map(row -> row.getInteger(0)).orElse(-1);
          var created = bucket.map(row -> row.getOffsetDateTime(1).toInstant()).orElse(null);
          var fingerprint = bucket.map(row -> row.getString(2)).orElse(null);
          boolean range = request.keys().isEmpty();
          var listed =
              range
                  ? Database.run(tx, KEYS, id, request.after()).map(SqlRows::strings)
                  : Future.succeededFuture(request.keys());
          return listed.compose(keys ->
              readFirst(tx, id, keys, PAGE_BYTES)
                  .compose(found -> addNewNames(tx, id, found, request))
                  .map(found -> {
                    boolean more = found.size() < keys.size() || (range && keys.size() == MAX_KEYS);
                    return new SiteHistories(created, found, more, fingerprint);
                  }));
        });
  }

  private static Future<List<SiteHistory>> addNewNames(
      SqlConnection tx, int bucketId, List<SiteHistory> histories, ReadSiteHistories request) {
    var outgoing = request.outgoing();
    if (outgoing == null || outgoing.isEmpty()) {
      return Future.succeededFuture(histories);
    }
    var times = outgoing.stream().map(time -> time.atOffset(ZoneOffset.UTC));
    var keys = request.keys().toArray(String[]::new);
    return Database.run(tx, NEW_NAMES, bucketId, keys, times.toArray(OffsetDateTime[]::new))
        .map(rows -> {
          var names = rows.iterator();
          return histories.stream()
              .map(each -> each.withNewName(names.next().getString(0)))
              .toList();
        });
  }

  /// Returns the histories that fit, and at least the first.
  private Future<List<SiteHistory>> readFirst(
      SqlConnection tx, int bucketId, List<String> keys, long maxBytes) {
    return Database.run(tx, VERSIONS, bucketId, keys.toArray(String[]::new), maxBytes)
        .compose(rows -> env.compute(() -> toHistories(keys, rows, maxBytes)))
        .compose(found -> {
          if (!found.isEmpty() || keys.isEmpty()) {
            return Future.succeededFuture(found);
          }
          return maxBytes < MAX_HISTORY_BYTES
              ? readFirst(tx, bucketId, keys.subList(0, 1), MAX_HISTORY_BYTES)
              : Future.succeededFuture(List.of(new SiteHistory(keys.getFirst(), List.of(), true)));
        });
  }

  private static List<SiteHistory> toHistories(List<String> keys, RowSet<Row> rows, long maxBytes) {
    var remaining = new ArrayDeque<>(rows.stream().toList());
    var histories = new ArrayList<SiteHistory>();
    for (var key : keys) {
      var versions = new ArrayList<SiteVersion>();
      while (!remaining.isEmpty() && remaining.element().getInteger("i") == histories.size() + 1) {
        if (remaining.element().getLong("total_bytes") > maxBytes) {
          return histories;
        }
        versions.add(toVersion(remaining.remove()));
      }
      histories.add(new SiteHistory(key, versions, false));
    }
    return histories;
  }

  private static SiteVersion toVersion(Row row) {
    var attributes = ObjectRowMapper.toStringMap(row.getJsonObject("copied"));
    var importedId = row.getString("imported_id");
    return new SiteVersion(
        VersioningMode.formatId(
            row.getUUID("version_id"), row.getBoolean("null_version"), importedId),
        row.getLong("size_bytes"),
        row.getBoolean("marker") ? null : DigestColumns.reveal(row.getString("etag")),
        row.getOffsetDateTime("created").toInstant().truncatedTo(ChronoUnit.MILLIS),
        VersionAttributes.select(attributes, COPIED_ATTRIBUTES),
        row.getBoolean("customer_key"),
        row.getString("primary_class"));
  }
}
