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

/// On which terms a key may be changed, and what has to be known before it is.
@Pure
final class TreeWritePreconditions {
  private TreeWritePreconditions() {}

  static void requireWrites(Tree tree) {
    if (!tree.writes()) {
      throw KintsugiException.of(
          FailureCode.FORBIDDEN,
          tree.name()
              + " shows files of several origins and is read-only; it takes writes once its tree"
              + " says so (writes)",
          "what",
          "read-only");
    }
  }

  static void requirePossible(String key) {
    if (!TreePathMapper.isPossible(key)) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST,
          "no file can bear the key "
              + key
              + ": a part of it is empty, . or .., longer than 255 bytes, or holds a NUL",
          "what",
          "key");
    }
  }

  /// Fails with PRECONDITION_FAILED unless what is shown of a key is as its writer expects.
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
      throw FileLocator.unknown(tree, "whether " + key + " exists is unknown", copies.silent());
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

  /// Where a deed has to arrive: wherever the key is, may be, or is to be.
  ///
  /// @param remembered what is known of files on origins that are silent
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

  /// What lay on a silent origin, if that was what the key shows; null: nobody knows.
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

  /// What is left of the places of a deed that has arrived on some: nothing can be left where
  /// nothing was.
  static List<Place> left(List<Place> places, Set<String> reachedPaths) {
    return places.stream()
        .filter(place -> !place.seen() || place.stamp() != null)
        .filter(place -> !reachedPaths.contains(place.originId() + "/" + place.path()))
        .toList();
  }
}
