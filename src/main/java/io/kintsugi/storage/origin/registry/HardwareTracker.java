package io.kintsugi.storage.origin.registry;

import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Remembers on which disk or server each mounted origin of a node was last seen, so that one that
/// is away stays in its failure domain.
///
/// Only an origin whose marker verifies counts as seen, because the directory under a lost mount is
/// on another disk. Device names can change at a reboot. When a disk turns up under a new name, its
/// absent origins follow it, and those that were last seen under that name do not join it.
@Pure
final class HardwareTracker {
  private static final String FORMER = "former ";

  private final Map<String, String> lastSeen = new HashMap<>();

  /// Takes over what was seen elsewhere, such as by an earlier process or another node.
  void restore(String originId, @Nullable String hardware) {
    if (hardware != null) {
      lastSeen.put(originId, hardware);
    }
  }

  void forget(String originId) {
    lastSeen.remove(originId);
  }

  @Nullable String lastSeen(String originId) {
    return lastSeen.get(originId);
  }

  /// Returns the hardware by origin id, as far as it is known or can be assumed.
  ///
  /// An origin that was never seen is assumed to be where its directory is. If that is missing too
  /// and all others share one disk, it is assumed to be another directory of that disk.
  ///
  /// @param origins the states that their hosts report
  Map<String, String> update(List<OriginState> origins) {
    var present = new HashMap<String, String>();
    var probed = new HashMap<String, String>();
    for (var origin : origins) {
      var hardware = origin.hardware();
      if (hardware != null) {
        (origin.owned() ? present : probed).put(origin.id(), hardware);
      }
    }
    var absent =
        origins.stream().map(OriginState::id).filter(id -> !present.containsKey(id)).toList();
    followRenames(present, absent);
    lastSeen.putAll(present);
    var result = new HashMap<>(present);
    for (var id : absent) {
      var hardware = lastSeen.getOrDefault(id, probed.get(id));
      if (hardware != null) {
        result.put(id, hardware);
      }
    }
    if (result.size() > 1 && Set.copyOf(result.values()).size() == 1) {
      var only = result.values().iterator().next();
      absent.forEach(id -> result.putIfAbsent(id, only));
    }
    return result;
  }

  private void followRenames(Map<String, String> present, Collection<String> absent) {
    var renames = new HashMap<String, String>();
    var kept = new HashSet<String>();
    var taken = new HashSet<String>();
    present.forEach((id, current) -> {
      var previous = lastSeen.get(id);
      if (previous != null) {
        var name = OriginHardware.nameOf(previous);
        // A name stays if any origin is still found under it; the others have moved.
        renames.merge(
            previous,
            current,
            (one, other) -> OriginHardware.nameOf(one).equals(name) ? one : other);
        var before = OriginHardware.partsOf(previous);
        OriginHardware.partsOf(current)
            .forEach(part -> (before.contains(part) ? kept : taken).add(part));
      }
    });
    taken.removeAll(kept);
    for (var id : absent) {
      lastSeen.computeIfPresent(id, (_, last) -> renames.getOrDefault(last, avoid(taken, last)));
    }
  }

  private static String avoid(Set<String> taken, String hardware) {
    return OriginHardware.join(
        OriginHardware.partsOf(hardware).stream()
            .map(part -> taken.contains(part) ? FORMER + part : part));
  }
}
