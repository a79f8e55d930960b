package io.kintsugi.catalog.object;

import static io.kintsugi.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlClient;
import java.util.List;

/// Enqueues heal tasks, in the commit's transaction, for shards that were not durable when their
/// segment was committed.
public final class MissedShardEnqueuer {
  private static final String INSERT =
      """
      WITH task AS (
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
        SELECT w, 'write', p.priority, 'RealTime', r
          FROM unnest($1::uuid[], $2::int[], $3::int[]) AS u(w, bucket_id, r)
          JOIN bucket USING (bucket_id) JOIN heal_priority p USING (class)
        RETURNING task_id, write_id
      )
      INSERT INTO heal_damage
      SELECT task_id, i, a, o, 'MISSING', false, 'not flushed when it was written', 0
        FROM task JOIN unnest($4::uuid[], $5::int[], $6::uuid[], $7::text[]) AS u(w, i, a, o)
          ON task.write_id = w
      """;

  private final UnnestParameters tasks = new UnnestParameters(ID, INT, INT);
  private final UnnestParameters damages = new UnnestParameters(ID, INT, ID, TEXT);

  public void add(int bucketId, List<Segment> segments) {
    for (var segment : segments) {
      var missed = segment.locations().stream().filter(l -> !l.durable()).toList();
      if (missed.isEmpty()) {
        continue;
      }
      var writeId = SqlIds.uuid(segment.writeId());
      tasks.add(writeId, bucketId, segment.layout().m() - missed.size());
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
