package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.PendingReplica;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Applies a pending write intent to the replicas of a key, hiding those that it overwrites or
/// deletes.
///
/// @param visible the replicas that the intent does not supersede
/// @param staleOrigins unreachable origins that the intent has not been applied to, so that their
///   content is irrelevant
/// @param inDoubt whether the write may or may not have been published on an unreachable origin
@Pure
public record WriteIntentOverlay(
    List<FileReplica> visible, Set<String> staleOrigins, boolean inDoubt) {
  public WriteIntentOverlay {
    visible = List.copyOf(visible);
    staleOrigins = Set.copyOf(staleOrigins);
  }

  static WriteIntentOverlay of(
      @Nullable WriteIntent intent, List<FileReplica> replicas, Set<String> unreachable) {
    if (intent == null) {
      return new WriteIntentOverlay(replicas, Set.of(), false);
    }
    var current = withoutSuperseded(intent.pendingReplicas(), intent.createdAt(), replicas);
    if (!intent.open() || wasPublished(intent, replicas)) {
      var staleOrigins = new HashSet<String>();
      intent.pendingReplicas().forEach(location -> staleOrigins.add(location.originId()));
      staleOrigins.retainAll(unreachable);
      return new WriteIntentOverlay(current, staleOrigins, false);
    }
    boolean inDoubt =
        intent.pendingReplicas().stream()
            .anyMatch(location -> location.target() && unreachable.contains(location.originId()));
    var previousCreatedAt = intent.previousCreatedAt();
    return new WriteIntentOverlay(
        previousCreatedAt == null
            ? replicas
            : withoutSuperseded(intent.previousReplicas(), previousCreatedAt, replicas),
        Set.of(),
        inDoubt);
  }

  /// Returns whether a replica exists that this intent may have written: it is on a target origin,
  /// has the intended size and is not the previous file.
  public static boolean wasPublished(WriteIntent intent, List<FileReplica> replicas) {
    return replicas.stream()
        .anyMatch(copy -> {
          var location = findLocation(intent.pendingReplicas(), copy.originId(), copy.path());
          return location != null
              && location.target()
              && copy.fingerprint().sizeBytes() == intent.sizeBytes()
              && !isSuperseded(location, intent.createdAt(), copy.fingerprint());
        });
  }

  private static List<FileReplica> withoutSuperseded(
      List<PendingReplica> locations, Instant createdAt, List<FileReplica> replicas) {
    var remaining = new ArrayList<FileReplica>();
    for (var copy : replicas) {
      var location = findLocation(locations, copy.originId(), copy.path());
      if (location == null || !isSuperseded(location, createdAt, copy.fingerprint())) {
        remaining.add(copy);
      }
    }
    return remaining;
  }

  public static @Nullable PendingReplica findLocation(
      List<PendingReplica> locations, String originId, String path) {
    for (var location : locations) {
      if (location.originId().equals(originId) && location.path().equals(path)) {
        return location;
      }
    }
    return null;
  }

  /// Returns whether the current file predates the intent. If the origin was reachable when the
  /// intent was recorded, only the file observed then qualifies; otherwise any file modified before
  /// the intent does. All other files are newer external changes.
  public static boolean isSuperseded(
      PendingReplica location, Instant createdAt, Fingerprint current) {
    return matchesRecordedFingerprint(location, current)
        || (!location.observed()
            && current.modified().isAfter(Instant.EPOCH)
            && current.modified().isBefore(createdAt));
  }

  public static boolean matchesRecordedFingerprint(PendingReplica location, Fingerprint current) {
    var recorded = location.fingerprint();
    return recorded != null
        && recorded.sizeBytes() == current.sizeBytes()
        && recorded.modified().equals(current.modified());
  }
}
