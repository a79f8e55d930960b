package io.kintsugi.object;

import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.ShardLocation;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/// Changes shard locations in the fake catalog.
final class Rows {
  private Rows() {}

  /// Moves every shard to an unused origin under a new attempt id, as a heal would.
  static void moveAll(House house, String key, ObjectEntry entry) {
    var segment = entry.segments().getFirst();
    var free =
        new ArrayDeque<>(
            house.origins.stream()
                .filter(origin ->
                    segment.locations().stream().noneMatch(at -> at.originId().equals(origin.id)))
                .toList());
    var rows = new ArrayList<ShardLocation>();
    for (var at : segment.locations()) {
      var origin = free.remove();
      var moved =
          new ShardLocation(
              at.index(),
              "e".repeat(31) + at.index(),
              origin.id,
              origin.incarnation,
              true,
              at.packed());
      origin.files.put(House.name(segment, moved), house.file(segment, at));
      if (at.packed() != null) {
        origin.records.put(House.name(segment, moved), at.packed());
      }
      rows.add(moved);
    }
    house.catalog.replace(key, withLocations(entry, rows));
  }

  static ObjectEntry withLocations(ObjectEntry entry, List<ShardLocation> rows) {
    var old = entry.segments().getFirst();
    var segment = old.withLocations(rows);
    return new ObjectEntry(
        entry.bucket(), entry.key(), entry.versionId(), entry.info(), List.of(segment));
  }
}
