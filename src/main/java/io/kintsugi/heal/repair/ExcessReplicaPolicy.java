package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.core.Pure;
import io.kintsugi.format.WriteId;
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
  static List<Trim> of(
      String writeId,
      List<ShardObservation> copies,
      boolean sound,
      Predicate<String> settled,
      Predicate<String> leaving) {
    var good = copies.stream().filter(ShardObservation::isHealthy).toList();
    if (copies.size() < 2 || good.isEmpty()) {
      return List.of();
    }
    var kept =
        good.stream()
            .filter(copy -> settled.test(copy.location().originId()))
            .min(bestFirst(writeId, leaving));
    if (kept.isEmpty()) {
      return List.of();
    }
    var stays = kept.get();
    var trims = new ArrayList<Trim>();
    for (var copy : copies) {
      boolean here = settled.test(copy.location().originId());
      boolean bad = copy.isDamaged() && (!copy.isAbsent() || (here && stays.deep()));
      boolean spare = sound && copy.isHealthy() && stays.deep() && here && !copy.equals(stays);
      if (bad || spare) {
        trims.add(
            new Trim(copy.index(), copy.location().attemptId(), stays.location().attemptId()));
      }
    }
    return trims;
  }

  /// Returns the damaged copies of a shard that also has a healthy one. The task must not succeed
  /// while any remain, because success clears their damage reports.
  ///
  /// @param reported matches copies reported as damaged; a report holds until the copy is verified
  static List<ShardObservation> damaged(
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
  private static Comparator<ShardObservation> bestFirst(String writeId, Predicate<String> leaving) {
    long session = WriteId.parse(writeId).session();
    return Comparator.comparing((ShardObservation copy) -> !copy.deep())
        .thenComparing(copy -> leaving.test(copy.location().originId()))
        .thenComparing(copy -> WriteId.parse(copy.location().attemptId()).session() != session)
        .thenComparing(copy -> copy.location().attemptId());
  }
}
