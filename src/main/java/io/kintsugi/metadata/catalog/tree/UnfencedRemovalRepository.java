package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.ListUnfencedRemovals;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.UnfencedRemoval;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.UnfencedRemovals;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;

/// Stores the removals that a node may still carry out after it has lost their origin.
final class UnfencedRemovalRepository {
  /// The lock makes a takeover wait until the row is visible.
  private static final String BEGIN =
      """
      INSERT INTO unfenced_removal (id, origin_id, path, node, generation)
      SELECT $1, w.origin_id, $3, n.name, n.generation
        FROM origin_owner w JOIN node n ON n.name = w.node
       WHERE w.origin_id = $2 AND w.node = $4
         FOR SHARE OF w
      """;

  private static final String LIST =
      """
      WITH ended AS (
        DELETE FROM unfenced_removal r
         WHERE NOT EXISTS (SELECT FROM node n WHERE n.name = r.node AND n.generation = r.generation)
        RETURNING id
      )
      SELECT id, origin_id, path, node FROM unfenced_removal
       WHERE origin_id = $1 AND id NOT IN (SELECT id FROM ended)
      """;

  private final Database db;

  UnfencedRemovalRepository(Database db) {
    this.db = db;
  }

  Future<EmptyResponse> begin(UnfencedRemoval removal) {
    return db.query(BEGIN, removal.id(), removal.originId(), removal.path(), removal.node())
        .map(rows -> {
          if (rows.rowCount() == 0) {
            throw KintsugiException.unavailable(
                "Origin " + removal.originId() + " was taken over by another node",
                FailureReason.LEASE);
          }
          return new EmptyResponse();
        });
  }

  Future<EmptyResponse> end(UnfencedRemoval removal) {
    return db.query("DELETE FROM unfenced_removal WHERE id = $1", removal.id())
        .map(new EmptyResponse());
  }

  Future<UnfencedRemovals> list(ListUnfencedRemovals request) {
    return db.query(LIST, request.originId())
        .map(rows ->
            new UnfencedRemovals(
                SqlRows.map(
                    rows,
                    row ->
                        new UnfencedRemoval(
                            row.getString(0),
                            row.getString(1),
                            row.getString(2),
                            row.getString(3)))));
  }
}
