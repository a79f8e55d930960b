package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.common.journal.StoredOriginMapper;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ReinstateDisk;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.metadata.catalog.changelog.CatalogFence;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.TransactionConflictException;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/// Stores the cluster id and the lifecycle state and incarnation of each origin.
public final class OriginRepository {
  private static final String COLUMNS =
      "origin_id, kind, path, state, incarnation, created, encrypted";

  private final Database db;
  private final RuntimeEnvironment env;
  private final CatalogFence fence;

  public OriginRepository(Database db, RuntimeEnvironment env, CatalogFence fence) {
    this.db = db;
    this.env = env;
    this.fence = fence;
  }

  /// Generates the cluster id if the database has none.
  public Future<Void> initializeCluster() {
    var hex = HexFormat.of();
    var id = hex.toHexDigits(env.random().nextLong()) + hex.toHexDigits(env.random().nextLong());
    return db.query("INSERT INTO cluster (cluster_id) VALUES ($1) ON CONFLICT DO NOTHING", id)
        .mapEmpty();
  }

  public Future<Cluster> getCluster(GetCluster request) {
    // The id can change while the catalog is fenced, so a fence lifted during the query still
    // counts.
    var fenceBefore = fence.state();
    return db.query("SELECT cluster_id, created, NOT written FROM cluster, change_sequence")
        .map(rows -> {
          var row = rows.iterator().next();
          var state = fenceBefore.isUnfenced() ? fence.state() : fenceBefore;
          return new Cluster(
              row.getString(0),
              row.getOffsetDateTime(1).toInstant(),
              row.getBoolean(2),
              state.isUnfenced() ? null : state.code().label());
        });
  }

  public Future<OriginRows> list(ListOriginRows request) {
    return db.query(
            "SELECT "
                + COLUMNS
                + ", reason FROM origin LEFT JOIN origin_safe_mode USING (origin_id)"
                + " ORDER BY origin_id")
        .map(rows ->
            new OriginRows(SqlRows.map(rows, row -> toOrigin(row, row.getString("reason")))));
  }

  public Future<OriginRow> save(SaveOriginRow request) {
    return db.inTransaction(tx ->
        DependentDataQuery.lockOrigins(tx)
            .compose(_ ->
                Database.run(
                    tx,
                    "SELECT " + COLUMNS + " FROM origin WHERE origin_id = $1 FOR UPDATE",
                    request.originId()))
            .compose(rows -> {
              var current = rows.size() == 0 ? null : toOrigin(rows.iterator().next());
              return switch (SaveAction.decide(current, request)) {
                case UNCHANGED -> Future.succeededFuture(current);
                case WRITE ->
                    requireReplaceable(tx, current, request).compose(_ -> write(tx, request));
                case REJECT ->
                    throw KintsugiException.conflict(
                        "Origin " + request.originId() + " was modified concurrently",
                        FailureReason.ORIGIN);
              };
            }));
  }

  public Future<EmptyResponse> reinstate(ReinstateDisk request) {
    return db.inTransaction(tx ->
        Database.run(
                tx,
                "UPDATE origin SET state = 'ready' WHERE origin_id = $1 AND state = 'removed'"
                    + " RETURNING "
                    + COLUMNS,
                request.originId())
            .compose(rows ->
                SequentialFutures.forEach(
                    SqlRows.map(rows, row -> StoredOriginMapper.toStored(toOrigin(row))),
                    saved -> ChangeSequencer.appendOne(tx, ChangeKind.ORIGIN_SAVED, saved)))
            .map(new EmptyResponse()));
  }

  /// A new incarnation invalidates all shards on the origin. Rejects it if that would lose objects,
  /// since the original disk may merely be unmounted.
  private static Future<?> requireReplaceable(
      SqlConnection tx, @Nullable OriginRow current, SaveOriginRow request) {
    boolean replaced =
        current != null
            && current.state() == OriginLifecycle.READY
            && !current.incarnation().equals(request.incarnation());
    return replaced
        ? DependentDataQuery.requireNoLoss(tx, "replace", request.originId(), request.accepted())
        : Future.succeededFuture();
  }

  enum SaveAction {
    UNCHANGED,
    WRITE,
    REJECT;

    static SaveAction decide(@Nullable OriginRow current, SaveOriginRow request) {
      if (current == null) {
        return request.expectedIncarnation() == null ? WRITE : REJECT;
      }
      boolean sameIncarnation = current.incarnation().equals(request.incarnation());
      if (sameIncarnation && current.state() == request.state()) {
        return UNCHANGED;
      }
      boolean revertsToNew = sameIncarnation && request.state() == OriginLifecycle.NEW;
      boolean removed = current.state() == OriginLifecycle.REMOVED;
      return !removed
              && !revertsToNew
              && current.incarnation().equals(request.expectedIncarnation())
          ? WRITE
          : REJECT;
    }
  }

  private static Future<OriginRow> write(SqlConnection tx, SaveOriginRow request) {
    return Database.run(
            tx,
            "INSERT INTO origin (origin_id, kind, path, state, incarnation, encrypted)"
                + " VALUES ($1, $2, $3, $4, $5, $7) ON CONFLICT (origin_id) DO UPDATE"
                + " SET kind = $2, path = $3, state = $4, incarnation = $5,"
                + " encrypted = origin.encrypted OR $7"
                + " WHERE origin.incarnation = $6 RETURNING "
                + COLUMNS,
            request.originId(),
            request.kind().label(),
            request.path(),
            request.state().label(),
            request.incarnation(),
            request.expectedIncarnation(),
            request.encrypted())
        .compose((RowSet<Row> rows) -> {
          if (rows.size() == 0) {
            throw new TransactionConflictException();
          }
          var saved = toOrigin(rows.iterator().next());
          return resetHistoryIfReplaced(tx, request)
              .compose(_ ->
                  ChangeSequencer.appendOne(
                      tx, ChangeKind.ORIGIN_SAVED, StoredOriginMapper.toStored(saved)))
              .map(saved);
        });
  }

  /// The verifications and moves of the old disk do not apply to its replacement.
  private static Future<?> resetHistoryIfReplaced(SqlConnection tx, SaveOriginRow request) {
    return request.incarnation().equals(request.expectedIncarnation())
        ? Future.succeededFuture()
        : Future.all(
            Database.run(tx, "DELETE FROM disk_move WHERE origin_id = $1", request.originId()),
            Database.run(
                tx, "DELETE FROM origin_safe_mode WHERE origin_id = $1", request.originId()),
            Database.run(
                tx, "DELETE FROM origin_verify_stats WHERE origin_id = $1", request.originId()));
  }

  private static OriginRow toOrigin(Row row) {
    return toOrigin(row, null);
  }

  private static OriginRow toOrigin(Row row, @Nullable String safeModeReason) {
    return new OriginRow(
        row.getString("origin_id"),
        LabeledEnum.parse(OriginKind.class, row.getString("kind")),
        row.getString("path"),
        LabeledEnum.parse(OriginLifecycle.class, row.getString("state")),
        row.getString("incarnation"),
        row.getOffsetDateTime("created").toInstant(),
        safeModeReason,
        row.getBoolean("encrypted"));
  }
}
