package io.kintsugi.monitoring.analytics;

import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.core.Pure;
import io.kintsugi.monitoring.analytics.store.PartitionCommand;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/// Decides a partition leader's next step towards the desired members and leader.
///
/// A partition belongs on the three workers that rank highest by rendezvous hashing. A member that
/// is down keeps its place until it is removed, or a worker with its id and a new data directory
/// appears. A member is dropped only after its replacement has caught up.
@Pure
final class MembershipPlanner {
  static final int REPLICAS = 3;

  sealed interface Step {}

  record Add(String member) implements Step {}

  record Drop(String member) implements Step {}

  record TransferLeadership(String member) implements Step {}

  private MembershipPlanner() {}

  /// Returns nothing if the partition is as desired or cannot be improved now.
  ///
  /// @param excluded the members that were removed while they were down
  static Optional<Step> plan(
      String leader, ReplicaStatus replica, List<WorkerStatus> live, Set<String> excluded) {
    var members = replica.members();
    var usable =
        live.stream()
            .filter(worker -> worker.problem() == null && !worker.leaving())
            .map(WorkerStatus::member)
            .toList();
    var desired =
        Stream.concat(
                usable.stream(), members.stream().filter(one -> !isRetired(one, live, excluded)))
            .distinct()
            .sorted(
                Comparator.comparingLong(
                    member -> PartitionCommand.stableHash(replica.partition() + "/" + member)))
            .limit(REPLICAS)
            .sorted()
            .toList();
    if (desired.isEmpty()) {
      return Optional.empty();
    }
    var preferred = desired.get(replica.partition() % desired.size());
    var successors = desired.contains(leader) ? List.of(preferred) : desired;
    return Stream.<Stream<Step>>of(
            desired.stream().filter(one -> !members.contains(one)).map(Add::new),
            members.stream()
                .filter(one -> !desired.contains(one) && !one.equals(leader))
                .map(Drop::new),
            successors.stream()
                .filter(one -> !one.equals(leader) && usable.contains(one))
                .map(TransferLeadership::new))
        .flatMap(steps -> steps)
        .findFirst();
  }

  private static boolean isRetired(String member, List<WorkerStatus> live, Set<String> excluded) {
    for (var worker : live) {
      if (worker.member().equals(member)) {
        return worker.leaving();
      }
    }
    return excluded.contains(member)
        || live.stream().anyMatch(worker -> worker.id().equals(WorkerStatus.idOf(member)));
  }
}
