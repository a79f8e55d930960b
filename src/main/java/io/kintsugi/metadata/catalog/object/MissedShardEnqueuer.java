package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.healqueue.UploadTasks;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlClient;
import java.util.List;

/// Enqueues heal tasks, in the commit's transaction, for shards that were not durable when their
/// segment was committed. A segment that lacks only deferred shards gets a background task.
public final class MissedShardEnqueuer {
  /// Small shards become due together at the end of each window, so that they share a pack.
  private static final int BATCH_WINDOW_SECONDS = 10;

  private static final String INSERT =
      """
      WITH task AS (
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy, due)
        SELECT w, 'write', CASE WHEN r >= %1$d THEN 0 ELSE p.priority END,
               CASE WHEN r >= %1$d THEN 'Background' ELSE 'RealTime' END, r,
               CASE WHEN batched
                    THEN to_timestamp(ceil(extract(epoch FROM now()) / %2$d) * %2$d) ELSE now() END
          FROM unnest($1::uuid[], $2::int[], $3::int[], $4::bool[]) AS u(w, bucket_id, r, batched)
          JOIN bucket USING (bucket_id) JOIN heal_priority p USING (class)
        RETURNING task_id, write_id
      )
      INSERT INTO heal_damage
      SELECT task_id, i, a, o, 'MISSING', false, 'not flushed when it was written', 0
        FROM task JOIN unnest($5::uuid[], $6::int[], $7::uuid[], $8::text[]) AS u(w, i, a, o)
          ON task.write_id = w
      """
          .formatted(UploadTasks.RANK, BATCH_WINDOW_SECONDS);

  private final UnnestParameters tasks = new UnnestParameters(ID, INT, INT, BOOL);
  private final UnnestParameters damages = new UnnestParameters(ID, INT, ID, TEXT);

  public void add(int bucketId, List<Segment> segments) {
    for (var segment : segments) {
      var missed = segment.locations().stream().filter(l -> !l.durable()).toList();
      if (missed.isEmpty()) {
        continue;
      }
      var writeId = SqlIds.uuid(segment.writeId());
      boolean upload = missed.stream().allMatch(ShardLocation::deferred);
      tasks.add(
          writeId,
          bucketId,
          segment.layout().m() - missed.size() + (upload ? UploadTasks.RANK : 0),
          upload && SegmentRowMapper.isPacked(segment));
      for (ShardLocation location : missed) {
        damages.add(
            writeId, location.index(), SqlIds.uuid(location.attemptId()), location.originId());
      }
    }
  }

  boolean isEmpty() {
    return tasks.isEmpty();
  }

  public Future<Void> insert(SqlClient client) {
    return tasks.isEmpty()
        ? Future.succeededFuture()
        : Database.run(client, INSERT, damages.values(tasks.values())).mapEmpty();
  }
}
