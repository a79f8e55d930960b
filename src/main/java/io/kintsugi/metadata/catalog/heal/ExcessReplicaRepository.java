package io.kintsugi.metadata.catalog.heal;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;

import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardsTrimmed;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimShards;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ShardChanges.CopiesTrimmed;
import io.kintsugi.core.changelog.ShardChanges.TrimmedShard;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.origin.DrainRepository;
import io.kintsugi.metadata.catalog.origin.OriginOutageRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.UUID;

/// Removes the locations of duplicate shards and excess replicas. The same statement checks that
/// the remaining copies are usable and are not being removed themselves.
public final class ExcessReplicaRepository {
  private static final String INSERT_GARBAGE =
      ", garbage AS (INSERT INTO garbage_shard (write_id, shard_index, attempt_id, origin_id,"
          + " origin_incarnation, container, length, since)"
          + " SELECT write_id, shard_index, attempt_id, origin_id, origin_incarnation, container,"
          + " length, now() FROM trimmed ON CONFLICT DO NOTHING)";

  private static final String TRIM =
      """
      WITH input AS (
        SELECT * FROM unnest($2::int[], $3::uuid[], $4::uuid[], $5::int[])
               AS w(shard_index, attempt_id, kept_id, copies)
      ), intact AS MATERIALIZED (
        SELECT l.shard_index, l.attempt_id, l.origin_id
          FROM location l JOIN origin o USING (origin_id)
         WHERE l.write_id = $1
           AND NOT EXISTS (SELECT FROM input v WHERE v.attempt_id = l.attempt_id)
           AND NOT EXISTS (SELECT FROM origin_outage a WHERE a.origin_id = l.origin_id)
           AND NOT EXISTS (SELECT FROM heal_task k JOIN heal_damage d USING (task_id)
                            WHERE k.write_id = $1 AND k.state = 'open'
                              AND d.attempt_id = l.attempt_id AND d.evidence <> 'ABSENT'
                              AND d.reported_in_attempt = k.attempt)
           AND\
      """
          + " "
          + OriginOutageRepository.IS_VALID_LOCATION
          + """

          ), trimmed AS (
            DELETE FROM location t USING input w, intact l, segment s
             WHERE t.write_id = $1 AND t.shard_index = w.shard_index AND t.attempt_id = w.attempt_id
               AND s.write_id = $1 AND l.attempt_id = w.kept_id
               AND CASE WHEN w.copies IS NULL THEN l.shard_index = w.shard_index
                        ELSE s.k = 1 AND w.copies <= (SELECT count(DISTINCT x.origin_id)
                                                        FROM intact x) END
            RETURNING t.*
          )\
          """
          + INSERT_GARBAGE
          + " SELECT attempt_id FROM trimmed ORDER BY 1";

  /// Replay skips the safety checks, which passed when the change was first made.
  private static final String REPLAY =
      "WITH trimmed AS (DELETE FROM location l USING unnest($2::int[], $3::uuid[]) AS w(i, a)"
          + " WHERE l.write_id = $1 AND l.shard_index = w.i AND l.attempt_id = w.a RETURNING l.*)"
          + INSERT_GARBAGE
          + " SELECT attempt_id FROM trimmed";

  private final Database db;

  public ExcessReplicaRepository(Database db) {
    this.db = db;
  }

  public Future<ShardsTrimmed> trim(TrimShards request) {
    var writeId = SqlIds.uuid(request.writeId());
    return db.inTransaction(tx -> {
      var segment = Database.run(tx, ShardLocationUpdater.LOCK_SEGMENT, writeId);
      var claim =
          Database.run(
              tx, ShardLocationUpdater.LOCK_CLAIM, request.taskId(), request.attempt(), writeId);
      return Future.all(segment, claim)
          .compose(_ -> {
            boolean live = ShardLocationUpdater.isLive(segment.result());
            if (live && claim.result().size() == 0) {
              throw HealClaimRepository.claimLost(request.taskId());
            }
            return live
                ? trimLive(tx, request, writeId)
                : Future.succeededFuture(new ShardsTrimmed(List.of()));
          });
    });
  }

  private static Future<ShardsTrimmed> trimLive(
      SqlConnection tx, TrimShards request, UUID writeId) {
    var params = new UnnestParameters(INT, ID, ID, INT);
    for (var trim : request.trims()) {
      params.add(
          trim.shardIndex(),
          SqlIds.uuid(trim.attemptId()),
          SqlIds.uuid(trim.keptAttemptId()),
          trim.copies());
    }
    return Database.run(tx, TRIM, params.values(writeId))
        .compose(rows -> {
          var attemptIds = SqlRows.map(rows, row -> SqlIds.hex(row.getUUID(0)));
          var response = new ShardsTrimmed(attemptIds);
          if (attemptIds.isEmpty()) {
            return Future.succeededFuture(response);
          }
          var applied = request.trims().stream().filter(t -> attemptIds.contains(t.attemptId()));
          return Database.run(tx, ShardLocationUpdater.REFRESH_PACKED, writeId)
              .compose(_ ->
                  DrainRepository.recordProgress(
                      tx, writeId, attemptIds.stream().map(SqlIds::uuid).toList()))
              .compose(_ ->
                  ChangeSequencer.appendOne(
                      tx,
                      ChangeKind.SHARDS_TRIMMED,
                      new CopiesTrimmed(
                          request.sessionId(),
                          request.taskId(),
                          request.attempt(),
                          request.writeId(),
                          applied.map(ExcessReplicaRepository::toStored).toList())))
              .map(_ -> response);
        });
  }

  public static Future<?> replay(SqlConnection tx, CopiesTrimmed trimmed) {
    var writeId = SqlIds.uuid(trimmed.writeId());
    var params = new UnnestParameters(INT, ID);
    for (var trim : trimmed.trims()) {
      params.add(trim.shardIndex(), SqlIds.uuid(trim.attemptId()));
    }
    return Database.run(tx, REPLAY, params.values(writeId))
        .compose(_ -> Database.run(tx, ShardLocationUpdater.REFRESH_PACKED, writeId));
  }

  private static TrimmedShard toStored(ShardTrim trim) {
    return new TrimmedShard(
        trim.shardIndex(), trim.attemptId(), trim.keptAttemptId(), trim.copies());
  }
}
