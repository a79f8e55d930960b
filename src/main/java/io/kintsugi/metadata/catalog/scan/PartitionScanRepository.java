package io.kintsugi.metadata.catalog.scan;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.catalog.CatalogScanContract.GetHorizon;
import io.kintsugi.contract.catalog.CatalogScanContract.Horizon;
import io.kintsugi.contract.catalog.CatalogScanContract.ListPartitions;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.PartitionList;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.SegmentRowMapper;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.Set;
import java.util.UUID;

/// Lists partitions and the shard files expected in them for the scanner, and records when they
/// were verified.
public final class PartitionScanRepository {
  private static final int MAX_PAGE_SIZE = 10_000;
  private static final Set<String> DEPTHS = Set.of("quick", "normal", "deep");
  private static final UUID MIN_UUID = new UUID(0, 0);

  /// Skip-scans the index from partition to partition instead of reading every segment.
  private static final String LIST_PARTITIONS =
      """
      WITH RECURSIVE walk AS (
        (SELECT partition_id FROM segment WHERE live AND NOT packed ORDER BY partition_id LIMIT 1)
        UNION ALL
        SELECT (SELECT s.partition_id FROM segment s
                 WHERE s.live AND NOT s.packed AND s.partition_id > walk.partition_id
                   ORDER BY s.partition_id LIMIT 1)
          FROM walk WHERE walk.partition_id IS NOT NULL
      )
      SELECT partition_id FROM walk WHERE partition_id IS NOT NULL ORDER BY partition_id
      """;

  /// Larger totals are estimated from planner statistics, so that a scan starts without a full
  /// count.
  private static final long MAX_EXACT_COUNT = 200_000;

  /// Returns a capped count and an estimate each for objects, noncurrent versions and segments,
  /// then the bytes of the counted segments and the logical bytes of all buckets.
  public static final String TOTALS =
      """
      SELECT o.n, greatest(o.n, (SELECT reltuples FROM pg_class WHERE oid = 'object'::regclass)),
             v.n, greatest(v.n, (SELECT reltuples FROM pg_class
                                  WHERE oid = 'version_noncurrent'::regclass)),
             s.n, greatest(s.n, (SELECT reltuples FROM pg_class WHERE oid = 'segment'::regclass)),
             s.bytes, (SELECT coalesce(sum(bytes + retained_bytes), 0)::bigint FROM bucket_usage)
        FROM (SELECT count(*) AS n FROM (SELECT FROM object WHERE NOT marker LIMIT $1) x) o,
             (SELECT count(*) AS n
                FROM (SELECT FROM version WHERE noncurrent AND NOT marker LIMIT $1) x) v,
             (SELECT count(*) AS n, coalesce(sum(shard_bytes * (k + m)), 0)::bigint AS bytes
                FROM (SELECT shard_bytes, k, m FROM segment WHERE live LIMIT $1) x) s
      """;

  /// A segment's timestamp is the start of its transaction, so the horizon precedes the oldest
  /// running transaction.
  private static final String HORIZON =
      "SELECT least(now(), min(xact_start)) - interval '1 us' FROM pg_stat_activity"
          + " WHERE datname = current_database() AND backend_type = 'client backend'";

  private static final String SELECT_SEGMENTS =
      "SELECT coalesce(b.name, b.deleted_name) AS bucket, b.class,"
          + " coalesce(n.key, v.key, u.key) AS key, coalesce(n.version_id, v.version_id) AS version_id,"
          + " nullif(count_names(v), 1) AS names,"
          + " coalesce(v.segments, p.segments) AS segments, s.created, "
          + SegmentRowMapper.COLUMNS;

  private static final String JOIN_LOCATIONS =
      SegmentSql.JOIN_OWNERS
          + SegmentSql.JOIN_NAME
          + " JOIN location l ON l.write_id = s.write_id ORDER BY s.write_id, l.shard_index";

  private static final String SHARDS =
      SELECT_SEGMENTS
          + " FROM (SELECT * FROM segment WHERE live AND NOT packed AND partition_id = $1 AND"
          + " write_id > $2 ORDER BY partition_id, write_id LIMIT $3) s"
          + JOIN_LOCATIONS;

  private static final String SHARDS_BY_ID =
      SELECT_SEGMENTS
          + " FROM (SELECT * FROM segment WHERE live AND write_id = ANY($1::uuid[])) s"
          + JOIN_LOCATIONS;

  private final Database db;

  public PartitionScanRepository(Database db) {
    this.db = db;
  }

  public Future<PartitionList> list(ListPartitions request) {
    var partitions = db.query(LIST_PARTITIONS);
    var totals = db.query(TOTALS, MAX_EXACT_COUNT);
    return Future.all(partitions, totals)
        .map(_ -> {
          var names =
              SqlRows.map(partitions.result(), row -> StoragePaths.partition(row.getInteger(0)));
          var row = totals.result().iterator().next();
          long segments = Math.max(1, row.getLong(4));
          return new PartitionList(
              names,
              countOrEstimate(row, 0) + countOrEstimate(row, 2),
              Math.round((double) row.getLong(6) * countOrEstimate(row, 4) / segments),
              row.getLong(7));
        });
  }

  private static long countOrEstimate(Row row, int column) {
    long counted = row.getLong(column);
    return counted < MAX_EXACT_COUNT ? counted : Math.round(row.getDouble(column + 1));
  }

  public Future<Horizon> getHorizon(GetHorizon request) {
    return db.query(HORIZON)
        .map(rows -> new Horizon(rows.iterator().next().getOffsetDateTime(0).toInstant()));
  }

  public Future<ShardRows> listShards(ListShards request) {
    CatalogErrors.requirePageSize(request.max(), 1, MAX_PAGE_SIZE);
    var after = request.afterWriteId() == null ? MIN_UUID : SqlIds.uuid(request.afterWriteId());
    int partition = parsePartition(request.partition());
    return db.inTransaction(tx -> Database.run(tx, SHARDS, partition, after, request.max() + 1L))
        .map(rows -> toPage(rows, request.max()));
  }

  public Future<ShardRows> findShards(FindShards request) {
    CatalogErrors.requireAtMost(MAX_PAGE_SIZE, request.writeIds(), "segments");
    var ids = request.writeIds().stream().map(SqlIds::uuid).toArray(UUID[]::new);
    return db.inTransaction(tx -> Database.run(tx, SHARDS_BY_ID, (Object) ids))
        .map(rows -> toPage(rows, MAX_PAGE_SIZE));
  }

  private static ShardRows toPage(RowSet<Row> rows, int max) {
    var segments = SegmentRowMapper.toSegments(rows);
    var owners = new LinkedHashMap<UUID, Row>();
    rows.forEach(row -> owners.putIfAbsent(row.getUUID("write_id"), row));
    var page = new ArrayList<SegmentRow>();
    for (var owner : owners.entrySet()) {
      if (page.size() == max) {
        return new ShardRows(page, page.getLast().segment().writeId());
      }
      var row = owner.getValue();
      page.add(
          new SegmentRow(
              row.getString("bucket"),
              row.getString("class"),
              row.getString("key"),
              SqlRows.hexOrNull(row, "version_id"),
              row.getInteger("segments"),
              withoutDeferredShards(requireNonNull(segments.get(owner.getKey()))),
              row.getOffsetDateTime("created").toInstant(),
              row.getInteger("names")));
    }
    return new ShardRows(page, null);
  }

  /// A deferred shard is neither damaged nor there to be checked.
  private static Segment withoutDeferredShards(Segment segment) {
    return segment.withLocations(
        segment.locations().stream().filter(location -> !location.deferred()).toList());
  }

  public Future<EmptyResponse> recordVerified(RecordVerified request) {
    requireDepth(request.depth());
    return db.query(
            "INSERT INTO coverage (partition_id, origin_id, depth, at) SELECT $1, o, $3, $4 FROM"
                + " unnest($2::text[]) o ORDER BY o ON CONFLICT (partition_id, origin_id, depth) DO"
                + " UPDATE SET at = greatest(coverage.at, excluded.at)",
            parsePartition(request.partition()),
            request.originIds().stream().distinct().toArray(String[]::new),
            request.depth(),
            request.at().atOffset(ZoneOffset.UTC))
        .map(_ -> new EmptyResponse());
  }

  static void requireDepth(String depth) {
    if (!DEPTHS.contains(depth)) {
      throw KintsugiException.invalid("The scan depth must be quick, normal or deep");
    }
  }

  public static int parsePartition(String name) {
    if (!StoragePaths.isPartition(name)) {
      throw KintsugiException.invalid(
          "Invalid partition '" + name + "': expected three hex digits");
    }
    return Integer.parseInt(name, 16);
  }
}
