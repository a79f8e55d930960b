package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.DiskMove;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.DiskMoves;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListDiskMoves;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.MoveDisk;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.MoveStamp;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;

/// Records which node a disk has moved to, and takes it from its previous owner.
final class DiskMoveRepository {
  private static final String SAVE =
      """
      INSERT INTO disk_move AS m VALUES ($1, $2, $3, $4)
      ON CONFLICT (origin_id) DO UPDATE SET node = $2, epoch = $3, nonce = $4
       WHERE m.epoch < $3 OR (m.epoch, m.nonce) = ($3, $4)
      """;

  /// The lock that the deletion takes orders it with the owner's heartbeat.
  private static final String EVICT =
      """
      DELETE FROM origin_owner WHERE origin_id = $1 AND node <> $2
      RETURNING expires_at > clock_timestamp() AND (report::jsonb #>> '{definition,enabled}')::bool
      """;

  /// A rebuild would otherwise give the disk back to a node that is not running.
  private static final String UNLIST =
      """
      UPDATE journaled_node
         SET disks = (SELECT coalesce(jsonb_agg(disk), '[]') FROM jsonb_array_elements(disks) disk
                       WHERE disk #>> '{definition,id}' <> $1)
       WHERE name <> $2 AND disks @> jsonb_build_array(
               jsonb_build_object('definition', jsonb_build_object('id', $1::text)))
      """;

  private final Database db;

  DiskMoveRepository(Database db) {
    this.db = db;
  }

  Future<DiskMoves> list(ListDiskMoves request) {
    return db.query("SELECT origin_id, node, epoch, nonce FROM disk_move ORDER BY origin_id")
        .map(rows ->
            new DiskMoves(
                SqlRows.map(
                    rows,
                    row ->
                        new DiskMove(
                            row.getString(0),
                            row.getString(1),
                            new MoveStamp(row.getLong(2), row.getLong(3))))));
  }

  Future<EmptyResponse> move(MoveDisk request) {
    var id = request.originId();
    var stamp = request.stamp();
    return db.inTransaction(tx ->
        Database.run(tx, SAVE, id, request.node(), stamp.epoch(), stamp.nonce())
            .compose(saved -> {
              require(saved.rowCount() == 1, id, "another node has just taken it");
              return Database.run(tx, EVICT, id, request.node());
            })
            .compose(evicted -> {
              require(
                  evicted.stream().noneMatch(row -> row.getBoolean(0)), id, "its node is running");
              return Database.run(tx, UNLIST, id, request.node());
            })
            .map(new EmptyResponse()));
  }

  private static void require(boolean condition, String id, String reason) {
    if (!condition) {
      throw KintsugiException.conflict(
          "Cannot move disk " + id + ": " + reason, FailureReason.ORIGIN);
    }
  }
}
