package io.kintsugi.catalog.scan;

import static java.util.Objects.requireNonNull;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.heal.DamageReportRepository;
import io.kintsugi.catalog.object.SegmentRowMapper;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.GetHorizon;
import io.kintsugi.contract.catalog.CatalogScanContract.Horizon;
import io.kintsugi.contract.catalog.CatalogScanContract.ListExtents;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.NoteVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.format.StoragePaths;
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
  private static final int PAGE_MAX = 10_000;
  private static final Set<String> DEPTHS = Set.of("quick", "normal", "deep");
  private static final UUID BEFORE_ALL = new UUID(0, 0);

  /// Skip-scans the index from partition to partition instead of reading every segment.
  private static final String LEAVES =
      """
      WITH RECURSIVE walk AS (
        (SELECT leaf FROM segment WHERE live AND NOT packed ORDER BY leaf LIMIT 1)
        UNION ALL
        SELECT (SELECT s.leaf FROM segment s
                 WHERE s.live AND NOT s.packed AND s.leaf > walk.leaf ORDER BY s.leaf LIMIT 1)
          FROM walk WHERE walk.leaf IS NOT NULL
      )
      SELECT leaf FROM walk WHERE leaf IS NOT NULL ORDER BY leaf
      """;

  /// Larger totals are estimated from planner statistics, so that a scan starts without a full
  /// count.
  private static final long COUNTED_MAX = 200_000;

  /// Returns a capped count and an estimate each for objects, noncurrent versions and segments,
  /// then the bytes of the counted segments.
  public static final String TOTALS =
      """
      SELECT o.n, greatest(o.n, (SELECT reltuples FROM pg_class WHERE oid = 'object'::regclass)),
             v.n, greatest(v.n, (SELECT reltuples FROM pg_class
                                  WHERE oid = 'version_past'::regclass)),
             s.n, greatest(s.n, (SELECT reltuples FROM pg_class WHERE oid = 'segment'::regclass)),
             s.bytes
        FROM (SELECT count(*) AS n FROM (SELECT FROM object WHERE NOT marker LIMIT $1) x) o,
             (SELECT count(*) AS n
                FROM (SELECT FROM version WHERE past AND NOT marker LIMIT $1) x) v,
             (SELECT count(*) AS n, coalesce(sum(shard_bytes * (k + m)), 0)::bigint AS bytes
                FROM (SELECT shard_bytes, k, m FROM segment WHERE live LIMIT $1) x) s
      """;

  /// A segment's timestamp is the start of its transaction, so the horizon precedes the oldest
  /// running transaction.
  private static final String HORIZON =
      "SELECT least(now(), min(xact_start)) - interval '1 us' FROM pg_stat_activity"
          + " WHERE datname = current_database() AND backend_type = 'client backend'";

  private static final String OWNED =
      "SELECT b.name AS bucket, b.class, coalesce(v.key, u.key) AS key, v.version_id,"
          + " coalesce(v.segments, p.segments) AS segments, s.created, "
          + SegmentRowMapper.COLUMNS;

  private static final String AND_PLACES =
      DamageReportRepository.OWNERS
          + " JOIN location l ON l.write_id = s.write_id ORDER BY s.write_id, l.shard_index";

  private static final String SHARDS =
      OWNED
          + " FROM (SELECT * FROM segment WHERE live AND NOT packed AND leaf = $1 AND write_id > $2"
          + " ORDER BY leaf, write_id LIMIT $3) s"
          + AND_PLACES;

  private static final String SHARDS_BY_ID =
      OWNED
          + " FROM (SELECT * FROM segment WHERE live AND write_id = ANY($1::uuid[])) s"
          + AND_PLACES;

  private final Database db;

  public PartitionScanRepository(Database db) {
    this.db = db;
  }

  public Future<CatalogScanContract.Extents> list(ListExtents request) {
    var leaves = db.query(LEAVES);
    var totals = db.query(TOTALS, COUNTED_MAX);
    return Future.all(leaves, totals)
        .map(_ -> {
          var names = new ArrayList<String>();
          leaves.result().forEach(row -> names.add(StoragePaths.leaf(row.getInteger(0))));
          var row = totals.result().iterator().next();
          long segments = Math.max(1, row.getLong(4));
          return new CatalogScanContract.Extents(
              names,
              total(row, 0) + total(row, 2),
              Math.round((double) row.getLong(6) * total(row, 4) / segments));
        });
  }

  private static long total(Row row, int column) {
    long counted = row.getLong(column);
    return counted < COUNTED_MAX ? counted : Math.round(row.getDouble(column + 1));
  }

  public Future<Horizon> horizon(GetHorizon request) {
    return db.query(HORIZON)
        .map(rows -> new Horizon(rows.iterator().next().getOffsetDateTime(0).toInstant()));
  }

  public Future<ShardRows> shards(ListShards request) {
    if (request.max() < 1 || request.max() > PAGE_MAX) {
      throw SqlIds.invalid("max must be 1 to " + PAGE_MAX);
    }
    var after = request.afterWriteId() == null ? BEFORE_ALL : SqlIds.uuid(request.afterWriteId());
    int leaf = leaf(request.leaf());
    return db.tx(tx -> Database.run(tx, SHARDS, leaf, after, request.max() + 1L))
        .map(rows -> page(rows, request.max()));
  }

  public Future<ShardRows> find(FindShards request) {
    if (request.writeIds().size() > PAGE_MAX) {
      throw SqlIds.invalid("at most " + PAGE_MAX + " segments at once");
    }
    var ids = request.writeIds().stream().map(SqlIds::uuid).toArray(UUID[]::new);
    return db.tx(tx -> Database.run(tx, SHARDS_BY_ID, (Object) ids))
        .map(rows -> page(rows, PAGE_MAX));
  }

  private static ShardRows page(RowSet<Row> rows, int max) {
    var segments = SegmentRowMapper.read(rows);
    var owners = new LinkedHashMap<UUID, Row>();
    rows.forEach(row -> owners.putIfAbsent(row.getUUID("write_id"), row));
    var page = new ArrayList<SegmentRow>();
    for (var owner : owners.entrySet()) {
      if (page.size() == max) {
        return new ShardRows(page, page.getLast().segment().writeId());
      }
      var row = owner.getValue();
      var version = row.getUUID("version_id");
      page.add(
          new SegmentRow(
              row.getString("bucket"),
              row.getString("class"),
              row.getString("key"),
              version == null ? null : SqlIds.hex(version),
              row.getInteger("segments"),
              requireNonNull(segments.get(owner.getKey())),
              row.getOffsetDateTime("created").toInstant()));
    }
    return new ShardRows(page, null);
  }

  public Future<EmptyResponse> noteVerified(NoteVerified request) {
    requireDepth(request.depth());
    return db.query(
            "INSERT INTO coverage (leaf, origin_id, depth, at) SELECT $1, o, $3, $4"
                + " FROM unnest($2::text[]) o ORDER BY o ON CONFLICT (leaf, origin_id, depth) DO UPDATE"
                + " SET at = greatest(coverage.at, excluded.at)",
            leaf(request.leaf()),
            request.originIds().stream().distinct().toArray(String[]::new),
            request.depth(),
            request.at().atOffset(ZoneOffset.UTC))
        .map(_ -> new EmptyResponse());
  }

  static void requireDepth(String depth) {
    if (!DEPTHS.contains(depth)) {
      throw SqlIds.invalid("The scan depth must be quick, normal or deep");
    }
  }

  public static int leaf(String name) {
    if (!StoragePaths.isLeaf(name)) {
      throw SqlIds.invalid("Invalid partition '" + name + "': expected three hex digits");
    }
    return Integer.parseInt(name, 16);
  }
}
