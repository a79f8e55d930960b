package io.kintsugi.storage.object.read;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.OriginRouter;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Predicate;

/// Selects the shards from which a stripe is read.
@Pure
sealed interface ReadSourceSelection {
  /// These shards contain the requested bytes, so no decoding is needed.
  record Direct(List<Candidate> shards) implements ReadSourceSelection {}

  /// Exactly k shards, in index order, from which the requested bytes are reconstructed.
  record Rebuild(List<Candidate> shards) implements ReadSourceSelection {}

  /// Too few shards are left.
  record Insufficient() implements ReadSourceSelection {}

  /// How desirable a replica is as a source, best first.
  enum Preference {
    /// Its block has already been received.
    ARRIVED,
    /// It is good, and its disk has been asked to read ahead.
    PREFETCHED,
    GOOD,
    /// It was slow or failed for another stripe, or its origin is slow or unhealthy.
    POOR,
    /// Its block for this stripe was requested and is overdue.
    LATE
  }

  /// A shard replica that could be read, with the rank of its origin.
  ///
  /// @param onOtherNode whether its blocks would cross the network between two nodes
  record Candidate(
      int index, String attemptId, Preference preference, OriginRank rank, boolean onOtherNode) {
    boolean isPoor() {
      return preference.compareTo(Preference.POOR) >= 0;
    }

    private boolean isLate() {
      return preference == Preference.LATE;
    }
  }

  Comparator<Candidate> BEST_FIRST =
      Comparator.comparing(Candidate::preference)
          .thenComparing(Candidate::rank, OriginRank::compareIgnoringLatency)
          .thenComparing(Candidate::onOtherNode)
          .thenComparing(Candidate::rank)
          .thenComparingInt(Candidate::index)
          .thenComparing(Candidate::attemptId);

  /// One late replica is worse than any number of poor ones.
  Comparator<List<Candidate>> FEWER_POOR =
      Comparator.<List<Candidate>>comparingLong(list -> count(list, Candidate::isLate))
          .thenComparingLong(list -> count(list, Candidate::isPoor));

  /// A full stripe is read from the best origins by health and priority, preferring this node's
  /// among equals, because decoding costs less than the network, then data shards, and then the
  /// first parity shard, which repairs one loss by XOR alone. A partial stripe is read directly
  /// from its data shards unless one of them is poor.
  ///
  /// @param first the first data shard that contains requested bytes
  /// @param last the last data shard that contains requested bytes
  /// @param explore whether to read the second-best replica, to refresh its latency estimate
  static ReadSourceSelection choose(
      int k, int first, int last, List<Candidate> candidates, boolean explore) {
    if (k == 1) {
      return chooseReplica(candidates, explore);
    }
    if (isUniform(k, candidates)) {
      return new Direct(candidates.subList(first, last + 1));
    }
    var best = new TreeMap<Integer, Candidate>();
    candidates.forEach(c -> best.merge(c.index(), c, ReadSourceSelection::better));
    var dataShards = List.copyOf(best.subMap(first, last + 1).values());
    boolean complete = dataShards.size() == last - first + 1;
    boolean allGood = complete && dataShards.stream().noneMatch(Candidate::isPoor);
    if (allGood && dataShards.size() < k) {
      return new Direct(dataShards);
    }
    var sources = bestSources(k, List.copyOf(best.values()));
    if (sources.size() < k) {
      return complete ? new Direct(dataShards) : new Insufficient();
    }
    if (complete && sources.containsAll(dataShards)) {
      return new Direct(dataShards);
    }
    if (complete && !allGood && FEWER_POOR.compare(dataShards, sources) <= 0) {
      return new Direct(dataShards);
    }
    return new Rebuild(sources);
  }

  /// Recognizes the usual case without sorting: one replica per shard in index order, all equally
  /// good.
  private static boolean isUniform(int k, List<Candidate> candidates) {
    for (int i = 0; i < candidates.size(); i++) {
      var candidate = candidates.get(i);
      if (candidate.index() != i
          || candidate.preference() != Preference.GOOD
          || candidate.onOtherNode()
          || candidate.rank().compareIgnoringLatency(candidates.getFirst().rank()) != 0) {
        return false;
      }
    }
    return candidates.size() >= k;
  }

  private static ReadSourceSelection chooseReplica(List<Candidate> candidates, boolean explore) {
    if (candidates.isEmpty()) {
      return new Insufficient();
    }
    if (!explore) {
      return new Direct(List.of(Collections.min(candidates, BEST_FIRST)));
    }
    var sorted = candidates.stream().sorted(BEST_FIRST).toList();
    boolean useSecondBest =
        sorted.getFirst().preference() == Preference.GOOD
            && !sorted.get(Math.min(1, sorted.size() - 1)).isPoor()
            && OriginRouter.mayExplore(sorted.stream().map(Candidate::rank).toList());
    return new Direct(List.of(sorted.get(useSecondBest ? 1 : 0)));
  }

  private static Candidate better(Candidate left, Candidate right) {
    return BEST_FIRST.compare(left, right) <= 0 ? left : right;
  }

  private static List<Candidate> bestSources(int k, List<Candidate> candidates) {
    var sorted = new ArrayList<>(candidates);
    sorted.sort(
        Comparator.comparing(Candidate::preference)
            .thenComparing(Candidate::rank, OriginRank::compareIgnoringLatency)
            .thenComparing(Candidate::onOtherNode)
            .thenComparingInt(candidate -> Integer.compare(candidate.index(), k))
            .thenComparing(BEST_FIRST));
    return sorted.stream().limit(k).sorted(Comparator.comparingInt(Candidate::index)).toList();
  }

  private static long count(List<Candidate> candidates, Predicate<Candidate> predicate) {
    return candidates.stream().filter(predicate).count();
  }

  /// Returns whether the stripe could be read if the unreachable shards came back. Both counts are
  /// of distinct shard indexes.
  static boolean isRecoverable(int k, int intact, int unreachable) {
    return intact + unreachable >= k;
  }
}
