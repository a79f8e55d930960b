package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.contract.origin.OriginFileReadContract.MountPoints;
import io.kintsugi.contract.tree.CatalogTreeContract.RecordMountPoints;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;

/// Stores the mount points that were seen below the roots of file origins, in a journaled table.
final class MountPointRepository {
  private static final String RECORD =
      """
      WITH added AS (
        INSERT INTO file_mount SELECT $1::text, unnest($2::text[]) ON CONFLICT DO NOTHING
      ), forgotten AS (
        DELETE FROM file_mount WHERE origin_id = $1 AND $3 AND path <> ALL($2::text[])
      )
      SELECT path FROM file_mount WHERE origin_id = $1 AND NOT $3 UNION SELECT unnest($2::text[])
      """;

  private final Database db;

  MountPointRepository(Database db) {
    this.db = db;
  }

  Future<MountPoints> record(RecordMountPoints request) {
    return db.query(
            RECORD,
            request.originId(),
            request.paths().toArray(String[]::new),
            request.forgetOthers())
        .map(rows -> new MountPoints(SqlRows.strings(rows)));
  }
}
