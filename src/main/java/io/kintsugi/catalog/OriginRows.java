package io.kintsugi.catalog;

import io.kintsugi.contract.CatalogOriginContract;
import io.kintsugi.contract.CatalogOriginContract.Cluster;
import io.kintsugi.contract.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.kernel.Failure;
import io.kintsugi.kernel.FailureCode;
import io.kintsugi.kernel.World;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The origins, and the cluster they belong to.
final class OriginRows {
  private static final Set<String> STATES = Set.of("new", "ready", "removed");
  private static final String COLUMNS = "origin_id, kind, path, state, incarnation, created";

  /// Live segments that could be read until now, and no more without this origin: by all their
  /// shards, or by those alone that are neither known to be damaged nor declared lost. What is
  /// merely away counts, for it may come back. While no other is away and nothing waits to be
  /// mended there is none, and nobody counts.
  private static final String LOST_WITH =
      """
      WITH shard AS (
        SELECT l.write_id, l.shard_index, s.k, l.origin_id <> $1 AS other,
               NOT EXISTS (SELECT FROM origin_absence a
                            WHERE a.origin_id = l.origin_id AND a.origin_id <> $1 AND a.declared)
           AND NOT EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
                            WHERE t.write_id = l.write_id AND t.state = 'open'
                              AND d.shard_index = l.shard_index AND d.attempt_id = l.attempt_id
                              AND d.evidence IN ('MISSING', 'CORRUPT', 'STALE')
                              AND NOT d.manifest_only) AS sound
          FROM location l JOIN segment s USING (write_id) JOIN origin o USING (origin_id)
         WHERE s.live AND s.m > 0 AND (EXISTS (SELECT FROM origin_absence WHERE origin_id <> $1)
                                       OR EXISTS (SELECT FROM heal_task WHERE state = 'open')) AND\
      """
          + " "
          + AbsenceRows.VALID
          + """
            OFFSET 0
          )
          SELECT count(*) FROM (
            SELECT FROM shard GROUP BY write_id, k
            HAVING (count(DISTINCT shard_index) >= k
                    AND count(DISTINCT shard_index) FILTER (WHERE other) < k)
                OR (count(DISTINCT shard_index) FILTER (WHERE sound) >= k
                    AND count(DISTINCT shard_index) FILTER (WHERE sound AND other) < k)) x
          """;

  private final Db db;
  private final World world;
  private final Guard guard;

  OriginRows(Db db, World world, Guard guard) {
    this.db = db;
    this.world = world;
    this.guard = guard;
  }

  /// Gives the database its cluster id, if nobody has.
  Future<Void> found() {
    var hex = HexFormat.of();
    var id =
        hex.toHexDigits(world.random().nextLong()) + hex.toHexDigits(world.random().nextLong());
    return db.query("INSERT INTO cluster (cluster_id) VALUES ($1) ON CONFLICT DO NOTHING", id)
        .mapEmpty();
  }

  Future<Cluster> cluster(GetCluster question) {
    return db.query("SELECT cluster_id, created, NOT written FROM cluster, clock")
        .map(rows -> {
          var row = rows.iterator().next();
          return new Cluster(
              row.getString(0),
              row.getOffsetDateTime(1).toInstant(),
              row.getBoolean(2),
              guard.state().isFree() ? null : guard.state().code());
        });
  }

  Future<CatalogOriginContract.OriginRows> list(ListOriginRows question) {
    return db.query(
            "SELECT "
                + COLUMNS
                + ", reason FROM origin LEFT JOIN origin_brake USING (origin_id)"
                + " ORDER BY origin_id")
        .map(rows -> {
          var origins = new ArrayList<OriginRow>();
          rows.forEach(row -> origins.add(origin(row, row.getString("reason"))));
          return new CatalogOriginContract.OriginRows(origins);
        });
  }

  Future<OriginRow> save(SaveOriginRow question) {
    if (!STATES.contains(question.state())) {
      throw Ids.invalid("an origin's state is new, ready or removed");
    }
    return db.tx(tx ->
        Db.run(
                tx,
                "SELECT " + COLUMNS + " FROM origin WHERE origin_id = $1 FOR UPDATE",
                question.originId())
            .compose(rows -> {
              var now = rows.size() == 0 ? null : origin(rows.iterator().next());
              return switch (Step.of(now, question)) {
                case DONE -> Future.succeededFuture(now);
                case WRITE -> requireSpared(tx, now, question).compose(_ -> write(tx, question));
                case REFUSE ->
                    throw Ids.conflict(
                        "origin", "origin " + question.originId() + " has changed meanwhile");
              };
            }));
  }

  /// Under a new incarnation all is lost that lay there. Where others are away, or not rebuilt yet,
  /// that may be the last that objects can be read from: then it is no new disk that is missing.
  private static Future<?> requireSpared(
      SqlConnection tx, @Nullable OriginRow now, SaveOriginRow question) {
    boolean replaced =
        now != null
            && now.state().equals("ready")
            && !now.incarnation().equals(question.incarnation());
    return replaced
        ? Db.run(tx, LOST_WITH, question.originId())
            .map(rows -> {
              long segments = rows.iterator().next().getLong(0);
              if (segments > 0) {
                throw new Failure(
                    FailureCode.CONFLICT,
                    "origin %s cannot be replaced: %d segments would be lost for good"
                        .formatted(question.originId(), segments),
                    Map.of(
                        "what",
                        "origin",
                        "segments",
                        Long.toString(segments),
                        "hint",
                        "mount the right disks; if this one is gone for ever, remove the origin with"
                            + " force=true and add the new disk under another id"));
              }
              return null;
            })
        : Future.succeededFuture();
  }

  /// What saving a row comes to.
  enum Step {
    DONE,
    WRITE,
    REFUSE;

    static Step of(@Nullable OriginRow now, SaveOriginRow question) {
      if (now == null) {
        return question.replaces() == null ? WRITE : REFUSE;
      }
      boolean sameIncarnation = now.incarnation().equals(question.incarnation());
      if (sameIncarnation && now.state().equals(question.state())) {
        return DONE;
      }
      boolean back = sameIncarnation && question.state().equals("new");
      boolean removed = now.state().equals("removed");
      return !removed && !back && now.incarnation().equals(question.replaces()) ? WRITE : REFUSE;
    }
  }

  private static Future<OriginRow> write(SqlConnection tx, SaveOriginRow question) {
    return Db.run(
            tx,
            "INSERT INTO origin (origin_id, kind, path, state, incarnation)"
                + " VALUES ($1, $2, $3, $4, $5) ON CONFLICT (origin_id) DO UPDATE"
                + " SET kind = $2, path = $3, state = $4, incarnation = $5"
                + " WHERE origin.incarnation = $6 RETURNING "
                + COLUMNS,
            question.originId(),
            question.kind(),
            question.path(),
            question.state(),
            question.incarnation(),
            question.replaces())
        .compose((RowSet<Row> rows) -> {
          if (rows.size() == 0) {
            throw new Collision();
          }
          var saved = origin(rows.iterator().next());
          var tick = new Tick();
          tick.change("origin-saved", saved);
          return release(tx, question).compose(_ -> tick.take(tx)).map(_ -> saved);
        });
  }

  /// What was found on the disk that was there before says nothing of a new one.
  private static Future<?> release(SqlConnection tx, SaveOriginRow question) {
    return question.incarnation().equals(question.replaces())
        ? Future.succeededFuture()
        : Future.all(
            Db.run(tx, "DELETE FROM origin_brake WHERE origin_id = $1", question.originId()),
            Db.run(tx, "DELETE FROM origin_verdict WHERE origin_id = $1", question.originId()));
  }

  private static OriginRow origin(Row row) {
    return origin(row, null);
  }

  private static OriginRow origin(Row row, @Nullable String braked) {
    return new OriginRow(
        row.getString("origin_id"),
        row.getString("kind"),
        row.getString("path"),
        row.getString("state"),
        row.getString("incarnation"),
        row.getOffsetDateTime("created").toInstant(),
        braked);
  }
}
