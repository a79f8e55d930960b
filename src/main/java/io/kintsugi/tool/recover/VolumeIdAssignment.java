package io.kintsugi.tool.recover;

import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Decides which origin each volume of `kintsugi server` is.
///
/// A volume keeps its id wherever it is mounted. An empty one gets the lowest free id, which is
/// that of the disk that it replaces. If that disk was only left out and returns, it gets its id
/// back, and the volume that stood in for it becomes a new origin.
@Pure
final class VolumeIdAssignment {
  static final String PREFIX = "disk-";

  /// What the origin's directory on a volume holds, from the strongest claim to the weakest.
  enum Holding {
    MARKER,
    FILES,
    NOTHING
  }

  /// The id that a volume had at its last start, or null for a new volume.
  record Claim(@Nullable String id, Holding holding) {}

  private VolumeIdAssignment() {}

  /// Returns an id for each claim. An id occurs twice only if both volumes have a marker.
  ///
  /// @param removed the origins that have left the pool, whose ids cannot be used again
  static List<String> decide(List<Claim> claims, Set<String> removed) {
    var kept = new HashMap<Integer, String>();
    var taken = new HashSet<String>();
    var strongestFirst =
        IntStream.range(0, claims.size())
            .boxed()
            .sorted(Comparator.comparing(index -> claims.get(index).holding()))
            .toList();
    for (int index : strongestFirst) {
      var id = claims.get(index).id();
      if (id != null && (taken.add(id) || claims.get(index).holding() == Holding.MARKER)) {
        kept.put(index, id);
      }
    }
    taken.addAll(removed);
    var free = IntStream.iterate(1, n -> n + 1).mapToObj(n -> PREFIX + n);
    var unused = free.filter(id -> !taken.contains(id)).iterator();
    var ids = new ArrayList<String>();
    for (int index = 0; index < claims.size(); index++) {
      var id = kept.get(index);
      ids.add(id == null ? unused.next() : id);
    }
    return ids;
  }
}
