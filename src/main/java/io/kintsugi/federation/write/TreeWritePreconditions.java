package io.kintsugi.federation.write;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Place;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.federation.lookup.FileContentVersion;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.WriteIntentOverlay;
import io.kintsugi.federation.registry.TreePathMapper;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Checks whether a key may be changed, and computes the locations that its write intent must
/// cover.
@Pure
final class TreeWritePreconditions {
  private TreeWritePreconditions() {}

  static void requireWrites(Tree tree) {
    if (!tree.writes()) {
      throw KintsugiException.of(
          FailureCode.FORBIDDEN,
          "Federated bucket " + tree.name() + " is read-only. Enable writes in its tree definition.",
          "what",
          "read-only");
    }
  }

  static void requirePossible(String key) {
    if (!TreePathMapper.isPossible(key)) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST,
          "Key " + key + " is not a valid file path: a segment is empty, . or .., longer than 255 bytes, or contains NUL",
          "what",
          "key");
    }
  }

  /// Evaluates If-Match and If-None-Match. Throws PRECONDITION_FAILED if they do not hold, or
  /// UNAVAILABLE if the key's state cannot be determined.
  static void require(
      WritePrecondition condition, Tree tree, String key, FileLocator.Copies copies) {
    var match = condition.ifMatch();
    var none = condition.ifNoneMatch();
    if (match == null && none == null) {
      return;
    }
    var covering = copies.covering();
    var shown = FileLocator.shown(tree, copies, covering);
    if (covering.inDoubt() || (shown.versions().isEmpty() && !shown.silent().isEmpty())) {
      throw FileLocator.unknown(tree, "Cannot determine whether " + key + " exists", copies.silent());
    }
    var etag =
        shown.versions().isEmpty() ? null : shown.versions().getFirst().entry(key, null).etag();
    boolean holds =
        (match == null || (etag != null && (match.equals("*") || match.equals(etag))))
            && (none == null || etag == null || !(none.equals("*") || none.equals(etag)));
    if (!holds) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          key + (etag == null ? " does not exist" : " exists, with ETag " + etag));
    }
  }

  /// Returns every location where the key exists, may exist or will be written.
  ///
  /// @param lastKnownFiles the catalog records of the key on unreachable origins
  static List<Place> places(
      Tree tree,
      String key,
      FileLocator.Copies copies,
      Set<Source> targets,
      List<FileRecord> remembered) {
    var places = new ArrayList<Place>();
    for (var source : tree.sources()) {
      var id = source.originId();
      var path = TreePathMapper.of(source, key);
      boolean target = targets.contains(source);
      var seen = copies.seen().stream().filter(copy -> copy.source().equals(source)).findFirst();
      if (seen.isPresent()) {
        places.add(new Place(id, path, true, seen.get().stamp(), target));
      } else if (copies.silent().containsKey(id)) {
        places.add(new Place(id, path, false, known(tree, copies, id, path, remembered), target));
      } else if (target) {
        places.add(new Place(id, path, true, null, true));
      }
    }
    return places;
  }

  /// Returns the fingerprint of the file on an unreachable origin if it is known to hold content
  /// that clients have seen, otherwise null.
  private static @Nullable FileStamp known(
      Tree tree,
      FileLocator.Copies copies,
      String originId,
      String path,
      List<FileRecord> remembered) {
    var deed = copies.deed();
    var before = deed == null ? null : WriteIntentOverlay.place(deed.places(), originId, path);
    if (before != null) {
      return before.stamp();
    }
    var shown = FileContentVersion.of(copies.covering().shown(), tree.conflicts());
    var sha256 = shown.isEmpty() ? null : shown.getFirst().lead().sha256();
    return remembered.stream()
        .filter(file -> file.originId().equals(originId) && file.path().equals(path))
        .filter(file -> file.rotSha256() == null && file.sha256().equals(sha256))
        .map(FileRecord::stamp)
        .findFirst()
        .orElse(null);
  }

  /// Returns the locations still to be updated. Locations known to be empty need no update.
  static List<Place> left(List<Place> places, Set<String> reachedPaths) {
    return places.stream()
        .filter(place -> !place.seen() || place.stamp() != null)
        .filter(place -> !reachedPaths.contains(place.originId() + "/" + place.path()))
        .toList();
  }
}
