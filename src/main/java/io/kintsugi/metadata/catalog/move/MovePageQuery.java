package io.kintsugi.metadata.catalog.move;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.retention.MoveScope;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveCandidate;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveCursor;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.ObjectListQuery;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.List;
import java.util.Map;

/// Finds the next objects of a move: those that it selects by name, or a part of one folder.
record MovePageQuery(Database db) {
  /// Each object has two keys, and a transaction takes 1,000.
  private static final int PAGE_OBJECTS = 500;

  /// Returns a row for each key, but ends after a megabyte of tags and ACLs.
  private static final String DESCRIBE =
      """
      SELECT * FROM (
        SELECT u.key, u.n, v.version_id, v.attributes, v.headers,
               sum(coalesce(octet_length(v.attributes::text), 0)) OVER (ORDER BY u.n) AS bytes
          FROM unnest($2::text[]) WITH ORDINALITY AS u(key, n)
          LEFT JOIN LATERAL (
            SELECT * FROM version WHERE version_id = (
              SELECT version_id FROM object o WHERE o.key = u.key AND NOT marker
                 AND bucket_id = (SELECT bucket_id FROM bucket WHERE name = $1)) OFFSET 0) v ON true) page
       WHERE bytes < 1048576 ORDER BY n
      """;

  record Found(List<MoveCandidate> candidates, MoveCursor next) {}

  Future<Found> read(String bucket, MoveScope scope, MoveCursor start) {
    var rest = scope.entries().stream().skip(start.entry()).toList();
    if (!rest.isEmpty() && MoveScope.namesFolder(rest.getFirst())) {
      return readFolder(bucket, rest.getFirst(), start);
    }
    var keys = rest.stream().takeWhile(entry -> !MoveScope.namesFolder(entry)).limit(PAGE_OBJECTS);
    return describe(bucket, keys.toList())
        .map(found -> new Found(found, new MoveCursor(start.entry() + found.size(), null)));
  }

  private Future<Found> readFolder(String bucket, String prefix, MoveCursor start) {
    return new ObjectListQuery(db)
        .list(new ListObjects(bucket, prefix, null, start.after(), PAGE_OBJECTS))
        .compose(page ->
            describe(bucket, page.objects().stream().map(ListedObject::key).toList())
                .map(found ->
                    new Found(
                        found,
                        page.nextAfter() == null && found.size() == page.objects().size()
                            ? new MoveCursor(start.entry() + 1, null)
                            : new MoveCursor(start.entry(), found.getLast().key()))));
  }

  private Future<List<MoveCandidate>> describe(String bucket, List<String> keys) {
    return db.query(DESCRIBE, bucket, keys.toArray(String[]::new))
        .map(rows -> SqlRows.map(rows, MovePageQuery::toCandidate));
  }

  private static MoveCandidate toCandidate(Row row) {
    var versionId = SqlRows.hexOrNull(row, "version_id");
    if (versionId == null) {
      return new MoveCandidate(row.getString("key"), null, Map.of(), null, null);
    }
    var headers = ObjectRowMapper.toStringMap(row.getJsonObject("headers"));
    return new MoveCandidate(
        row.getString("key"),
        versionId,
        ObjectRowMapper.toStringMap(row.getJsonObject("attributes")),
        EncryptionMetadata.mode(headers),
        headers.get(StoredHeaders.STORAGE_CLASS));
  }
}
