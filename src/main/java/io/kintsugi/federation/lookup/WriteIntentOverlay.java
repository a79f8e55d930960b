package io.kintsugi.federation.lookup;

import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Place;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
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
///     content is irrelevant
/// @param inDoubt whether the write may or may not have been published on an unreachable origin
@Pure
public record WriteIntentOverlay(List<FileReplica> shown, Set<String> excused, boolean inDoubt) {
  public WriteIntentOverlay {
    shown = List.copyOf(shown);
    excused = Set.copyOf(excused);
  }

  static WriteIntentOverlay of(@Nullable Deed deed, List<FileReplica> seen, Set<String> silent) {
    if (deed == null) {
      return new WriteIntentOverlay(seen, Set.of(), false);
    }
    var later = uncovered(deed.places(), deed.made(), seen);
    if (!deed.open() || tookPlace(deed, seen)) {
      var excused = new HashSet<String>();
      deed.places().forEach(place -> excused.add(place.originId()));
      excused.retainAll(silent);
      return new WriteIntentOverlay(later, excused, false);
    }
    boolean inDoubt =
        deed.places().stream()
            .anyMatch(place -> place.target() && silent.contains(place.originId()));
    var before = deed.beforeMade();
    return new WriteIntentOverlay(
        before == null ? seen : uncovered(deed.before(), before, seen), Set.of(), inDoubt);
  }

  /// Returns whether a replica exists that this intent may have written: it is on a target origin,
  /// has the intended size and is not the previous file.
  public static boolean tookPlace(Deed deed, List<FileReplica> seen) {
    return seen.stream()
        .anyMatch(copy -> {
          var place = place(deed.places(), copy.source().originId(), copy.path());
          return place != null
              && place.target()
              && copy.stamp().sizeBytes() == deed.sizeBytes()
              && !covers(place, deed.made(), copy.stamp());
        });
  }

  private static List<FileReplica> uncovered(
      List<Place> places, Instant made, List<FileReplica> seen) {
    var rest = new ArrayList<FileReplica>();
    for (var copy : seen) {
      var place = place(places, copy.source().originId(), copy.path());
      if (place == null || !covers(place, made, copy.stamp())) {
        rest.add(copy);
      }
    }
    return rest;
  }

  public static @Nullable Place place(List<Place> places, String originId, String path) {
    for (var place : places) {
      if (place.originId().equals(originId) && place.path().equals(path)) {
        return place;
      }
    }
    return null;
  }

  /// Returns whether the current file predates the intent. If the origin was reachable when the
  /// intent was recorded, only the file observed then qualifies; otherwise any file modified before
  /// the intent does. All other files are newer external changes.
  public static boolean covers(Place place, Instant made, FileStamp now) {
    return isKnown(place, now)
        || (!place.seen()
            && now.modified().isAfter(Instant.EPOCH)
            && now.modified().isBefore(made));
  }

  public static boolean isKnown(Place place, FileStamp now) {
    var known = place.stamp();
    return known != null
        && known.sizeBytes() == now.sizeBytes()
        && known.modified().equals(now.modified());
  }
}
