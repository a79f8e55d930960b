package io.kintsugi.federation.write;

import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.Pure;
import io.kintsugi.federation.lookup.FileContentVersion;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.lookup.WriteIntentOverlay;
import java.util.HashSet;
import java.util.Set;

/// Finds the replicas of a key that may differ from the content served to clients. A client that
/// overwrites or deletes the key has never seen them, so they must be backed up first.
@Pure
final class ConflictingReplicas {
  private ConflictingReplicas() {}

  static Set<FileReplica> of(Tree tree, FileLocator.Copies copies) {
    var strangers = new HashSet<FileReplica>();
    var shown = copies.covering().shown();
    var versions = FileContentVersion.of(shown, tree.conflicts());
    if (!versions.isEmpty()) {
      var version = versions.getFirst();
      version.copies().stream()
          .filter(copy -> !isShown(copy, version.stamp()))
          .forEach(copy -> strangers.add(copy.seen()));
    }
    var deed = copies.deed();
    if (deed != null) {
      copies.seen().stream()
          .filter(copy -> !shown.contains(copy))
          .filter(copy -> {
            var place =
                WriteIntentOverlay.place(deed.places(), copy.source().originId(), copy.path());
            return place != null && !WriteIntentOverlay.isKnown(place, copy.stamp());
          })
          .forEach(strangers::add);
    }
    return strangers;
  }

  /// An unhashed replica is assumed to match if size and modification time (in seconds) are equal.
  private static boolean isShown(FileContentVersion.Related copy, FileStamp shown) {
    return switch (copy.relation()) {
      case Copy.CHOSEN, Copy.SAME -> true;
      case Copy.UNVERIFIED ->
          copy.seen().stamp().modified().getEpochSecond() == shown.modified().getEpochSecond();
      default -> false;
    };
  }
}
