package io.kintsugi.catalog.cluster;

import io.kintsugi.catalog.db.CatalogErrors;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlRows;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.DropNode;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.RenewNode;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureReason;
import io.vertx.core.Future;
import java.util.List;

/// Maintains the register of nodes, which they enter at startup. Expiry uses PostgreSQL's clock.
public final class NodeRepository {
  static final String IS_LIVE =
      "(running AND abs(extract(epoch FROM clock_timestamp() - last_seen)) < %d)"
          .formatted(CatalogNodeContract.NODE_EXPIRY_SECONDS);

  /// Also raises the generation, which a restored database may have lowered.
  private static final String RENEW =
      "UPDATE node SET last_seen = clock_timestamp(), generation = $2, running = $3"
          + " WHERE name = $1 AND generation <= $2";

  private static final String LIST =
      "SELECT name, address, version, started, last_seen, "
          + IS_LIVE
          + ", ARRAY(SELECT l.name FROM lease l WHERE starts_with(l.holder, n.name || '/')"
          + " AND l.lease_until > clock_timestamp() ORDER BY l.name) FROM node n ORDER BY name";

  private static final String DROP =
      "WITH dropped AS (DELETE FROM node WHERE name = $1 AND NOT %s) SELECT FROM node WHERE name = $1 AND %s"
          .formatted(IS_LIVE, IS_LIVE);

  private final Database db;

  public NodeRepository(Database db) {
    this.db = db;
  }

  public Future<EmptyResponse> renew(RenewNode request) {
    return db.query(RENEW, request.name(), request.generation(), request.running())
        .map(rows -> {
          if (rows.rowCount() == 0) {
            throw CatalogErrors.conflict(
                FailureReason.NODE,
                "Node " + request.name() + " was removed or replaced by another process");
          }
          return new EmptyResponse();
        });
  }

  public Future<NodeRows> list(ListNodeRows request) {
    return db.query(LIST)
        .map(rows ->
            new NodeRows(
                SqlRows.map(
                    rows,
                    row ->
                        new NodeRow(
                            row.getString(0),
                            row.getString(1),
                            row.getString(2),
                            row.getOffsetDateTime(3).toInstant(),
                            row.getOffsetDateTime(4).toInstant(),
                            row.getBoolean(5),
                            List.of(row.getArrayOfStrings(6))))));
  }

  public Future<EmptyResponse> drop(DropNode request) {
    return db.query(DROP, request.name())
        .map(live -> {
          if (live.size() > 0) {
            throw CatalogErrors.conflict(
                FailureReason.NODE,
                "Cannot remove node " + request.name() + ": it is running. Stop it first.");
          }
          return new EmptyResponse();
        });
  }
}
