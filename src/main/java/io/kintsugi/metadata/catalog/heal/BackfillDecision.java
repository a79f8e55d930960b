package io.kintsugi.metadata.catalog.heal;

import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueBackfills;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.UUID;
import java.util.stream.Collectors;

/// Decides whether the shards that a segment has on origins that are out can be rebuilt now.
///
/// @param lacking the copies to replace; empty if the outcome is `COMPLETE`
@Pure
record BackfillDecision(Outcome outcome, List<Copy> lacking) {
  enum Outcome {
    COMPLETE,
    /// More failures than parity shards suggest an outage that will end.
    DEFERRED,
    NO_FREE_DOMAIN,
    REBUILD
  }

  /// A location of the segment.
  ///
  /// @param valid whether it is durable on the origin's current incarnation
  record Copy(int index, UUID attemptId, String originId, boolean valid) {}

  /// A failure domain is free if it has no shard of the segment, or only duplicates.
  static BackfillDecision of(int m, List<Copy> copies, EnqueueBackfills request) {
    var present =
        copies.stream().filter(copy -> !request.outOriginIds().contains(copy.originId())).toList();
    var lacking =
        copies.stream()
            .filter(copy -> copy.valid() && !present.contains(copy) && !hasOther(present, copy))
            .toList();
    if (lacking.isEmpty()) {
      return new BackfillDecision(Outcome.COMPLETE, lacking);
    }
    int outCount =
        lacking.stream()
            .mapToInt(copy -> request.outCountInClassOf(copy.originId()))
            .max()
            .orElseThrow();
    if (m < Math.max(outCount, lacking.stream().map(Copy::index).distinct().count())) {
      return new BackfillDecision(Outcome.DEFERRED, lacking);
    }
    var occupiedOrigins =
        present.stream()
            .filter(copy -> !hasOther(present, copy))
            .map(Copy::originId)
            .collect(Collectors.toSet());
    var occupiedDomains =
        request.candidates().stream()
            .filter(candidate -> occupiedOrigins.contains(candidate.originId()))
            .map(CandidateOrigin::domain)
            .collect(Collectors.toSet());
    boolean hasFreeDomain =
        request.candidates().stream()
            .anyMatch(
                candidate -> candidate.writable() && !occupiedDomains.contains(candidate.domain()));
    return new BackfillDecision(hasFreeDomain ? Outcome.REBUILD : Outcome.NO_FREE_DOMAIN, lacking);
  }

  private static boolean hasOther(List<Copy> copies, Copy copy) {
    return copies.stream()
        .anyMatch(other -> other.valid() && other.index() == copy.index() && !other.equals(copy));
  }
}
