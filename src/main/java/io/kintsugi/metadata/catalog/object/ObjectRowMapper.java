package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TIME;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.common.sql.MisdirectedRowException;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.CommitDecision.VersionRef;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Shared statements and row mapping for the `version` and `object` tables. A *head* is a row of
/// `object`, which points to the current version of a key.
public final class ObjectRowMapper {
  static final String COLUMNS_WITHOUT_PARTS =
      "v.version_id, v.seq, v.size_bytes, v.etag, v.content_type, v.headers, v.metadata,"
          + " v.created, v.key, v.marker, v.null_version, v.attributes, v.data_id";

  static final String VERSION_COLUMNS = COLUMNS_WITHOUT_PARTS + ", v.part_sizes";

  /// The storage class that clients see for version `v`. See [#toReportedInfo].
  static final String REPORTED_CLASS =
      ", "
          + SegmentSql.reportedClass("v.version_id", "v.headers ->> 'x-amz-storage-class'")
          + " AS reported_class";

  /// The id that version `v` had at its source. Null versions are not indexed by it, so a lookup
  /// must continue with the comparison.
  static final String IMPORTED_ID =
      "v.attributes ->> 'import:id' <> 'null' AND v.attributes ->> 'import:id'";

  static final String FIND_VERSIONS =
      "SELECT "
          + VERSION_COLUMNS
          + ", b.name, b.versioning FROM version v LEFT JOIN bucket b USING (bucket_id)"
          + " WHERE v.version_id = ANY($1::uuid[])";

  /// Repeats the index conditions for row `o`, in a form that the planner does not take for
  /// granted.
  private static final String MISDIRECTED =
      "(o.bucket_id, o.key) IS DISTINCT FROM"
          + " ((SELECT b.bucket_id FROM bucket b WHERE b.name = u.bucket), u.key) AS misdirected";

  /// Locks the existing heads of keys `$2` in buckets `$1`, in the given order. The locking
  /// subquery forces one index lookup per key.
  ///
  /// Fails if a key is lost. A write that took it for absent would ignore its condition, and would
  /// not journal the end of the old version. A new key costs only one lookup in `expected_key`.
  private static final String LOCK_HEADS =
      """
      SELECT u.bucket AS name, o.key, o.version_id, o.etag, o.marker, o.null_version, o.size_bytes,
             o.created, %s
        FROM (SELECT *, (SELECT bucket_id FROM bucket WHERE name = k.bucket) AS id
                FROM unnest($1::text[], $2::text[]) AS k(bucket, key) OFFSET 0) u
        LEFT JOIN LATERAL (
          SELECT h.* FROM object h WHERE h.bucket_id = u.id AND h.key = u.key FOR UPDATE OF h) o ON true
       WHERE CASE WHEN o.key IS NOT NULL THEN require_key(u.id, u.key)
                  WHEN (SELECT true FROM expected_key e WHERE e.bucket_id = u.id
                           AND e.marker = ANY ('{f,t}') AND e.key = u.key LIMIT 1)
                  THEN NOT require_key(u.id, u.key) END
      """
          .formatted(MISDIRECTED);

  private static final String FIND_NONCURRENT_NULLS =
      "SELECT u.bucket AS name, o.key, o.version_id, o.etag, o.marker, o.null_version,"
          + " o.size_bytes, o.created, "
          + MISDIRECTED
          + " FROM unnest($1::text[], $2::text[]) AS u(bucket, key), LATERAL ("
          + "SELECT p.* FROM version p"
          + " WHERE p.bucket_id = (SELECT b.bucket_id FROM bucket b WHERE b.name = u.bucket)"
          + " AND p.key = u.key AND p.noncurrent AND p.null_version) o";

  static final String CREATE_HEADS =
      "INSERT INTO object (bucket_id, key, version_id, size_bytes, etag, created, marker,"
          + " null_version) SELECT * FROM unnest($1::int[], $2::text[], $3::uuid[], $4::bigint[],"
          + " $5::text[], $6::timestamptz[], $7::bool[], $8::bool[]) ON CONFLICT (bucket_id, key)"
          + " DO NOTHING RETURNING version_id";

  /// Joins by `ctid`, which forces one index lookup per key. The heads must be locked.
  private static final String REPLACE_HEADS =
      """
      UPDATE object o SET version_id = u.v, size_bytes = u.s, etag = u.e, created = u.c,
             marker = u.m, null_version = u.n
        FROM (SELECT *, (SELECT ctid FROM object WHERE bucket_id = b AND key = k) AS head
                FROM unnest($1::int[], $2::text[], $3::uuid[], $4::bigint[], $5::text[],
                            $6::timestamptz[], $7::bool[], $8::bool[]) AS u(b, k, v, s, e, c, m, n)
              OFFSET 0) u
       WHERE o.ctid = u.head
      """;

  private static final String LOCK_BUCKETS =
      """
      SELECT name, bucket_id, versioning, coalesce(
               (SELECT content FROM bucket_document d
                 WHERE d.bucket = bucket.name AND d.kind = 'object-lock'),
               (SELECT report_lost_row('bucket_document')::text FROM expected_document e
                 WHERE e.bucket = bucket.name AND e.kind = 'object-lock')),
             now(), created, soft_delete_seconds IS NOT NULL, site_write_fence(name), %s
        FROM bucket WHERE name = ANY($1::text[]) ORDER BY name FOR KEY SHARE OF bucket
      """
          .formatted(BucketUsageCounters.HAS_QUOTA);

  /// Marks the versions `$1` as noncurrent, once the shared data of these and of `$2` is locked.
  private static final String SUPERSEDE =
      "UPDATE version SET noncurrent = true WHERE version_id = ANY($1::uuid[])"
          + " AND (SELECT lock_shared_owners($1::uuid[] || $2::uuid[]))";

  private ObjectRowMapper() {}

  /// A bucket that cannot be deleted or change versioning or soft delete until the transaction
  /// ends.
  ///
  /// @param objectLock null unless Object Lock is enabled
  /// @param databaseTime when the transaction began
  /// @param hasQuota whether its own quota or its owner's applies, which the lock does not keep
  public record LockedBucket(
      int id,
      VersioningMode versioning,
      @Nullable ObjectLockConfiguration objectLock,
      Instant databaseTime,
      Instant created,
      boolean softDelete,
      SiteWriteFence fence,
      boolean hasQuota) {
    ChangeSequencer newSequencer() {
      var sequencer = new ChangeSequencer();
      if (!hasQuota) {
        sequencer.markWithoutQuota(id);
      }
      return sequencer;
    }

    /// A creation time in the future does not count, so that a database clock that was set back
    /// does not block all writes.
    boolean wasCreatedWithin(long millis) {
      return created.isAfter(databaseTime.minusMillis(millis)) && !created.isAfter(databaseTime);
    }
  }

  /// Takes shared locks on the buckets and returns those that exist.
  public static Future<Map<String, LockedBucket>> lockBuckets(SqlClient tx, Stream<String> names) {
    return Database.run(tx, LOCK_BUCKETS, (Object) names.distinct().toArray(String[]::new))
        .map(rows -> {
          var buckets = new HashMap<String, LockedBucket>();
          rows.forEach(row ->
              buckets.put(
                  row.getString(0),
                  new LockedBucket(
                      row.getInteger(1),
                      VersioningMode.fromStatus(row.getString(2)),
                      row.getString(3) == null
                          ? null
                          : StoredPolicyCodec.decodeObjectLock(row.getString(3)),
                      row.getOffsetDateTime(4).toInstant(),
                      row.getOffsetDateTime(5).toInstant(),
                      row.getBoolean(6),
                      SiteWriteFence.valueOf(row.getString(7)),
                      row.getBoolean(8))));
          return buckets;
        });
  }

  /// Like [#lockBuckets], but with a fair lock, so that overlapping transactions cannot starve a
  /// bucket update.
  public static Future<Map<String, LockedBucket>> lockBucket(SqlClient tx, String name) {
    AdvisoryLocks.lockShared(tx, name);
    return lockBuckets(tx, Stream.of(name));
  }

  /// Like [#lockBucket], but fails with NOT_FOUND if there is none.
  public static Future<LockedBucket> lockExistingBucket(SqlClient tx, String name) {
    return lockBucket(tx, name)
        .map(buckets -> Optional.ofNullable(buckets.get(name)))
        .map(bucket -> bucket.orElseThrow(() -> CatalogErrors.bucketNotFound(name)));
  }

  /// Like [#lockExistingBucket], but fails with FORBIDDEN unless the writer passes its fence.
  static Future<LockedBucket> lockWritableBucket(SqlClient tx, String name, boolean byReplication) {
    return lockExistingBucket(tx, name)
        .map(bucket -> {
          bucket.fence().require(name, byReplication);
          return bucket;
        });
  }

  public static VersionRef toVersionRef(Row row) {
    return new VersionRef(
        row.getUUID("version_id"),
        row.getBoolean("marker") ? null : DigestColumns.reveal(row.getString("etag")),
        row.getBoolean("null_version"),
        row.getLong("size_bytes"),
        row.getOffsetDateTime("created").toInstant());
  }

  /// Locks the existing heads of the keys, in the global lock order.
  public static Future<RowSet<Row>> lockHeads(SqlClient tx, Stream<BucketKey> keys) {
    return Database.run(tx, LOCK_HEADS, sortedKeyParameters(keys))
        .map(rows -> requireRequestedRows(rows, "object"));
  }

  private static RowSet<Row> requireRequestedRows(RowSet<Row> rows, String table) {
    for (var row : rows) {
      if (row.getBoolean("misdirected")) {
        throw new MisdirectedRowException(table);
      }
    }
    return rows;
  }

  /// Finds null versions that are not current. The result is stable only under [#lockHeads].
  public static Future<Map<BucketKey, VersionRef>> findNoncurrentNulls(
      SqlClient tx, Stream<BucketKey> keys) {
    return Database.run(tx, FIND_NONCURRENT_NULLS, sortedKeyParameters(keys))
        .map(rows -> requireRequestedRows(rows, "version"))
        .map(rows -> {
          var versions = new HashMap<BucketKey, VersionRef>();
          rows.forEach(row ->
              versions.put(
                  new BucketKey(row.getString("name"), row.getString("key")), toVersionRef(row)));
          return versions;
        });
  }

  static Future<?> replaceHeads(SqlClient tx, UnnestParameters heads) {
    return heads.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, REPLACE_HEADS, heads.values());
  }

  /// Marks versions as noncurrent.
  ///
  /// @param deleted the versions that the transaction releases next
  static Future<Void> supersede(SqlClient tx, List<UUID> versions, List<UUID> deleted) {
    return versions.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, SUPERSEDE, versions.toArray(UUID[]::new), deleted.toArray(UUID[]::new))
            .mapEmpty();
  }

  /// Returns the client-visible id from a version row that includes the bucket's `versioning`
  /// column.
  static @Nullable String publicId(Row row) {
    return VersioningMode.fromStatus(row.getString("versioning")) == VersioningMode.NEVER
        ? null
        : formatId(row);
  }

  /// Maps a row of [#FIND_VERSIONS].
  static CommitResult toCommitResult(Row row) {
    var versionId = SqlIds.hex(row.getUUID("version_id"));
    return new CommitResult(versionId, row.getLong("seq"), toObjectInfo(row), publicId(row));
  }

  static String formatId(Row row) {
    return VersioningMode.formatId(
        row.getUUID("version_id"),
        row.getBoolean("null_version"),
        row.getJsonObject("attributes").getString(ImportAttributes.ID));
  }

  private static Object[] sortedKeyParameters(Stream<BucketKey> keys) {
    var params = new UnnestParameters(TEXT, TEXT);
    keys.distinct()
        .sorted(
            Comparator.comparing(BucketKey::bucket)
                .thenComparing(BucketKey::key, Utf8Order.COMPARATOR))
        .forEach(key -> params.add(key.bucket(), key.key()));
    return params.values();
  }

  public record BucketKey(String bucket, String key) {}

  static UnnestParameters newHeadParameters() {
    return new UnnestParameters(INT, TEXT, ID, LONG, TEXT, TIME, BOOL, BOOL);
  }

  static void addHead(UnnestParameters params, ChangeSequencer.NewVersion newVersion) {
    var info = newVersion.info();
    params.add(
        newVersion.bucketId(),
        newVersion.key(),
        newVersion.versionId(),
        info.sizeBytes(),
        DigestColumns.etag(info, newVersion.versionId()),
        truncateToMicros(info).created().atOffset(ZoneOffset.UTC),
        newVersion.marker(),
        newVersion.nullVersion());
  }

  /// Truncates the creation time to PostgreSQL's precision.
  public static ObjectInfo truncateToMicros(ObjectInfo info) {
    return new ObjectInfo(
        info.sizeBytes(),
        info.etag(),
        info.contentType(),
        info.headers(),
        info.metadata(),
        truncateToMicros(info.created()),
        info.attributes());
  }

  static Instant truncateToMicros(Instant time) {
    return time.truncatedTo(ChronoUnit.MICROS);
  }

  public static ObjectInfo toObjectInfo(Row row) {
    return new ObjectInfo(
        row.getLong("size_bytes"),
        DigestColumns.reveal(row.getString("etag")),
        row.getString("content_type"),
        toStringMap(row.getJsonObject("headers")),
        toStringMap(row.getJsonObject("metadata")),
        row.getOffsetDateTime("created").toInstant(),
        toStringMap(row.getJsonObject("attributes")));
  }

  /// Maps a row with [#REPORTED_CLASS], which takes the place of the stored header.
  static ObjectInfo toReportedInfo(Row row) {
    var info = toObjectInfo(row);
    var reported = row.getString("reported_class");
    if (Objects.equals(reported, info.headers().get(StoredHeaders.STORAGE_CLASS))) {
      return info;
    }
    var headers = new HashMap<>(info.headers());
    headers.compute(StoredHeaders.STORAGE_CLASS, (_, _) -> reported);
    return info.withHeaders(headers);
  }

  public static Map<String, String> toStringMap(JsonObject json) {
    return DigestColumns.reveal(json);
  }
}
