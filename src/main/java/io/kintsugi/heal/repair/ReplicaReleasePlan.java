package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// What becomes of whole copies that are to leave their origins where every other origin has one
/// already: they are given up, if those that stay are enough.
@Pure
sealed interface ReplicaReleasePlan {
  /// Drop their rows.
  record GiveUp(List<Trim> trims) implements ReplicaReleasePlan {
    public GiveUp {
      trims = List.copyOf(trims);
    }
  }

  /// Read these whole first: nothing is given up for what nobody has seen.
  record LookFirst(List<Integer> indexes) implements ReplicaReleasePlan {
    public LookFirst {
      indexes = List.copyOf(indexes);
    }
  }

  record NotNow(String reason) implements ReplicaReleasePlan {}

  /// Decides.
  ///
  /// @param staying all other copies
  /// @param enough so many must stay; null: nobody said how many
  /// @param settled whether an origin can be relied on for good
  static ReplicaReleasePlan of(
      Collection<ShardObservation> leaving,
      Collection<ShardObservation> staying,
      @Nullable Integer enough,
      Predicate<String> settled) {
    if (staying.stream().anyMatch(copy -> !copy.isHealthy() && !copy.isAbsent())) {
      return new NotNow("a copy that is to stay is not known to be sound");
    }
    var sound =
        staying.stream()
            .filter(copy -> copy.isHealthy() && settled.test(copy.location().originId()))
            .sorted(
                Comparator.comparing((ShardObservation copy) -> !copy.deep())
                    .thenComparingInt(ShardObservation::index))
            .toList();
    long copies = sound.stream().map(copy -> copy.location().originId()).distinct().count();
    if (enough == null || copies < Math.max(1, enough)) {
      return new NotNow(
          "%d copies would stay, and %s must (replication_factor, min_healthy_backends)"
              .formatted(copies, enough));
    }
    var unseen = sound.stream().limit(Math.max(1, enough)).filter(copy -> !copy.deep()).toList();
    if (!unseen.isEmpty()) {
      return new LookFirst(unseen.stream().map(ShardObservation::index).distinct().toList());
    }
    var kept = sound.getFirst().location().attemptId();
    return new GiveUp(
        leaving.stream()
            .map(copy -> new Trim(copy.index(), copy.location().attemptId(), kept, enough))
            .toList());
  }
}
