package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.contract.tree.CatalogTreeContract.RecordMountPoints;
import io.kintsugi.contract.tree.CatalogTreeContract.RecordedMounts;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Stores the mount points that were seen below the roots of file origins, in a journaled table.
final class MountPointRepository {
  /// Keeps a known identity, unless the new one only puts a line before it. That of a file server's
  /// disk changes over time, and is replaced by one that shares a line with it. The caller judges
  /// whether the capacity of a pool has only drifted.
  private static final String RECORD =
      """
      WITH saved AS (
        INSERT INTO file_mount AS m (origin_id, path, identity)
        SELECT $1::text, * FROM unnest($2::text[], $4::text[])
        ON CONFLICT (origin_id, path) DO UPDATE
          SET identity = CASE
            WHEN $3 OR m.identity = ''
              OR right(excluded.identity, length(m.identity) + 1) = chr(10) || m.identity
              OR starts_with(m.identity, 'capacity=') AND starts_with(excluded.identity, 'capacity=')
              OR starts_with(m.identity, 'server:')
                AND string_to_array(m.identity, chr(10)) && string_to_array(excluded.identity, chr(10))
            THEN excluded.identity ELSE m.identity END
        RETURNING path, identity
      ), forgotten AS (
        DELETE FROM file_mount WHERE origin_id = $1 AND $3 AND path <> ALL($2::text[])
      )
      SELECT path, identity FROM saved
      UNION ALL
      SELECT path, identity FROM file_mount
       WHERE origin_id = $1 AND NOT $3 AND path <> ALL($2::text[])
      """;

  private final Database db;

  MountPointRepository(Database db) {
    this.db = db;
  }

  Future<RecordedMounts> record(RecordMountPoints request) {
    var mounts = List.copyOf(request.identities().entrySet());
    return db.query(
            RECORD,
            request.originId(),
            mounts.stream().map(Map.Entry::getKey).toArray(String[]::new),
            request.forgetOthers(),
            mounts.stream().map(Map.Entry::getValue).toArray(String[]::new))
        .map(rows -> {
          var identities = new HashMap<String, String>();
          rows.forEach(row -> identities.put(row.getString(0), row.getString(1)));
          return new RecordedMounts(identities);
        });
  }
}
