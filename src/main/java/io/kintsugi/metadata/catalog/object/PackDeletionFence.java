package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Prevents new references to packs that are marked for deletion.
///
/// Callers check the fence after locking their write session. That lock assigns a transaction id,
/// which lets garbage collection wait for all transactions that checked before the mark.
public final class PackDeletionFence {
  private static final String FIND_MARKED =
      """
      SELECT u.origin_id, u.name
        FROM unnest($1::text[], $2::text[]) AS u(origin_id, name), LATERAL (
             SELECT FROM orphan_candidate r
              WHERE r.origin_id = u.origin_id AND r.name = u.name AND r.state <> 'seen' OFFSET 0) r
      """;

  private PackDeletionFence() {}

  private record PackKey(String originId, String pack) {}

  /// Returns the locations that are in packs marked for deletion.
  public static Future<Set<ShardLocation>> findMarked(
      SqlConnection tx, Stream<ShardLocation> locations) {
    var packed = locations.filter(location -> location.packed() != null).toList();
    if (packed.isEmpty()) {
      return Future.succeededFuture(Set.of());
    }
    var packs = packed.stream().map(PackDeletionFence::toPackKey).distinct().toList();
    return Database.run(
            tx,
            FIND_MARKED,
            packs.stream().map(PackKey::originId).toArray(String[]::new),
            packs.stream().map(PackKey::pack).toArray(String[]::new))
        .map(rows -> {
          var markedForDeletion = new HashSet<PackKey>();
          rows.forEach(
              row -> markedForDeletion.add(new PackKey(row.getString(0), row.getString(1))));
          var fenced = new HashSet<ShardLocation>();
          packed.stream()
              .filter(location -> markedForDeletion.contains(toPackKey(location)))
              .forEach(fenced::add);
          return fenced;
        });
  }

  /// Fails with CONFLICT if any location is in a pack marked for deletion.
  public static Future<Void> requireUnmarked(SqlConnection tx, List<ShardLocation> locations) {
    return findMarked(tx, locations.stream())
        .compose(marked ->
            marked.isEmpty()
                ? Future.succeededFuture()
                : Future.failedFuture(packMarkedForDeletion()));
  }

  public static KintsugiException packMarkedForDeletion() {
    return KintsugiException.conflict(
        "Cannot commit the shard: its pack is marked for deletion", FailureReason.SESSION);
  }

  private static PackKey toPackKey(ShardLocation location) {
    var packed = location.packed();
    return new PackKey(location.originId(), packed == null ? "" : packed.pack());
  }
}
