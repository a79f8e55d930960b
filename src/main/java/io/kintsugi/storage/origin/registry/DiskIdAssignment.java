package io.kintsugi.storage.origin.registry;

import io.kintsugi.core.Pure;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/// Decides which origin each configured disk is, when the configuration does not say so reliably.
@Pure
final class DiskIdAssignment {
  private DiskIdAssignment() {}

  /// Maps configured ids to origin ids. A marker decides, unless it was found twice, because one of
  /// the two disks is then a copy. Any other entry keeps its presumed id. If that origin was found
  /// elsewhere, the entry stands for a known origin that was not found, or is left out.
  ///
  /// @param presumedIds the origin id that each configured id has without regard to markers
  /// @param markerIds the origin that each disk's marker names, by configured id
  /// @param knownIds the origins in the catalog
  static Map<String, String> decide(
      Map<String, String> presumedIds, Map<String, String> markerIds, Set<String> knownIds) {
    var assigned = new LinkedHashMap<>(markerIds);
    assigned.values().removeIf(id -> Collections.frequency(markerIds.values(), id) > 1);
    presumedIds.forEach((configuredId, id) -> {
      if (!assigned.containsValue(id)) {
        assigned.putIfAbsent(configuredId, id);
      }
    });
    var notFound = new ArrayDeque<String>();
    presumedIds.forEach((configuredId, id) -> {
      notFound.add(id);
      notFound.add(configuredId);
    });
    for (var configuredId : presumedIds.keySet()) {
      notFound.removeIf(id -> !knownIds.contains(id) || assigned.containsValue(id));
      if (!assigned.containsKey(configuredId) && !notFound.isEmpty()) {
        assigned.put(configuredId, notFound.remove());
      }
    }
    return assigned;
  }
}
