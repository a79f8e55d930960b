package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Decides whether replicas on a draining or removed origin can be dropped instead of moved. This
/// applies when every other origin already holds a replica.
@Pure
sealed interface ReplicaReleasePlan {
  record GiveUp(List<Trim> trims) implements ReplicaReleasePlan {
    public GiveUp {
      trims = List.copyOf(trims);
    }
  }

  /// Verify these remaining replicas fully before dropping any other.
  record LookFirst(List<Integer> indexes) implements ReplicaReleasePlan {
    public LookFirst {
      indexes = List.copyOf(indexes);
    }
  }

  record NotNow(String reason) implements ReplicaReleasePlan {}

  /// @param minCopies the number of replicas that must remain, or null if unknown
  static ReplicaReleasePlan of(
      Collection<ShardObservation> leaving,
      Collection<ShardObservation> staying,
      @Nullable Integer enough,
      Predicate<String> settled) {
    if (staying.stream().anyMatch(copy -> !copy.isHealthy() && !copy.isAbsent())) {
      return new NotNow("a remaining copy is not known to be intact");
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
          "%d copies would remain, but %s are required (replication_factor, min_healthy_backends)"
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
