package io.kintsugi.storage.object;

import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.shard.ShardLocation;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/// Changes shard locations in the fake catalog.
final class ShardLocationEdits {
  private ShardLocationEdits() {}

  /// Moves every shard to an unused origin under a new attempt id, as a heal would.
  static void moveAll(ObjectFixture fixture, String key, ObjectEntry entry) {
    var segment = entry.segments().getFirst();
    var free =
        new ArrayDeque<>(
            fixture.origins.stream()
                .filter(origin ->
                    segment.locations().stream()
                        .noneMatch(location -> location.originId().equals(origin.id)))
                .toList());
    var locations = new ArrayList<ShardLocation>();
    for (var location : segment.locations()) {
      var origin = free.remove();
      var moved =
          new ShardLocation(
              location.index(),
              "e".repeat(31) + location.index(),
              origin.id,
              origin.incarnation,
              true,
              location.packed());
      origin.files.put(
          ObjectFixture.shardName(segment, moved), fixture.shardFile(segment, location));
      if (location.packed() != null) {
        origin.records.put(ObjectFixture.shardName(segment, moved), location.packed());
      }
      locations.add(moved);
    }
    fixture.catalog.objects.replace(key, withLocations(entry, locations));
  }

  static ObjectEntry withLocations(ObjectEntry entry, List<ShardLocation> locations) {
    var old = entry.segments().getFirst();
    var segment = old.withLocations(locations);
    return new ObjectEntry(
        entry.bucket(), entry.key(), entry.versionId(), entry.info(), List.of(segment), null, null);
  }
}
