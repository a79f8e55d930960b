package io.kintsugi.heal.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.heal.repair.SegmentRepair;
import io.kintsugi.heal.repair.ShardObservation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// The mutable state of one segment in a [PackRepairBatch].
final class PackRepairItem {
  final SegmentRepair repair;
  final Segment segment;
  final Set<Integer> lost;
  final ShardLocation source;

  final Map<Integer, ShardObservation> found = new HashMap<>();

  /// Locations of the new copies.
  final List<ShardLocation> written = new ArrayList<>();

  /// New records by shard index; cleared once they have been sent.
  Map<Integer, byte[]> built = Map.of();

  PackRepairItem(SegmentRepair repair) {
    this.repair = repair;
    segment = repair.claim().task().segment();
    lost = PackRepairPlan.lost(repair.claim());
    source = PackRepairPlan.source(repair.claim());
  }

  PackLocation place() {
    return requireNonNull(source.packed());
  }

  long recordBytes() {
    return place().sizeBytes();
  }

  List<ShardLocation> lostPlaces() {
    return segment.locations().stream().filter(at -> lost.contains(at.index())).toList();
  }

  String replacedBy(ShardLocation written) {
    return lostPlaces().stream()
        .filter(at -> at.index() == written.index())
        .findFirst()
        .orElseThrow()
        .attemptId();
  }
}
