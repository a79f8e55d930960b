package io.kintsugi.catalog.origin;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlRows;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListUnconfiguredOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigin;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigins;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.OriginKind;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/// Finds the origins that are in use but have neither a runtime definition nor an owner.
///
/// A node releases an origin that has left its configuration file, on a reload or at startup. A
/// node that is merely down keeps its origins.
final class UnconfiguredOriginQuery {
  private static final String CANDIDATES =
      """
      SELECT origin_id, kind, path, trees
        FROM (SELECT origin_id, kind, path, '{}'::text[] AS trees FROM origin WHERE state = 'ready'
              UNION ALL
              SELECT s ->> 'originId', NULL, '', array_agg(DISTINCT name::text)
                FROM tree, jsonb_array_elements(definition -> 'sources') s
               GROUP BY 1) c
       WHERE NOT EXISTS (SELECT FROM origin_owner w WHERE w.origin_id = c.origin_id)
         AND NOT EXISTS (SELECT FROM origin_definition d WHERE d.origin_id = c.origin_id)
       ORDER BY origin_id
      """;

  private static final String HAS_SOLE_COPY =
      "SELECT FROM location l JOIN origin o USING (origin_id) JOIN segment s USING (write_id)"
          + " WHERE "
          + DrainRepository.IS_SOLE_COPY
          + " LIMIT 1";

  private final Database db;
  private final Database countsDb;

  /// Proving that an origin has no sole copy reads all of its locations, so callers share a running
  /// check. That result is kept, because an origin without a host receives no shards.
  private final Map<String, Future<Boolean>> soleCopyChecks = new HashMap<>();

  UnconfiguredOriginQuery(Database db, Database countsDb) {
    this.db = db;
    this.countsDb = countsDb;
  }

  Future<UnconfiguredOrigins> list(ListUnconfiguredOrigins request) {
    return db.query(CANDIDATES)
        .compose(rows -> filterInUse(SqlRows.map(rows, UnconfiguredOriginQuery::toOrigin)))
        .map(UnconfiguredOrigins::new);
  }

  private Future<List<UnconfiguredOrigin>> filterInUse(List<UnconfiguredOrigin> candidates) {
    soleCopyChecks.keySet().retainAll(candidates.stream().map(UnconfiguredOrigin::id).toList());
    soleCopyChecks
        .values()
        .removeIf(check -> check.failed() || (check.succeeded() && check.result()));
    var inUse = candidates.stream().map(this::isInUse).toList();
    return Future.all(inUse)
        .map(_ ->
            IntStream.range(0, candidates.size())
                .filter(i -> inUse.get(i).result())
                .mapToObj(candidates::get)
                .toList());
  }

  private Future<Boolean> isInUse(UnconfiguredOrigin origin) {
    return origin.holdsFiles()
        ? Future.succeededFuture(true)
        : soleCopyChecks.computeIfAbsent(
            origin.id(),
            id ->
                countsDb
                    .query(HAS_SOLE_COPY, (Object) new String[] {id})
                    .map(rows -> rows.size() > 0));
  }

  private static UnconfiguredOrigin toOrigin(Row row) {
    var kind = row.getString("kind");
    return new UnconfiguredOrigin(
        row.getString("origin_id"),
        kind == null ? null : LabeledEnum.parse(OriginKind.class, kind),
        row.getString("path"),
        List.of(row.getArrayOfStrings("trees")));
  }
}
