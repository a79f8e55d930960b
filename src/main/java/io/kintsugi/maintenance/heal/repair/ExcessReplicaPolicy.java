package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.WriteId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/// Selects which copies of a duplicated shard to drop. One checked, healthy copy on a stable origin
/// is always retained.
@Pure
final class ExcessReplicaPolicy {
  private ExcessReplicaPolicy() {}

  /// Selects damaged copies, which need no repair while a healthy one exists, and unreadable copies
  /// on stable origins. Copies on an out origin are kept because the origin may return.
  ///
  /// @param copies all copies of one shard
  /// @param includeIntact whether to select redundant intact copies too
  static List<ShardTrim> selectTrims(
      String writeId,
      List<ShardObservation> copies,
      boolean includeIntact,
      Predicate<String> isStable,
      Predicate<String> isDraining) {
    var healthy = copies.stream().filter(ShardObservation::isHealthy).toList();
    if (copies.size() < 2 || healthy.isEmpty()) {
      return List.of();
    }
    var best =
        healthy.stream()
            .filter(copy -> isStable.test(copy.location().originId()))
            .min(bestFirst(writeId, isDraining));
    if (best.isEmpty()) {
      return List.of();
    }
    var retained = best.get();
    var trims = new ArrayList<ShardTrim>();
    for (var copy : copies) {
      boolean stable = isStable.test(copy.location().originId());
      boolean damaged = copy.isDamaged() && (!copy.isAbsent() || (stable && retained.deep()));
      boolean redundant =
          includeIntact && copy.isHealthy() && retained.deep() && stable && !copy.equals(retained);
      if (damaged || redundant) {
        trims.add(
            new ShardTrim(
                copy.index(), copy.location().attemptId(), retained.location().attemptId(), null));
      }
    }
    return trims;
  }

  /// Returns the damaged copies of a shard that also has a healthy one. The task must not succeed
  /// while any remain, because success clears their damage reports.
  ///
  /// @param reported matches copies reported as damaged; a report holds until the copy is verified
  static List<ShardObservation> damagedCopies(
      List<ShardObservation> copies, Predicate<ShardObservation> reported) {
    return copies.stream().noneMatch(ShardObservation::isHealthy)
        ? List.of()
        : copies.stream()
            .filter(copy -> !copy.isHealthy() && !copy.isAbsent())
            .filter(copy -> copy.isDamaged() || reported.test(copy))
            .toList();
  }

  /// Prefers a fully verified copy, then one on an origin that is not draining, then the original
  /// over a backfilled copy.
  private static Comparator<ShardObservation> bestFirst(
      String writeId, Predicate<String> isDraining) {
    long session = WriteId.parse(writeId).session();
    return Comparator.comparing((ShardObservation copy) -> !copy.deep())
        .thenComparing(copy -> isDraining.test(copy.location().originId()))
        .thenComparing(copy -> WriteId.parse(copy.location().attemptId()).session() != session)
        .thenComparing(copy -> copy.location().attemptId());
  }
}
