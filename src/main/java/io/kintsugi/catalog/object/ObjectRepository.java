package io.kintsugi.catalog.object;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.catalog.bucket.VersioningMode;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.catalog.CatalogContract.Wanted;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Looks up object versions and their segments for reads.
public final class ObjectRepository {
  private static final String CURRENT =
      "SELECT b.bucket_id, b.versioning, "
          + ObjectRowMapper.VERSION_COLUMNS
          + " FROM bucket b"
          + " LEFT JOIN object o ON o.bucket_id = b.bucket_id AND o.key = $2"
          + " LEFT JOIN version v ON v.version_id = o.version_id WHERE b.name = $1";

  private static final String NAMED =
      "SELECT b.bucket_id, b.versioning, "
          + ObjectRowMapper.VERSION_COLUMNS
          + " FROM bucket b LEFT JOIN version v ON v.version_id = $3 AND v.key = $2"
          + " AND v.bucket_id = b.bucket_id AND v.died_at IS NULL WHERE b.name = $1";

  private static final String NAMED_NULL =
      "SELECT b.bucket_id, b.versioning, "
          + ObjectRowMapper.VERSION_COLUMNS
          + " FROM bucket b LEFT JOIN LATERAL ("
          + "SELECT c.* FROM object o JOIN version c USING (version_id)"
          + " WHERE o.bucket_id = b.bucket_id AND o.key = $2 AND o.null_version"
          + " UNION ALL SELECT p.* FROM version p"
          + " WHERE p.bucket_id = b.bucket_id AND p.key = $2 AND p.past AND p.null_version"
          + ") v ON true WHERE b.name = $1";

  private final Database db;

  public ObjectRepository(Database db) {
    this.db = db;
  }

  public Future<ObjectEntry> find(FindObject request) {
    return version(request.bucket(), request.key(), request.versionId())
        .compose(row ->
            segments(row, request.wanted())
                .map(segments ->
                    new ObjectEntry(
                        request.bucket(),
                        request.key(),
                        SqlIds.hex(row.getUUID("version_id")),
                        ObjectRowMapper.info(row),
                        segments,
                        ObjectRowMapper.publicId(row))));
  }

  /// Loads only the segments in the range, since an object can have 10,000 parts.
  private Future<List<Segment>> segments(Row row, @Nullable Wanted wanted) {
    var owner = row.getUUID("version_id");
    if (wanted == null) {
      return db.segments(owner, -1, Long.MAX_VALUE);
    }
    @Nullable Long suffix = wanted.suffixBytes();
    long first =
        suffix == null
            ? requireNonNullElse(wanted.first(), -1L)
            : row.getLong("size_bytes") - suffix;
    return db.segments(owner, first, requireNonNullElse(wanted.last(), Long.MAX_VALUE));
  }

  public Future<ObjectHead> head(HeadObject request) {
    return version(request.bucket(), request.key(), request.versionId())
        .map(row ->
            new ObjectHead(
                request.bucket(),
                request.key(),
                SqlIds.hex(row.getUUID("version_id")),
                ObjectRowMapper.info(row),
                List.of(row.getArrayOfLongs("part_sizes")),
                ObjectRowMapper.publicId(row)));
  }

  private Future<Row> version(String bucket, String key, @Nullable String versionId) {
    if (!SqlIds.isSound(bucket)) {
      return Future.failedFuture(SqlIds.noBucket("(invalid name)"));
    }
    if (!SqlIds.isSound(key)) {
      return Future.failedFuture(noKey(bucket, key));
    }
    return rows(bucket, key, versionId)
        .map(found -> {
          if (found.size() == 0) {
            throw SqlIds.noBucket(bucket);
          }
          var row = found.iterator().next();
          if (row.getUUID("version_id") == null) {
            throw versionId == null ? noKey(bucket, key) : noVersion(bucket, key, versionId);
          }
          if (row.getBoolean("marker")) {
            throw marked(row, bucket, key, versionId != null);
          }
          return row;
        });
  }

  private Future<RowSet<Row>> rows(String bucket, String key, @Nullable String versionId) {
    if (versionId == null) {
      return db.query(CURRENT, bucket, key);
    }
    if (versionId.equals(VersioningMode.NULL_ID)) {
      return db.query(NAMED_NULL, bucket, key);
    }
    var named = SqlIds.uuidOrNull(versionId);
    return named == null
        ? Future.failedFuture(noVersion(bucket, key, versionId))
        : db.query(NAMED, bucket, key, named);
  }

  private static KintsugiException marked(Row row, String bucket, String key, boolean named) {
    var markerId = VersioningMode.anyId(row.getUUID("version_id"), row.getBoolean("null_version"));
    return new KintsugiException(
        FailureCode.NOT_FOUND,
        named
            ? "Version " + markerId + " of object " + key + " in bucket " + bucket + " is a delete marker"
            : "Object " + key + " does not exist in bucket " + bucket + ": its current version is a delete marker",
        Map.of(
            "what",
            named ? "delete-marker" : "key",
            "marker",
            markerId,
            "created",
            row.getOffsetDateTime("created").toInstant().toString()));
  }

  public static KintsugiException noKey(String bucket, String key) {
    return SqlIds.notFound("key", "Object " + key + " does not exist in bucket " + bucket);
  }

  private static KintsugiException noVersion(String bucket, String key, String versionId) {
    return SqlIds.notFound("version", "Version " + versionId + " of object " + key + " does not exist in bucket " + bucket);
  }
}
