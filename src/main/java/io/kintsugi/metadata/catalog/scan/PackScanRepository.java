package io.kintsugi.metadata.catalog.scan;

import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.PackPage;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSummaries;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSummary;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordPacksVerified;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRows;
import io.kintsugi.contract.catalog.CatalogPackContract.SummarizePacks;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Lists packs and their expected contents for the scanner, and records when they were verified.
public final class PackScanRepository {
  private static final int MAX_PAGE_SIZE = 10_000;
  private static final int MAX_SUMMARIES = 64;
  private static final HexFormat HEX = HexFormat.of();

  /// Skip-scans the index from pack to pack instead of reading every shard. A null `$3` selects all
  /// origins.
  ///
  /// The origin only starts and ends the walk. As a condition of each seek, it would make
  /// PostgreSQL read the index from the origin's first shard every time.
  private static final String LIST_PACKS =
      """
      WITH RECURSIVE walk AS (
        (SELECT origin_id, container FROM location
          WHERE container IS NOT NULL AND (origin_id, container) > (
                  greatest($1::text COLLATE "C", $3::text),
                  CASE WHEN $3::text > $1::text COLLATE "C" THEN '' ELSE $2::text END)
          ORDER BY origin_id, container LIMIT 1)
        UNION ALL
        SELECT n.origin_id, n.container FROM walk CROSS JOIN LATERAL (
          SELECT origin_id, container FROM location
           WHERE container IS NOT NULL
             AND (origin_id, container) > (walk.origin_id, walk.container)
           ORDER BY origin_id, container LIMIT 1) n
         WHERE $3::text IS NULL OR walk.origin_id = $3
      )
      SELECT origin_id, container FROM walk WHERE $3::text IS NULL OR origin_id = $3 LIMIT $4
      """;

  private static final String IN_PACKS =
      " l.origin_id = $1 AND l.container = ANY($2::text[]) AND l.state = 'durable'";

  private static final String EXPECTED =
      "SELECT l.container, min(l.origin_incarnation) AS incarnation,"
          + " max(l.origin_incarnation) AS other, max(l.at_offset + l.length) AS end_bytes,"
          + " count(*) AS records";

  /// Joins only first shards to their segments; the expected length may include dead shards because
  /// packs never shrink. Parts of incomplete uploads do not count as objects. MATERIALIZED ensures
  /// a single evaluation even without table statistics.
  private static final String SUMMARIES =
      "WITH expected AS MATERIALIZED ("
          + EXPECTED
          + " FROM location l WHERE"
          + IN_PACKS
          + """
           GROUP BY l.container
          ), first AS MATERIALIZED (
            SELECT l.container, count(*) FILTER (WHERE s.ordinal = 0
              AND NOT EXISTS (SELECT FROM part WHERE part_id = s.owner_id)) AS objects,
                   sum(s.size_bytes)::bigint AS bytes
              FROM location l JOIN segment s USING (write_id)
             WHERE l.shard_index = 0 AND s.live AND
          """
          + IN_PACKS
          + """
             GROUP BY l.container
          )
          SELECT e.container, incarnation, other, end_bytes, records, coalesce(objects, 0),
                 coalesce(bytes, 0)
            FROM expected e LEFT JOIN first USING (container)
          """;

  private static final String IS_FIRST_OF_OBJECT =
      "l.shard_index = 0 AND s.ordinal = 0 AND v.version_id IS NOT NULL";

  private static final String SUMMARIES_IN_SCOPE =
      EXPECTED
          + ", count(*) FILTER (WHERE "
          + IS_FIRST_OF_OBJECT
          + "), coalesce(sum(s.size_bytes) FILTER (WHERE l.shard_index = 0), 0)::bigint"
          + " FROM location l JOIN segment s USING (write_id)"
          + SegmentSql.JOIN_OWNERS
          + " WHERE s.live AND"
          + IN_PACKS
          + scopeCondition(3)
          + " GROUP BY l.container";

  private static final String RECORDS =
      "SELECT l.write_id, l.shard_index, l.attempt_id, l.origin_incarnation, l.at_offset,"
          + " l.length, s.footer_sha256, ("
          + IS_FIRST_OF_OBJECT
          + ") AS first, CASE WHEN l.shard_index = 0 THEN s.size_bytes ELSE 0 END AS bytes"
          + " FROM location l JOIN segment s USING (write_id)";

  private static final String IS_SYSTEM_BUCKET =
      "(starts_with(coalesce(b.name, ''), '.') AND b.name <> '" + BucketScope.BLOCKS_BUCKET + "')";

  /// Excluding system buckets has no effect if they are all empty.
  private static final String ALL_IN_SCOPE =
      "SELECT NOT EXISTS (SELECT FROM bucket b JOIN bucket_usage USING (bucket_id) WHERE "
          + IS_SYSTEM_BUCKET
          + " AND objects + uploads > 0)";

  private static final String JOIN_VERSION = " LEFT JOIN version v ON v.version_id = s.owner_id";

  private static final String WHERE_LIVE_IN_PACK =
      " WHERE l.origin_id = $1 AND l.container = $2 AND l.at_offset > $3 AND l.state = 'durable'"
          + " AND s.live";

  private final Database db;

  public PackScanRepository(Database db) {
    this.db = db;
  }

  public Future<PackPage> list(ListPacks request) {
    CatalogErrors.requirePageSize(request.max(), 1, MAX_PAGE_SIZE);
    var after = request.after();
    return db.inTransaction(tx ->
            Database.run(
                tx,
                LIST_PACKS,
                after == null ? "" : after.originId(),
                after == null ? "" : after.pack(),
                request.originId(),
                request.max() + 1L))
        .map(rows -> {
          var packs = new ArrayList<PackRef>();
          for (var row : rows) {
            if (packs.size() == request.max()) {
              return new PackPage(packs, packs.getLast());
            }
            packs.add(new PackRef(row.getString(0), row.getString(1)));
          }
          return new PackPage(packs, null);
        });
  }

  public Future<PackSummaries> summarize(SummarizePacks request) {
    CatalogErrors.requireAtMost(MAX_SUMMARIES, request.packs(), "packs");
    var packs = request.packs().toArray(String[]::new);
    return coversAllData(request.scope())
        .compose(allInScope ->
            db.query(
                    allInScope ? SUMMARIES : SUMMARIES_IN_SCOPE,
                    withScopeParameters(allInScope, request.scope(), request.originId(), packs))
                .map(rows -> SqlRows.map(rows, PackScanRepository::toSummary))
                .map(summaries -> new PackSummaries(summaries, allInScope)));
  }

  private static PackSummary toSummary(Row row) {
    var incarnation = row.getString(1);
    return new PackSummary(
        row.getString(0),
        incarnation.equals(row.getString(2)) ? incarnation : null,
        row.getLong(3),
        row.getLong(4),
        row.getLong(5),
        row.getLong(6));
  }

  public Future<RecordRows> listRecords(ListRecords request) {
    CatalogErrors.requirePageSize(request.max(), 1, MAX_PAGE_SIZE);
    return coversAllData(request.scope())
        .compose(allInScope -> {
          var sql =
              RECORDS
                  + (allInScope ? JOIN_VERSION : SegmentSql.JOIN_OWNERS)
                  + WHERE_LIVE_IN_PACK
                  + (allInScope ? "" : scopeCondition(5))
                  + " ORDER BY l.at_offset, l.write_id, l.shard_index LIMIT $4";
          var values =
              withScopeParameters(
                  allInScope,
                  request.scope(),
                  request.originId(),
                  request.pack(),
                  request.after(),
                  request.max() + 1L);
          return db.inTransaction(tx -> Database.run(tx, sql, values))
              .map(rows -> toPage(rows, request, allInScope));
        });
  }

  private static RecordRows toPage(RowSet<Row> rows, ListRecords request, boolean allInScope) {
    var records = new ArrayList<RecordRow>();
    for (var row : rows) {
      if (records.size() == request.max()) {
        return new RecordRows(records, records.getLast().offset(), allInScope);
      }
      records.add(
          new RecordRow(
              SqlIds.hex(row.getUUID("write_id")),
              row.getInteger("shard_index"),
              SqlIds.hex(row.getUUID("attempt_id")),
              row.getString("origin_incarnation"),
              row.getLong("at_offset"),
              row.getLong("length"),
              HEX.formatHex(row.getBuffer("footer_sha256").getBytes()),
              row.getBoolean("first"),
              row.getLong("bytes")));
    }
    return new RecordRows(records, null, allInScope);
  }

  /// If the scope excludes nothing, queries can omit the join to buckets.
  private Future<Boolean> coversAllData(BucketScope scope) {
    if (!scope.buckets().isEmpty()) {
      return Future.succeededFuture(false);
    }
    return scope.includeSystem()
        ? Future.succeededFuture(true)
        : db.query(ALL_IN_SCOPE).map(rows -> rows.iterator().next().getBoolean(0));
  }

  /// @param firstParameter the number of the first of the condition's two SQL parameters
  private static String scopeCondition(int firstParameter) {
    return " AND (cardinality($%1$d::text[]) = 0 OR coalesce(b.name, b.deleted_name) = ANY($%1$d))"
            .formatted(firstParameter)
        + " AND ($%d OR NOT ".formatted(firstParameter + 1)
        + IS_SYSTEM_BUCKET
        + ")";
  }

  private static @Nullable Object[] withScopeParameters(
      boolean allInScope, BucketScope scope, Object... values) {
    @Nullable Object[] parameters =
        Arrays.copyOf(values, allInScope ? values.length : values.length + 2);
    if (!allInScope) {
      parameters[values.length] = scope.buckets().toArray(String[]::new);
      parameters[values.length + 1] = scope.includeSystem();
    }
    return parameters;
  }

  public Future<EmptyResponse> recordVerified(RecordPacksVerified request) {
    PartitionScanRepository.requireDepth(request.depth());
    CatalogErrors.requireAtMost(MAX_PAGE_SIZE, request.packs(), "packs");
    List<String> packs = request.packs().stream().distinct().sorted().toList();
    return db.query(
            "INSERT INTO pack_coverage (origin_id, pack, depth, at)"
                + " SELECT $1, pack, $3, $4 FROM unnest($2::text[]) AS u(pack)"
                + " ON CONFLICT (origin_id, pack, depth) DO UPDATE"
                + " SET at = greatest(pack_coverage.at, excluded.at)",
            request.originId(),
            packs.toArray(String[]::new),
            request.depth(),
            request.at().atOffset(ZoneOffset.UTC))
        .map(_ -> new EmptyResponse());
  }
}
