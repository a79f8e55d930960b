package io.kintsugi.metadata.catalog.object;

import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.healqueue.HealRequestCompleter;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.UUID;

/// Marks the segments of deleted versions and parts as dead and closes their heal tasks. Dead
/// segments await garbage collection and are no longer scanned or healed.
final class DeadSegmentMarker {
  private static final String OWNED_BY =
      "((owner_id = ANY($1::uuid[]) AND owner_id <> write_id)"
          + " OR (write_id = ANY($1::uuid[]) AND owner_id = write_id))";

  /// A part has no version and no readers, so it needs no grace period.
  private static final String DELETED_AT =
      "coalesce((SELECT now() FROM version WHERE version_id = owner_id), 'epoch')";

  private DeadSegmentMarker() {}

  /// Uses three statements so that each sees what was committed while the previous one waited for
  /// locks: first restriped segments, then new heal tasks.
  static Future<Void> markDead(SqlConnection tx, List<UUID> owners) {
    if (owners.isEmpty()) {
      return Future.succeededFuture();
    }
    var ids = (Object) owners.toArray(UUID[]::new);
    var locked =
        Database.run(
            tx,
            "SELECT count(*) FROM (SELECT FROM segment WHERE live AND "
                + OWNED_BY
                + " ORDER BY write_id FOR NO KEY UPDATE) locked",
            ids);
    var marked =
        Database.run(
            tx,
            "UPDATE segment SET live = false, deleted_at = "
                + DELETED_AT
                + " WHERE live AND "
                + OWNED_BY,
            ids);
    var closed =
        Database.run(
            tx,
            "UPDATE heal_task SET state = 'done', outcome = 'gone', completed = now(),"
                + " owner = NULL, lease_until = NULL, requested = false"
                + " WHERE state = 'open' AND write_id IN (SELECT write_id FROM segment WHERE "
                + OWNED_BY
                + ") RETURNING task_id",
            ids);
    return locked
        .compose(_ -> marked)
        .compose(_ -> closed)
        .compose(rows -> HealRequestCompleter.completeRequests(tx, SqlRows.longs(rows)));
  }
}
