package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListUnconfiguredOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigin;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigins;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.ArrayList;
import java.util.List;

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

  private final Database db;
  private final OriginUsageQuery usage;

  UnconfiguredOriginQuery(Database db, OriginUsageQuery usage) {
    this.db = db;
    this.usage = usage;
  }

  Future<UnconfiguredOrigins> list(ListUnconfiguredOrigins request) {
    var inUse = new ArrayList<UnconfiguredOrigin>();
    return db.query(CANDIDATES)
        .compose(rows ->
            SequentialFutures.forEach(
                SqlRows.map(rows, UnconfiguredOriginQuery::toOrigin),
                origin -> isInUse(origin).map(used -> used && inUse.add(origin))))
        .map(_ -> new UnconfiguredOrigins(inUse));
  }

  /// An origin counts as in use as long as the counters cannot show the opposite.
  private Future<Boolean> isInUse(UnconfiguredOrigin origin) {
    return origin.holdsFiles()
        ? Future.succeededFuture(true)
        : usage.mayHaveSoleCopy(List.of(origin.id()));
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
