package io.kintsugi.catalog.object;

import io.kintsugi.catalog.bucket.VersioningMode;
import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.AdvisoryLocks;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlKeyOrder;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.object.CommitDecision.Head;
import io.kintsugi.contract.model.ObjectInfo;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlClient;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Shared statements and row mapping for the `version` and `object` tables. A *head* is a row of
/// `object`, which points to the current version of a key.
public final class ObjectRowMapper {
  static final String VERSION_COLUMNS =
      "v.version_id, v.seq, v.size_bytes, v.etag, v.content_type, v.headers, v.metadata,"
          + " v.created, v.part_sizes, v.key, v.marker, v.null_version";

  static final String FIND_VERSIONS =
      "SELECT "
          + VERSION_COLUMNS
          + ", b.name, b.versioning FROM version v LEFT JOIN bucket b USING (bucket_id)"
          + " WHERE v.version_id = ANY($1::uuid[])";

  /// Locks the existing heads of keys `$2` in buckets `$1`, in the given order. The locking
  /// subquery forces one index lookup per key.
  public static final String LOCK_HEADS =
      "SELECT u.bucket AS name, o.key, o.version_id, o.etag, o.marker, o.null_version"
          + " FROM unnest($1::text[], $2::text[]) AS u(bucket, key), LATERAL ("
          + "SELECT h.key, h.version_id, h.etag, h.marker, h.null_version FROM object h"
          + " WHERE h.bucket_id = (SELECT b.bucket_id FROM bucket b WHERE b.name = u.bucket)"
          + " AND h.key = u.key FOR UPDATE OF h) o";

  private static final String PAST_NULLS =
      "SELECT u.bucket AS name, v.key, v.version_id, v.etag, v.marker, v.null_version"
          + " FROM unnest($1::text[], $2::text[]) AS u(bucket, key), LATERAL ("
          + "SELECT p.* FROM version p"
          + " WHERE p.bucket_id = (SELECT b.bucket_id FROM bucket b WHERE b.name = u.bucket)"
          + " AND p.key = u.key AND p.past AND p.null_version) v";

  static final String CREATE_HEADS =
      "INSERT INTO object (bucket_id, key, version_id, size_bytes, etag, created, marker,"
          + " null_version)"
          + " SELECT * FROM unnest($1::int[], $2::text[], $3::uuid[], $4::bigint[], $5::text[],"
          + " $6::timestamptz[], $7::bool[], $8::bool[]) ON CONFLICT (bucket_id, key) DO NOTHING RETURNING version_id";

  static final String REPLACE_HEADS =
      "UPDATE object o SET version_id = u.v, size_bytes = u.s, etag = u.e, created = u.c,"
          + " marker = u.m, null_version = u.n"
          + " FROM unnest($1::int[], $2::text[], $3::uuid[], $4::bigint[], $5::text[],"
          + " $6::timestamptz[], $7::bool[], $8::bool[]) AS u(b, k, v, s, e, c, m, n)"
          + " WHERE o.bucket_id = ANY($1::int[]) AND o.key = ANY($2::text[])"
          + " AND o.bucket_id = u.b AND o.key = u.k";

  /// Marks versions as noncurrent.
  private static final String SUPERSEDE =
      "UPDATE version SET past = true WHERE version_id = ANY($1::uuid[])";

  private ObjectRowMapper() {}

  /// A bucket that cannot be deleted or change its versioning mode until the transaction ends.
  public record LockedBucket(int id, VersioningMode versioning) {}

  /// Takes shared locks on the buckets and returns those that exist.
  public static Future<Map<String, LockedBucket>> lockBuckets(SqlClient tx, Stream<String> names) {
    return Database.run(
            tx,
            "SELECT name, bucket_id, versioning FROM bucket WHERE name = ANY($1::text[])"
                + " ORDER BY name FOR KEY SHARE",
            (Object) names.distinct().toArray(String[]::new))
        .map(rows -> {
          var buckets = new HashMap<String, LockedBucket>();
          rows.forEach(row ->
              buckets.put(
                  row.getString(0),
                  new LockedBucket(row.getInteger(1), VersioningMode.of(row.getString(2)))));
          return buckets;
        });
  }

  /// Like [#lockBuckets], but with a fair lock, so that overlapping transactions cannot starve a
  /// bucket update.
  static Future<Map<String, LockedBucket>> lockBucket(SqlClient tx, String name) {
    AdvisoryLocks.share(tx, name);
    return lockBuckets(tx, Stream.of(name));
  }

  public static Head head(Row row) {
    return new Head(
        row.getUUID("version_id"),
        row.getBoolean("marker") ? null : row.getString("etag"),
        row.getBoolean("null_version"));
  }

  /// Finds null versions that are not current. The result is stable only under [#LOCK_HEADS].
  public static Future<Map<BucketKey, Head>> pastNulls(SqlClient tx, Stream<BucketKey> keys) {
    return Database.run(tx, PAST_NULLS, headsToLock(keys))
        .map(rows -> {
          var found = new HashMap<BucketKey, Head>();
          rows.forEach(row ->
              found.put(new BucketKey(row.getString("name"), row.getString("key")), head(row)));
          return found;
        });
  }

  static Future<Void> supersede(SqlClient tx, List<UUID> versions) {
    return versions.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, SUPERSEDE, (Object) versions.toArray(UUID[]::new)).mapEmpty();
  }

  /// Returns the client-visible id from a version row that includes the bucket's `versioning`
  /// column.
  static @Nullable String publicId(Row row) {
    return VersioningMode.of(row.getString("versioning"))
        .publicId(row.getUUID("version_id"), row.getBoolean("null_version"));
  }

  /// Returns the parameters of [#LOCK_HEADS] in the global lock order.
  public static Object[] headsToLock(Stream<BucketKey> keys) {
    var grid = new UnnestParameters(UnnestParameters.Type.TEXT, UnnestParameters.Type.TEXT);
    keys.distinct()
        .sorted(
            Comparator.comparing(BucketKey::bucket)
                .thenComparing(BucketKey::key, SqlKeyOrder.BY_CODE_POINT))
        .forEach(key -> grid.add(key.bucket(), key.key()));
    return grid.values();
  }

  public record BucketKey(String bucket, String key) {}

  static UnnestParameters headGrid() {
    return new UnnestParameters(
        UnnestParameters.Type.INT,
        UnnestParameters.Type.TEXT,
        UnnestParameters.Type.ID,
        UnnestParameters.Type.LONG,
        UnnestParameters.Type.TEXT,
        UnnestParameters.Type.TIME,
        UnnestParameters.Type.BOOL,
        UnnestParameters.Type.BOOL);
  }

  static void addHead(UnnestParameters grid, ChangeSequencer.Birth birth) {
    var info = birth.info();
    grid.add(
        birth.bucketId(),
        birth.key(),
        birth.versionId(),
        info.sizeBytes(),
        info.etag(),
        kept(info).created().atOffset(ZoneOffset.UTC),
        birth.marker(),
        birth.nullVersion());
  }

  /// Truncates the creation time to PostgreSQL's precision.
  public static ObjectInfo kept(ObjectInfo info) {
    return new ObjectInfo(
        info.sizeBytes(),
        info.etag(),
        info.contentType(),
        info.headers(),
        info.metadata(),
        kept(info.created()));
  }

  static Instant kept(Instant time) {
    return time.truncatedTo(ChronoUnit.MICROS);
  }

  static ObjectInfo info(Row row) {
    return new ObjectInfo(
        row.getLong("size_bytes"),
        row.getString("etag"),
        row.getString("content_type"),
        texts(row.getJsonObject("headers")),
        texts(row.getJsonObject("metadata")),
        row.getOffsetDateTime("created").toInstant());
  }

  static Map<String, String> texts(JsonObject json) {
    var texts = new HashMap<String, String>();
    json.forEach(entry -> texts.put(entry.getKey(), String.valueOf(entry.getValue())));
    return texts;
  }
}
