package io.kintsugi.metadata.catalog.object;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.healqueue.HealRequestCompleter;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.UUID;

/// Marks the segments that no version or part uses any more as dead, and closes their heal tasks.
/// Dead segments await garbage collection and are no longer scanned or healed. For versions, the
/// SQL function `release_versions` decides.
final class DeadSegmentMarker {
  /// The grace period starts with the deletion, not with the purge. A rebuild would otherwise take
  /// the purge for a change of the key, and discard an unjournaled write that began before it.
  private static final String RELEASE =
      """
      WITH released AS MATERIALIZED (SELECT * FROM release_versions($1::uuid[], $2))
      SELECT bucket, sum(growth)::bigint, ARRAY(
        SELECT mark_segments_dead(array_agg(owner), array_agg(deleted) FILTER (WHERE $2), now())
          FROM released WHERE dies), sum(shared_growth),
        uncover_originals(array_agg(id) FILTER (WHERE owner <> id AND NOT $2))
        FROM released GROUP BY bucket
      """;

  private static final String RELEASE_PART_DATA =
      """
      WITH dead AS MATERIALIZED (SELECT * FROM release_part_data($1::uuid[]))
      SELECT bucket, sum(bytes)::bigint, ARRAY(
        SELECT mark_segments_dead(array_agg(owner), NULL, now()) FROM dead)
        FROM dead GROUP BY bucket
      """;

  private DeadSegmentMarker() {}

  /// Takes the references of deleted parts. An owner is listed once for each of them.
  static Future<Void> releasePartData(
      SqlConnection tx, List<UUID> owners, ChangeSequencer sequencer) {
    if (owners.isEmpty()) {
      return Future.succeededFuture();
    }
    return Database.run(tx, RELEASE_PART_DATA, (Object) owners.toArray(UUID[]::new))
        .compose(rows -> {
          List<Long> closedTasks = List.of();
          for (var row : rows) {
            sequencer.subtractUsage(row.getInteger(0), BucketUsage.ofRetained(0, row.getLong(1)));
            closedTasks = List.of(row.getArrayOfLongs(2));
          }
          return HealRequestCompleter.completeRequests(tx, closedTasks);
        });
  }

  /// A part has no readers, so it needs no grace period.
  static Future<Void> releaseParts(SqlConnection tx, List<UUID> parts) {
    Object ids = parts.toArray(UUID[]::new);
    return parts.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, "SELECT mark_segments_dead($1::uuid[], NULL, 'epoch')", ids)
            .compose(rows -> HealRequestCompleter.completeRequests(tx, SqlRows.longs(rows)));
  }

  /// Must have completed before the sequencer deletes these versions.
  static Future<Long> releaseVersions(SqlConnection tx, List<UUID> ids, ChangeSequencer sequencer) {
    return release(tx, ids, /* purge= */ false, sequencer);
  }

  /// Counts the growth of the retained bytes, and returns it.
  static Future<Long> release(
      SqlConnection tx, List<UUID> ids, boolean purge, ChangeSequencer sequencer) {
    if (ids.isEmpty()) {
      return Future.succeededFuture(0L);
    }
    return Database.run(tx, RELEASE, ids.toArray(UUID[]::new), purge)
        .compose(rows -> {
          long growth = 0;
          List<Long> closedTasks = List.of();
          for (var row : rows) {
            sequencer.subtractUsage(
                row.getInteger(0), BucketUsage.ofRetained(0, -row.getLong(1), -row.getLong(3)));
            for (long sizeBytes : requireNonNullElse(row.getArrayOfLongs(4), new Long[0])) {
              sequencer.subtractUsage(row.getInteger(0), BucketUsage.ofCovered(sizeBytes));
            }
            growth += row.getLong(1);
            closedTasks = List.of(row.getArrayOfLongs(2));
          }
          return HealRequestCompleter.completeRequests(tx, closedTasks).map(growth);
        });
  }
}
