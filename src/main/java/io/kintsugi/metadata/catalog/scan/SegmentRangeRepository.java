package io.kintsugi.metadata.catalog.scan;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DataName;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DataNames;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DescribeObjects;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DescribedObject;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DescribedObjects;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.ListDataNames;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.ListRange;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.RecordSegmentsVerified;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentIds;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentRange;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentRanges;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentSource;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SplitSegments;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.scan.ScanTarget;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.vertx.core.Future;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Finds the segments of incremental and targeted scans. Every query reads an index range, so its
/// cost does not depend on the size of the store.
///
/// A position is a key for a target, and otherwise a creation time in microseconds followed by a
/// write id. Both sort as text.
public final class SegmentRangeRepository {
  private static final int ROWS_PER_SPLIT = 50_000;
  private static final int IDS_PER_PAGE = 1_100;
  private static final int MAX_NAMES = 100;
  private static final int TIME_DIGITS = 19;
  private static final UUID MIN_UUID = new UUID(0, 0);

  /// Sorts at or after every key.
  private static final String MAX_KEY = Character.toString(Character.MAX_CODE_POINT).repeat(256);

  /// Each row weighs its size plus 1 MiB, and a range holds 1 GiB of weight.
  private static final String SPLIT =
      """
      SELECT max(place COLLATE "C"), sum(objects)::bigint, sum(bytes)::bigint, count(*)
        FROM (SELECT *, div(sum(bytes + 1048576) OVER (ORDER BY place COLLATE "C"), 1073741824) AS n
                FROM (SOURCE) source) numbered
       GROUP BY n ORDER BY n
      """;

  private static final String SPLIT_CHANGES =
      SPLIT.replace(
          "SOURCE",
          """
          SELECT lpad((extract(epoch FROM created) * 1000000)::bigint::text, 19, '0')
                   || write_id::text AS place,
                 (ordinal = 0)::int AS objects, size_bytes AS bytes
            FROM segment WHERE live AND (created, write_id) > ($1, $2)
           ORDER BY created, write_id LIMIT $3
          """);

  private static final String LIST_CHANGES =
      """
      WITH found AS MATERIALIZED (
        SELECT write_id FROM segment
         WHERE live AND (created, write_id) > ($1, $2) AND (created, write_id) <= ($3, $4))
      SELECT write_id FROM found WHERE write_id > $5 ORDER BY write_id LIMIT $6
      """;

  /// The first `MAX` keys that have a live or retained version.
  private static final String TARGET_KEYS =
      """
      (SELECT bucket_id, key FROM object %1$s) UNION
      (SELECT DISTINCT ON (key) bucket_id, key FROM retained_version %1$s) ORDER BY key LIMIT MAX
      """
          .formatted(
              "WHERE bucket_id = (SELECT bucket_id FROM bucket WHERE name = $1)"
                  + " AND key >= $2 AND key > $3 AND key <= $4 ORDER BY key LIMIT MAX");

  /// The versions of key `o` that match the version id `$5`, if any.
  private static final String TARGET_VERSIONS =
      """
      SELECT version_id, size_bytes FROM (
        SELECT version_id, size_bytes, marker, null_version FROM object
         WHERE bucket_id = o.bucket_id AND key = o.key
        UNION ALL
        SELECT version_id, size_bytes, marker, false FROM retained_version r JOIN version USING (version_id)
         WHERE r.bucket_id = o.bucket_id AND r.key = o.key
        UNION ALL
        SELECT version_id, size_bytes, marker, null_version FROM version
         WHERE noncurrent AND bucket_id = o.bucket_id AND key = o.key) x
       WHERE NOT marker AND ($5::text IS NULL OR ($5 = 'null' AND null_version)
                             OR $5 = replace(version_id::text, '-', ''))
      """;

  private static final String SPLIT_TARGET =
      SPLIT.replace(
          "SOURCE",
          "SELECT o.key AS place, v.* FROM ("
              + TARGET_KEYS.replace("MAX", "$6")
              + ") o,"
              + " LATERAL (SELECT count(*) AS objects, coalesce(sum(size_bytes), 0) AS bytes FROM ("
              + TARGET_VERSIONS
              + ") y) v");

  private static final String LIST_TARGET =
      "WITH found AS MATERIALIZED (SELECT DISTINCT s.write_id FROM ("
          + TARGET_KEYS.replace("MAX", "ALL")
          + ") o, LATERAL ("
          + TARGET_VERSIONS
          + """
          ) v, LATERAL (SELECT %s AS id OFFSET 0) data, LATERAL (
            SELECT write_id FROM segment WHERE live AND write_id = data.id
            UNION
            SELECT write_id FROM segment
             WHERE live AND owner_id = data.id AND owner_id <> write_id) s)
          SELECT write_id FROM found WHERE write_id > $6 ORDER BY write_id LIMIT $7
          """
              .formatted(SegmentSql.ownerOf("v.version_id"));

  /// Skips locked rows, so that it neither waits for nor deadlocks with a heal or delete.
  private static final String RECORD_VERIFIED =
      """
      UPDATE segment SET verified = greatest(verified, $2) WHERE write_id = ANY(ARRAY(
        SELECT write_id FROM segment WHERE write_id = ANY($1::uuid[])
           FOR NO KEY UPDATE SKIP LOCKED))
      """;

  private static final String DESCRIBE =
      """
      SELECT bucket_label(b) AS name, coalesce(n.key, v.key), coalesce(n.version_id, v.version_id),
             coalesce(n.null_version, v.null_version), v.size_bytes, coalesce(n.etag, v.etag),
             coalesce(n.created, v.created)
        FROM segment s JOIN version v ON v.version_id = s.owner_id JOIN bucket b USING (bucket_id) %s
       WHERE s.write_id = ANY($1::uuid[])
      """
          .formatted(SegmentSql.JOIN_NAME);

  private static final String LIST_NAMES =
      """
      SELECT n.key, n.version_id FROM unnest($2::text[], $3::text[]) AS target(first_key, last_key),
             data_names((SELECT owner_id FROM segment WHERE write_id = $1), $4, first_key, last_key) n
       LIMIT 10 * $4
      """;

  private record ChangePosition(OffsetDateTime created, UUID writeId) {
    static ChangePosition parse(SegmentSource source, String position) {
      if (position.isEmpty()) {
        var since = Objects.requireNonNullElse(source.since(), Instant.EPOCH);
        return new ChangePosition(since.atOffset(ZoneOffset.UTC), MIN_UUID);
      }
      long micros = Long.parseLong(position.substring(0, TIME_DIGITS));
      return new ChangePosition(
          Instant.EPOCH.plus(micros, ChronoUnit.MICROS).atOffset(ZoneOffset.UTC),
          UUID.fromString(position.substring(TIME_DIGITS)));
    }
  }

  private final Database db;

  public SegmentRangeRepository(Database db) {
    this.db = db;
  }

  public Future<SegmentRanges> split(SplitSegments request) {
    var target = request.source().target();
    if (target == null) {
      var after = ChangePosition.parse(request.source(), request.after());
      return split(SPLIT_CHANGES, after.created(), after.writeId(), (long) ROWS_PER_SPLIT);
    }
    var first = firstKey(target);
    if (!SqlIds.isStorable(target.bucket() + first + target.versionId())) {
      return Future.succeededFuture(new SegmentRanges(List.of(), false));
    }
    return split(
        SPLIT_TARGET,
        target.bucket(),
        first,
        request.after(),
        lastKey(target),
        target.versionId(),
        (long) ROWS_PER_SPLIT);
  }

  private Future<SegmentRanges> split(String sql, @Nullable Object... values) {
    return db.query(sql, values)
        .map(rows ->
            new SegmentRanges(
                SqlRows.map(
                    rows,
                    row -> new SegmentRange(row.getString(0), row.getLong(1), row.getLong(2))),
                rows.stream().mapToLong(row -> row.getLong(3)).sum() == ROWS_PER_SPLIT));
  }

  private static String firstKey(ScanTarget target) {
    return Objects.requireNonNullElse(
        target.object(), Objects.requireNonNullElse(target.prefix(), ""));
  }

  private static String lastKey(ScanTarget target) {
    return target.object() == null ? firstKey(target) + MAX_KEY : firstKey(target);
  }

  public Future<DataNames> listNames(ListDataNames request) {
    var targets =
        request.targets().isEmpty()
            ? List.of(new ScanTarget("", null, null, null))
            : request.targets().stream().filter(one -> SqlIds.isStorable(firstKey(one))).toList();
    return db.query(
            LIST_NAMES,
            SqlIds.uuid(request.writeId()),
            targets.stream().map(SegmentRangeRepository::firstKey).toArray(String[]::new),
            targets.stream().map(SegmentRangeRepository::lastKey).toArray(String[]::new),
            MAX_NAMES + 1)
        .map(rows -> {
          var names =
              rows.stream()
                  .map(row -> new DataName(row.getString(0), SqlIds.hex(row.getUUID(1))))
                  .distinct()
                  .toList();
          return new DataNames(names.stream().limit(MAX_NAMES).toList(), names.size() > MAX_NAMES);
        });
  }

  public Future<SegmentIds> list(ListRange request) {
    var afterId = request.afterWriteId() == null ? MIN_UUID : SqlIds.uuid(request.afterWriteId());
    var target = request.source().target();
    if (target != null) {
      return list(
          LIST_TARGET,
          target.bucket(),
          firstKey(target),
          request.after(),
          request.until(),
          target.versionId(),
          afterId,
          (long) IDS_PER_PAGE);
    }
    var after = ChangePosition.parse(request.source(), request.after());
    var until = ChangePosition.parse(request.source(), request.until());
    return list(
        LIST_CHANGES,
        after.created(),
        after.writeId(),
        until.created(),
        until.writeId(),
        afterId,
        (long) IDS_PER_PAGE);
  }

  private Future<SegmentIds> list(String sql, @Nullable Object... values) {
    return db.query(sql, values)
        .map(rows ->
            new SegmentIds(
                SqlRows.map(rows, row -> SqlIds.hex(row.getUUID(0))), rows.size() == IDS_PER_PAGE));
  }

  public Future<EmptyResponse> recordVerified(RecordSegmentsVerified request) {
    CatalogErrors.requireAtMost(IDS_PER_PAGE, request.writeIds(), "segments");
    var ids = request.writeIds().stream().map(SqlIds::uuid).toArray(UUID[]::new);
    return db.query(RECORD_VERIFIED, ids, request.at().atOffset(ZoneOffset.UTC))
        .map(_ -> new EmptyResponse());
  }

  public Future<DescribedObjects> describe(DescribeObjects request) {
    CatalogErrors.requireAtMost(IDS_PER_PAGE, request.writeIds(), "segments");
    var ids = request.writeIds().stream().map(SqlIds::uuid).toArray(UUID[]::new);
    return db.query(DESCRIBE, (Object) ids)
        .map(rows ->
            new DescribedObjects(
                SqlRows.map(
                    rows,
                    row ->
                        new DescribedObject(
                            row.getString(0),
                            row.getString(1),
                            row.getBoolean(3) ? "null" : SqlIds.hex(row.getUUID(2)),
                            row.getLong(4),
                            DigestColumns.reveal(row.getString(5)),
                            row.getOffsetDateTime(6).toInstant()))));
  }
}
