package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.core.Pure;
import io.kintsugi.format.WriteId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/// Which copies of a shard that is there more than once are dropped. One always stays, and it is
/// one that was looked at.
@Pure
final class ExcessReplicaPolicy {
  private ExcessReplicaPolicy() {}

  /// Copies that are damaged beside a sound one are never mended, but dropped. So are those that
  /// cannot be read on an origin that is here; an absent origin may bring its copies back.
  ///
  /// @param copies all copies of one shard
  /// @param sound whether sound copies may be dropped too, for as long as one stays
  /// @param settled whether an origin can be relied on for good
  /// @param leaving whether an origin is being emptied: nothing stays for its sake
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

  /// Damaged copies beside a sound one. For as long as they are there, nobody may be told that all
  /// is well: they would count as sound from then on.
  ///
  /// @param copies all copies of one shard
  /// @param reported whether a copy was said to be damaged: that holds until it was looked at
  static List<ShardObservation> damaged(
      List<ShardObservation> copies, Predicate<ShardObservation> reported) {
    return copies.stream().noneMatch(ShardObservation::isHealthy)
        ? List.of()
        : copies.stream()
            .filter(copy -> !copy.isHealthy() && !copy.isAbsent())
            .filter(copy -> copy.isDamaged() || reported.test(copy))
            .toList();
  }

  /// The one that was looked at whole; then one that need not leave; then the one that was written
  /// with its segment, so that what was added while an origin was away goes again.
  private static Comparator<ShardObservation> bestFirst(String writeId, Predicate<String> leaving) {
    long session = WriteId.parse(writeId).session();
    return Comparator.comparing((ShardObservation copy) -> !copy.deep())
        .thenComparing(copy -> leaving.test(copy.location().originId()))
        .thenComparing(copy -> WriteId.parse(copy.location().attemptId()).session() != session)
        .thenComparing(copy -> copy.location().attemptId());
  }
}
