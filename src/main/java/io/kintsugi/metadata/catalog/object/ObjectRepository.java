package io.kintsugi.metadata.catalog.object;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Looks up object versions and their segments for reads.
public final class ObjectRepository {
  private static final String COLUMNS =
      ObjectRowMapper.VERSION_COLUMNS + ObjectRowMapper.REPORTED_CLASS;

  private static final String FIND_CURRENT =
      "SELECT b.bucket_id, b.versioning, "
          + COLUMNS
          + " FROM bucket b"
          + " LEFT JOIN object o ON o.bucket_id = b.bucket_id AND o.key = $2"
          + " LEFT JOIN version v ON v.version_id = o.version_id WHERE b.name = $1"
          + unlessFound("require_key(b.bucket_id, $2)");

  private static final String FIND_BY_ID =
      "SELECT b.bucket_id, b.versioning, "
          + COLUMNS
          + " FROM bucket b LEFT JOIN version v ON v.version_id = $3 AND v.key = $2"
          + " AND v.bucket_id = b.bucket_id AND v.deleted_seq IS NULL WHERE b.name = $1";

  private static final String FIND_BY_IMPORTED_ID =
      FIND_BY_ID.replace("v.version_id = $3", ObjectRowMapper.IMPORTED_ID + " = $3")
          + unlessFound("require_version(b.bucket_id, $2, $3)");

  /// Finds data until it is collected, even if its version and its bucket have been deleted. The
  /// owner may have another key than the reader.
  private static final String FIND_OWNER =
      """
      SELECT b.bucket_id, b.versioning, %s FROM (SELECT) always
        LEFT JOIN version v ON v.version_id = $1 AND (
          holds_data(v) OR v.deleted_seq IS NULL OR v.retained OR EXISTS (
          SELECT FROM segment WHERE write_id = $1 AND NOT retired AND NOT restriped
          UNION ALL
          SELECT FROM segment WHERE owner_id = $1 AND owner_id <> write_id AND NOT retired AND NOT restriped))
        LEFT JOIN bucket b ON b.bucket_id = v.bucket_id
      """
          .formatted(COLUMNS);

  private static final String FIND_KEPT =
      FIND_BY_ID.replace(
          "v.deleted_seq IS NULL",
          "v.retained AND v.attributes ->> 'import:kept' IS NOT NULL"
              + " AND NOT is_of_former_bucket(v.bucket_id, v.created, v.committed)");

  private static final String FIND_NULL_VERSION =
      "SELECT b.bucket_id, b.versioning, "
          + COLUMNS
          + " FROM bucket b LEFT JOIN LATERAL ("
          + "SELECT c.* FROM object o JOIN version c USING (version_id)"
          + " WHERE o.bucket_id = b.bucket_id AND o.key = $2 AND o.null_version"
          + " UNION ALL SELECT p.* FROM version p"
          + " WHERE p.bucket_id = b.bucket_id AND p.key = $2 AND p.noncurrent AND p.null_version"
          + ") v ON true WHERE b.name = $1"
          + unlessFound("require_key(b.bucket_id, $2)");

  /// A longer range can span dozens of parts, and up to 80,000 shards.
  private static final long WIDE_RANGE_BYTES = 128L << 20;

  /// The segments of a longer range can take 40 MB while they are loaded, so such loads take turns.
  private static final long HUGE_RANGE_BYTES = 2L << 30;

  private record Span(long first, long last) {
    Span within(long sizeBytes) {
      return new Span(Math.max(first, -1), Math.min(last, sizeBytes));
    }

    /// The segments must be consecutive.
    boolean isCoveredBy(List<Segment> segments, long sizeBytes) {
      long from = Math.max(first, 0);
      long to = Math.min(last, sizeBytes - 1);
      return from > to
          || (!segments.isEmpty()
              && segments.getFirst().offset() <= from
              && segments.getLast().offset() + segments.getLast().sizeBytes() > to);
    }

    boolean overlaps(Segment segment) {
      return segment.offset() + segment.sizeBytes() > first && segment.offset() <= last;
    }
  }

  private final Database db;
  private final KeyedSerialExecutor hugeLoads = new KeyedSerialExecutor();
  private final RequestBatcher<String, List<Row>> currentVersions;
  private final RequestBatcher<String, List<Row>> currentHeads;

  /// Concurrent reads of a large version share one query, so that they take one connection.
  private final RequestBatcher<Span, List<Segment>> wideSpans =
      new RequestBatcher<>(this::findSpans);

  public ObjectRepository(Database db) {
    this.db = db;
    currentVersions =
        new RequestBatcher<>(
            (bucket, keys) -> CurrentVersionQuery.findWithSegment(db, bucket, keys));
    currentHeads =
        new RequestBatcher<>(
            (bucket, keys) -> CurrentVersionQuery.findWithPartSizes(db, bucket, keys));
  }

  /// Returns a condition that runs a check for lost rows if the lookup has not found its key.
  private static String unlessFound(String check) {
    return " AND CASE WHEN (v.bucket_id, v.key) = (b.bucket_id, $2) THEN true ELSE %s END"
        .formatted(check);
  }

  public Future<ObjectEntry> find(FindObject request) {
    var bucket = request.bucket();
    var key = request.key();
    var dataId = request.dataId();
    if (dataId != null) {
      return db.query(FIND_OWNER, SqlIds.uuid(dataId))
          .compose(rows -> toEntry(request, requireVersion(rows, bucket, key, dataId), null));
    }
    if (request.versionId() == null && SqlIds.isStorable(bucket) && SqlIds.isStorable(key)) {
      return currentVersions
          .submit(bucket, key)
          .compose(rows -> {
            var row = requireVersion(rows, bucket, key, null);
            return toEntry(request, row, SegmentRowMapper.fromArrays(row));
          })
          .compose(entry -> SupersededVersionCheck.require(db, bucket, entry.info(), entry));
    }
    return findVersion(bucket, key, request.versionId())
        .compose(row -> toEntry(request, row, null));
  }

  /// @param segment a segment as large as the version, or null
  private Future<ObjectEntry> toEntry(FindObject request, Row row, @Nullable Segment segment) {
    var info = ObjectRowMapper.toReportedInfo(row);
    // Ciphertext is longer than the version, so it may continue in another segment.
    var segments =
        segment == null || EncryptionMetadata.isEncrypted(info.headers())
            ? findSegments(row, info, request.range())
            : Future.succeededFuture(List.of(segment));
    var dataId = row.getUUID("data_id");
    return segments.map(found ->
        new ObjectEntry(
            request.bucket(),
            request.key(),
            SqlIds.hex(row.getUUID("version_id")),
            info,
            found,
            ObjectRowMapper.publicId(row),
            dataId == null ? null : SqlIds.hex(dataId)));
  }

  /// Loads only the segments in the range, since an object can have 10,000 parts.
  private Future<List<Segment>> findSegments(Row row, ObjectInfo info, @Nullable ByteRange range) {
    var owner = requireNonNullElse(row.getUUID("data_id"), row.getUUID("version_id"));
    var span = storedSpan(row, info, range);
    boolean large = info.sizeBytes() > WIDE_RANGE_BYTES;
    long storedBytes = EncryptionMetadata.storedBytes(info);
    var segments =
        Math.min(span.last(), info.sizeBytes()) - span.first() > WIDE_RANGE_BYTES
            ? wideSpans.submit(owner.toString(), span.within(storedBytes))
            : SegmentRowMapper.findByOwner(db, owner, span.first(), span.last(), large);
    return segments.compose(found ->
        span.isCoveredBy(found, storedBytes)
            ? Future.succeededFuture(found)
            : SegmentRowMapper.segmentMissing(db, owner));
  }

  private Future<List<List<Segment>>> findSpans(String owner, List<Span> spans) {
    long first = spans.stream().mapToLong(Span::first).min().orElseThrow();
    long last = spans.stream().mapToLong(Span::last).max().orElseThrow();
    Supplier<Future<List<Segment>>> load =
        () -> SegmentRowMapper.findByOwner(db, UUID.fromString(owner), first, last, true);
    return (last - first > HUGE_RANGE_BYTES ? hugeLoads.submit(load) : load.get())
        .map(all ->
            spans.stream().map(span -> all.stream().filter(span::overlaps).toList()).toList());
  }

  private static Span storedSpan(Row row, ObjectInfo info, @Nullable ByteRange range) {
    if (range == null || !range.hasBounds()) {
      return new Span(-1, Long.MAX_VALUE);
    }
    @Nullable Long suffix = range.suffixBytes();
    long first =
        suffix == null
            ? requireNonNullElse(range.first(), -1L)
            : row.getLong("size_bytes") - suffix;
    long last = requireNonNullElse(range.last(), Long.MAX_VALUE);
    if (EncryptionMetadata.isEncrypted(info.headers())) {
      var stored = EncryptionMetadata.layout(info).widen(first, last);
      return new Span(stored.offset(), stored.offset() + stored.lengthBytes() - 1);
    }
    return new Span(first, last);
  }

  public Future<ObjectHead> head(HeadObject request) {
    var bucket = request.bucket();
    var key = request.key();
    Function<Row, ObjectHead> toHead =
        row -> toHead(bucket, row, ObjectRowMapper.toReportedInfo(row));
    return request.versionId() == null && SqlIds.isStorable(bucket) && SqlIds.isStorable(key)
        ? findCurrentHead(bucket, key)
            .map(toHead)
            .compose(head -> SupersededVersionCheck.require(db, bucket, head.info(), head))
        : findVersion(bucket, key, request.versionId()).map(toHead);
  }

  private Future<Row> findCurrentHead(String bucket, String key) {
    return currentHeads
        .submit(bucket, key)
        .map(rows -> requireVersion(rows, bucket, key, null))
        .compose(row ->
            row.getValue("part_sizes") == null
                ? findVersion(bucket, key, null)
                : Future.succeededFuture(row));
  }

  static ObjectHead toHead(String bucket, Row row, ObjectInfo info) {
    return new ObjectHead(
        bucket,
        row.getString("key"),
        SqlIds.hex(row.getUUID("version_id")),
        info,
        List.of(row.getArrayOfLongs("part_sizes")),
        ObjectRowMapper.publicId(row));
  }

  private Future<Row> findVersion(String bucket, String key, @Nullable String versionId) {
    var keptId = versionId == null ? null : SqlIds.uuidOrNull(versionId);
    // See CurrentVersionQuery for how a lookup can return another key.
    return findVersion(db::query, bucket, key, versionId)
        .recover(cause ->
            keptId != null && KintsugiException.from(cause).is(FailureReason.VERSION)
                ? db.query(FIND_KEPT, bucket, key, keptId)
                    .map(rows -> requireVersion(rows, bucket, key, versionId))
                : Future.failedFuture(cause))
        .compose(row ->
            key.equals(row.getString("key"))
                ? Future.succeededFuture(row)
                : db.reportDamage("an object refers to another object's version"));
  }

  /// Fails with NOT_FOUND unless the version exists and is not a delete marker.
  static Future<Row> findVersion(
      BiFunction<String, Object[], Future<RowSet<Row>>> query,
      String bucket,
      String key,
      @Nullable String versionId) {
    if (!SqlIds.isStorable(bucket)) {
      return Future.failedFuture(CatalogErrors.bucketNotFound("(invalid name)"));
    }
    if (!SqlIds.isStorable(key)) {
      return Future.failedFuture(keyNotFound(bucket, key));
    }
    return queryVersion(query, bucket, key, versionId)
        .map(rows -> requireVersion(rows, bucket, key, versionId));
  }

  private static Row requireVersion(
      Iterable<Row> rows, String bucket, String key, @Nullable String versionId) {
    var iterator = rows.iterator();
    if (!iterator.hasNext()) {
      throw CatalogErrors.bucketNotFound(bucket);
    }
    var row = iterator.next();
    if (row.getUUID("version_id") == null) {
      throw versionId == null ? keyNotFound(bucket, key) : versionNotFound(bucket, key, versionId);
    }
    if (row.getBoolean("marker")) {
      throw deleteMarkerFailure(row, bucket, key, versionId != null);
    }
    return row;
  }

  private static Future<RowSet<Row>> queryVersion(
      BiFunction<String, Object[], Future<RowSet<Row>>> query,
      String bucket,
      String key,
      @Nullable String versionId) {
    if (versionId == null) {
      return query.apply(FIND_CURRENT, new Object[] {bucket, key});
    }
    if (versionId.equals(VersioningMode.NULL_ID)) {
      return query.apply(FIND_NULL_VERSION, new Object[] {bucket, key});
    }
    if (!ImportAttributes.isVersionId(versionId)) {
      return Future.failedFuture(versionNotFound(bucket, key, versionId));
    }
    var id = SqlIds.uuidOrNull(versionId);
    var byImportedId = new Object[] {bucket, key, versionId};
    if (id == null) {
      return query.apply(FIND_BY_IMPORTED_ID, byImportedId);
    }
    return query
        .apply(FIND_BY_ID, new Object[] {bucket, key, id})
        .compose(rows ->
            rows.size() > 0 && rows.iterator().next().getUUID("version_id") == null
                ? query.apply(FIND_BY_IMPORTED_ID, byImportedId)
                : Future.succeededFuture(rows));
  }

  private static KintsugiException deleteMarkerFailure(
      Row row, String bucket, String key, boolean requestedById) {
    var markerId = ObjectRowMapper.formatId(row);
    return KintsugiException.of(
            FailureCode.NOT_FOUND,
            requestedById
                ? "Version "
                    + markerId
                    + " of object "
                    + key
                    + " in bucket "
                    + bucket
                    + " is a delete marker"
                : "Object "
                    + key
                    + " does not exist in bucket "
                    + bucket
                    + ": its current version is a delete marker",
            requestedById ? FailureReason.DELETE_MARKER : FailureReason.KEY)
        .withDetails(
            Map.of(
                "marker",
                markerId,
                "created",
                row.getOffsetDateTime("created").toInstant().toString()));
  }

  public static KintsugiException keyNotFound(String bucket, String key) {
    return KintsugiException.notFound(
        "Object " + key + " does not exist in bucket " + bucket, FailureReason.KEY);
  }

  private static KintsugiException versionNotFound(String bucket, String key, String versionId) {
    return KintsugiException.notFound(
        "Version " + versionId + " of object " + key + " does not exist in bucket " + bucket,
        FailureReason.VERSION);
  }
}
