package io.kintsugi.metadata.catalog.origin;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.ClaimOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListOriginOwners;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwners;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginReport;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;

/// Stores the origin directory: the owner of each origin and its expiring report.
public final class OriginOwnerRepository {
  private static final String LIST =
      """
      SELECT node, report,
             greatest(0, extract(epoch FROM expires_at - clock_timestamp()) * 1000)::bigint
        FROM origin_owner d
       WHERE NOT EXISTS (SELECT FROM origin o
                          WHERE o.origin_id = d.origin_id AND o.state = 'removed')
       ORDER BY origin_id
      """;

  private static final String RENAME =
      "WITH moves AS (UPDATE disk_move SET node = $1 WHERE node = $2)"
          + " UPDATE origin_owner SET node = $1 WHERE node = $2";

  /// Skips the live origins of other nodes before the insert, which would lock their rows.
  private static final String CLAIM =
      """
      WITH released AS (
        DELETE FROM origin_owner WHERE node = $1 AND NOT origin_id = ANY($3::text[])
      )
      INSERT INTO origin_owner AS d (origin_id, node, shared, report, expires_at)
      SELECT c.origin_id, $1, c.shared, c.report, now() + $2::bigint * interval '1 millisecond'
        FROM unnest($3::text[], $4::bool[], $5::text[]) AS c(origin_id, shared, report)
       WHERE NOT EXISTS (SELECT FROM origin_owner x WHERE x.origin_id = c.origin_id
                            AND x.node <> $1 AND x.expires_at > now())
         AND (EXISTS (SELECT FROM origin_owner x WHERE x.origin_id = c.origin_id)
              OR NOT EXISTS (SELECT FROM disk_move m WHERE m.origin_id = c.origin_id
                                AND m.node IS DISTINCT FROM $1))
       ORDER BY c.origin_id
      ON CONFLICT (origin_id) DO UPDATE
         SET node = $1, shared = excluded.shared, report = excluded.report,
             expires_at = excluded.expires_at
       WHERE d.node = $1 OR (d.shared AND excluded.shared AND d.expires_at <= now())
      """;

  private final Database db;

  public OriginOwnerRepository(Database db) {
    this.db = db;
  }

  public Future<OriginOwners> list(ListOriginOwners request) {
    return db.query(LIST)
        .map(rows -> new OriginOwners(SqlRows.map(rows, OriginOwnerRepository::toOwner)));
  }

  /// Uses single statements, so that a node that is paused midway holds no lock.
  public Future<OriginOwners> claim(ClaimOrigins request) {
    var claims = new UnnestParameters(TEXT, BOOL, TEXT);
    for (var report : request.reports()) {
      var definition = report.definition();
      claims.add(definition.id(), definition.kind().isShared(), JsonCodec.encodeToString(report));
    }
    Future<?> renamed =
        request.formerName() == null
            ? Future.succeededFuture()
            : db.query(RENAME, request.node(), request.formerName());
    return renamed
        .compose(_ -> db.query(CLAIM, claims.values(request.node(), request.ttlMillis())))
        .compose(_ -> list(new ListOriginOwners()));
  }

  private static OriginOwner toOwner(Row row) {
    return new OriginOwner(
        row.getString(0), JsonCodec.decode(row.getString(1), OriginReport.class), row.getLong(2));
  }
}
