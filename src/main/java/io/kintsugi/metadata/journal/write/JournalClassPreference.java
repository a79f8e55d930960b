package io.kintsugi.metadata.journal.write;

import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Finds the fastest storage class that can hold all copies of the journal, so that the writes to a
/// bucket on SSDs do not make hard disks seek.
///
/// Classes do not declare their speed. They are tried in the order of the size of their origins,
/// and judged by their quickest append, which load does not distort. Others are not tried once one
/// is too fast for a hard disk.
final class JournalClassPreference {
  private static final int MIN_SAMPLES = 24;
  private static final long FAST_NANOS = Duration.ofMillis(2).toNanos();

  /// A class must be this many times as fast to be preferred to an earlier one.
  private static final int MIN_SPEEDUP = 2;

  private record Samples(int count, long minNanos) {}

  private final Map<String, Samples> samplesByOrigin = new HashMap<>();

  void recordAppend(String originId, long nanos) {
    samplesByOrigin.merge(originId, new Samples(1, nanos), JournalClassPreference::merge);
  }

  private static Samples merge(Samples a, Samples b) {
    return new Samples(
        Math.min(MIN_SAMPLES, a.count() + b.count()), Math.min(a.minNanos(), b.minNanos()));
  }

  /// Returns null if the pool has only one class, or if none has enough origins.
  @Nullable String choose(List<OriginState> origins, int copies) {
    if (origins.stream()
        .allMatch(origin -> origin.storageClass().equals(origins.getFirst().storageClass()))) {
      return null;
    }
    String best = null;
    long bestNanos = Long.MAX_VALUE;
    for (var members : findCandidates(origins, copies)) {
      var samples =
          members.stream()
              .map(origin ->
                  samplesByOrigin.getOrDefault(origin.id(), new Samples(0, Long.MAX_VALUE)))
              .reduce(JournalClassPreference::merge)
              .orElseThrow();
      if (samples.count() < MIN_SAMPLES || samples.minNanos() < FAST_NANOS) {
        return members.getFirst().storageClass();
      }
      if (samples.minNanos() < bestNanos / MIN_SPEEDUP) {
        best = members.getFirst().storageClass();
        bestNanos = samples.minNanos();
      }
    }
    return best;
  }

  /// Returns the origins of each class that can take all copies, those with the smallest first.
  private static List<List<OriginState>> findCandidates(List<OriginState> origins, int copies) {
    return origins.stream()
        .filter(origin ->
            JournalPlacementPolicy.isUsable(origin)
                && origin.writable()
                && origin.canFlush()
                && !origin.remote())
        .collect(Collectors.groupingBy(OriginState::storageClass))
        .values()
        .stream()
        .filter(members -> JournalPlacementPolicy.usableDomains(members) >= copies)
        .sorted(
            Comparator.<List<OriginState>>comparingLong(
                    members -> members.stream().mapToLong(OriginState::totalBytes).max().orElse(0))
                .thenComparing(
                    members -> members.getFirst().storageClass().equals(StorageClass.STANDARD))
                .thenComparing(members -> members.getFirst().storageClass()))
        .toList();
  }
}
