package io.kintsugi.catalog.gc;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;

/// Prevents new references to packs that are marked for deletion.
///
/// Callers check the fence after locking their write session. That lock assigns a transaction id,
/// which lets garbage collection wait for all transactions that checked before the mark.
public final class PackDeletionFence {
  private static final String AMONG =
      """
      SELECT u.origin_id, u.name
        FROM unnest($1::text[], $2::text[]) AS u(origin_id, name), LATERAL (
             SELECT FROM unreferenced r
              WHERE r.origin_id = u.origin_id AND r.name = u.name AND r.state <> 'seen' OFFSET 0) r
      """;

  private PackDeletionFence() {}

  private record Place(String originId, String pack) {}

  /// Returns the locations that are in packs marked for deletion.
  public static Future<Set<ShardLocation>> among(
      SqlConnection tx, Stream<ShardLocation> locations) {
    var packed = locations.filter(location -> location.packed() != null).toList();
    if (packed.isEmpty()) {
      return Future.succeededFuture(Set.of());
    }
    var places = packed.stream().map(PackDeletionFence::place).distinct().toList();
    return Database.run(
            tx,
            AMONG,
            places.stream().map(Place::originId).toArray(String[]::new),
            places.stream().map(Place::pack).toArray(String[]::new))
        .map(rows -> {
          var condemned = new HashSet<Place>();
          rows.forEach(row -> condemned.add(new Place(row.getString(0), row.getString(1))));
          var among = new HashSet<ShardLocation>();
          packed.stream()
              .filter(location -> condemned.contains(place(location)))
              .forEach(among::add);
          return among;
        });
  }

  public static KintsugiException refusal() {
    return SqlIds.conflict("session", "Cannot commit the shard: its pack is marked for deletion");
  }

  private static Place place(ShardLocation location) {
    var packed = location.packed();
    return new Place(location.originId(), packed == null ? "" : packed.pack());
  }
}
