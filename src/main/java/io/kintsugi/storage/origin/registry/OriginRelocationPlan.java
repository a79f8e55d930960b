package io.kintsugi.storage.origin.registry;

import io.kintsugi.core.Pure;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/// Redistributes the paths of origins whose disks were found under each other's mount points.
@Pure
final class OriginRelocationPlan {
  private OriginRelocationPlan() {}

  /// Maps each origin that moves to the origin whose path it takes. The result is a permutation: an
  /// origin that loses its path and whose disk was not found gets the path that became free. A disk
  /// that was found twice is ignored, because one of the two is a copy.
  ///
  /// @param found maps an origin to the other origin whose disk is at its path
  static Map<String, String> decide(Map<String, String> found) {
    var unique = new HashMap<>(found);
    unique.values().removeIf(owner -> Collections.frequency(found.values(), owner) > 1);
    var moves = new TreeMap<String, String>();
    unique.forEach((host, owner) -> moves.put(owner, host));
    for (var host : unique.keySet()) {
      if (!moves.containsKey(host)) {
        var vacated = host;
        while (unique.containsKey(vacated)) {
          vacated = unique.get(vacated);
        }
        moves.put(host, vacated);
      }
    }
    return moves;
  }
}
