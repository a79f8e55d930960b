package io.kintsugi.metadata.catalog.cluster;

import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.DropNode;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.RecordNodes;
import io.kintsugi.contract.catalog.CatalogNodeContract.RenewNode;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import java.time.OffsetDateTime;
import java.util.List;

/// Maintains the register of nodes, which they enter at startup. Expiry uses PostgreSQL's clock.
public final class NodeRepository {
  static final String IS_LIVE =
      "(running AND abs(extract(epoch FROM clock_timestamp() - last_seen)) < expiry_seconds)";

  /// Also raises the generation, which a restored database may have lowered.
  private static final String RENEW =
      "UPDATE node SET last_seen = clock_timestamp(), generation = $2, running = $3,"
          + " expiry_seconds = $5"
          + " WHERE name = $1 AND generation <= $2 RETURNING "
          + Database.asyncCommitIf("$3 AND $4");

  private static final String LIST =
      "SELECT name, address, version, started, last_seen, "
          + IS_LIVE
          + ", ARRAY(SELECT l.name FROM lease l WHERE starts_with(l.holder, n.name || '/')"
          + " AND l.lease_until > clock_timestamp() ORDER BY l.name),"
          + " level, certificate_expires"
          + " FROM node n ORDER BY name";

  /// The disks that were removed with the node may return in any node.
  private static final String DROP =
      """
      WITH dropped AS (
        DELETE FROM node WHERE name = $1 AND NOT %1$s RETURNING name
      ), recorded AS (
        UPDATE journaled_node SET removed = true WHERE name IN (SELECT name FROM dropped)
      ), released AS (
        DELETE FROM origin_owner w USING origin o
         WHERE w.node IN (SELECT name FROM dropped) AND NOT w.shared
           AND o.origin_id = w.origin_id AND o.state = 'removed'
        RETURNING w.origin_id
      ), homeless AS (
        INSERT INTO disk_move SELECT origin_id, NULL, 0, 0 FROM released
        ON CONFLICT (origin_id) DO UPDATE SET node = NULL
      )
      SELECT FROM node WHERE name = $1 AND %1$s
      """
          .formatted(IS_LIVE);

  /// Registers the journaled nodes that a rebuilt database lacks as stopped, with their disks, and
  /// deletes the removed ones that an older dump still has. Running nodes keep what they claimed.
  private static final String RESTORE =
      """
      WITH restored AS (
        INSERT INTO node (name, generation, location, address, version, ca_fingerprint,
                          started, last_seen, running)
        SELECT name, 0, location, address, version, ca_fingerprint, started, started, false
          FROM journaled_node j
         WHERE NOT removed AND NOT EXISTS (SELECT FROM node n WHERE n.name = j.name)
        ON CONFLICT DO NOTHING RETURNING name
      ), disks AS (
        INSERT INTO origin_owner (origin_id, node, shared, report, expires_at)
        SELECT disk -> 'definition' ->> 'id', name, false, disk::text, now()
          FROM restored JOIN journaled_node USING (name), jsonb_array_elements(disks) disk
        ON CONFLICT DO NOTHING
      )
      DELETE FROM node WHERE NOT %s AND name IN (SELECT name FROM journaled_node WHERE removed)
      """
          .formatted(IS_LIVE);

  /// A stopped node cannot have changed, and may be in the middle of its removal.
  private static final String RECORD =
      """
      INSERT INTO journaled_node AS j
      SELECT name, location, address, version, ca_fingerprint, started,
             (SELECT coalesce(jsonb_agg(
                       report::jsonb - 'state' - 'startFailure' || '{"stopping": false}'
                       ORDER BY origin_id), '[]')
                FROM origin_owner JOIN origin USING (origin_id)
               WHERE node = n.name AND NOT shared AND state <> 'removed'),
             false
        FROM node n
       WHERE address IS NOT NULL
         AND (%s OR NOT EXISTS (SELECT FROM journaled_node x WHERE x.name = n.name))
      ON CONFLICT (name) DO UPDATE
         SET (location, address, version, ca_fingerprint, started, disks, removed)
           = (excluded.location, excluded.address, excluded.version,
              excluded.ca_fingerprint, excluded.started, excluded.disks, false)
       WHERE j IS DISTINCT FROM excluded
      """
          .formatted(IS_LIVE);

  private final Database db;

  public NodeRepository(Database db) {
    this.db = db;
  }

  /// Records that the node is running, or has stopped.
  ///
  /// @param async whether the renewal of a running node may be lost in a crash of the database
  public Future<EmptyResponse> renew(RenewNode request, boolean async) {
    int expirySeconds =
        Boolean.TRUE.equals(request.idle())
            ? CatalogNodeContract.IDLE_NODE_EXPIRY_SECONDS
            : CatalogNodeContract.NODE_EXPIRY_SECONDS;
    return db.query(
            RENEW, request.name(), request.generation(), request.running(), async, expirySeconds)
        .map(rows -> {
          if (rows.rowCount() == 0) {
            throw KintsugiException.conflict(
                "Node " + request.name() + " was removed or replaced by another process",
                FailureReason.NODE);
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
                            List.of(row.getArrayOfStrings(6)),
                            row.getInteger("level"),
                            row.getValue("certificate_expires") instanceof OffsetDateTime expires
                                ? expires.toInstant()
                                : null))));
  }

  public Future<EmptyResponse> record(RecordNodes request) {
    return db.query(RESTORE).compose(_ -> db.query(RECORD)).map(new EmptyResponse());
  }

  public Future<EmptyResponse> drop(DropNode request) {
    return db.query(DROP, request.name())
        .map(live -> {
          if (live.size() > 0) {
            throw KintsugiException.conflict(
                "Cannot remove node " + request.name() + ": it is running. Stop it first.",
                FailureReason.NODE);
          }
          return new EmptyResponse();
        });
  }
}
