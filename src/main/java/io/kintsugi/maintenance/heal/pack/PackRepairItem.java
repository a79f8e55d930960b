package io.kintsugi.maintenance.heal.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.maintenance.heal.repair.SegmentRepair;
import io.kintsugi.maintenance.heal.repair.ShardObservation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// The mutable state of one segment in a [PackRepairBatch].
final class PackRepairItem {
  final SegmentRepair repair;
  final Segment segment;
  final Set<Integer> damagedIndexes;
  final ShardLocation source;

  final Map<Integer, ShardObservation> damagedCopies = new HashMap<>();

  /// Locations of the new copies.
  final List<ShardLocation> written = new ArrayList<>();

  /// New records by shard index; cleared once they have been sent.
  Map<Integer, byte[]> rebuiltRecords = Map.of();

  PackRepairItem(SegmentRepair repair, Map<String, OriginState> origins) {
    this.repair = repair;
    segment = repair.claim().task().segment();
    damagedIndexes = PackRepairPlan.damagedIndexes(repair.claim());
    source = PackRepairPlan.chooseSource(repair.claim(), origins);
  }

  PackLocation sourcePackLocation() {
    return requireNonNull(source.packed());
  }

  long recordBytes() {
    return sourcePackLocation().sizeBytes();
  }

  List<ShardLocation> damagedLocations() {
    return segment.locations().stream()
        .filter(location -> damagedIndexes.contains(location.index()))
        .toList();
  }

  String replacedAttemptId(ShardLocation written) {
    return damagedLocations().stream()
        .filter(location -> location.index() == written.index())
        .findFirst()
        .orElseThrow()
        .attemptId();
  }
}
