package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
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
  record Drop(List<ShardTrim> trims) implements ReplicaReleasePlan {
    public Drop {
      trims = List.copyOf(trims);
    }
  }

  /// Verify these remaining replicas fully before dropping any other.
  record VerifyFirst(List<Integer> indexes) implements ReplicaReleasePlan {
    public VerifyFirst {
      indexes = List.copyOf(indexes);
    }
  }

  record Deferred(String reason) implements ReplicaReleasePlan {}

  /// Decides whether the departing replicas can be dropped.
  ///
  /// @param minCopies the number of replicas that must remain, or null if unknown
  static ReplicaReleasePlan decide(
      Collection<ShardObservation> departing,
      Collection<ShardObservation> remaining,
      @Nullable Integer minCopies,
      Predicate<String> isStable) {
    if (remaining.stream().anyMatch(copy -> !copy.isHealthy() && !copy.isAbsent())) {
      return new Deferred("a remaining copy is not known to be intact");
    }
    var intact =
        remaining.stream()
            .filter(copy -> copy.isHealthy() && isStable.test(copy.location().originId()))
            .sorted(
                Comparator.comparing((ShardObservation copy) -> !copy.deep())
                    .thenComparingInt(ShardObservation::index))
            .toList();
    long copies = intact.stream().map(copy -> copy.location().originId()).distinct().count();
    if (minCopies == null || copies < Math.max(1, minCopies)) {
      return new Deferred(
          "%d copies would remain, but %s are required (replication_factor, min_healthy_backends)"
              .formatted(copies, minCopies));
    }
    var unverified =
        intact.stream().limit(Math.max(1, minCopies)).filter(copy -> !copy.deep()).toList();
    if (!unverified.isEmpty()) {
      return new VerifyFirst(unverified.stream().map(ShardObservation::index).distinct().toList());
    }
    var retainedAttemptId = intact.getFirst().location().attemptId();
    return new Drop(
        departing.stream()
            .map(copy ->
                new ShardTrim(
                    copy.index(), copy.location().attemptId(), retainedAttemptId, minCopies))
            .toList());
  }
}
