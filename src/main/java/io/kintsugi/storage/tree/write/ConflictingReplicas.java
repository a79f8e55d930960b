package io.kintsugi.storage.tree.write;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.tree.lookup.FileContentVersion;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.lookup.WriteIntentOverlay;
import java.util.HashSet;
import java.util.Set;

/// Finds the replicas of a key that may differ from the content served to clients. A client that
/// overwrites or deletes the key has never seen them, so they must be backed up first.
@Pure
final class ConflictingReplicas {
  private ConflictingReplicas() {}

  static Set<FileReplica> find(Tree tree, FileLocator.ReplicaSet copies) {
    var conflicting = new HashSet<FileReplica>();
    var visible = copies.overlay().visible();
    var versions = FileContentVersion.of(visible, tree.conflicts());
    if (!versions.isEmpty()) {
      var version = versions.getFirst();
      version.copies().stream()
          .filter(copy -> !matchesPrimary(copy, version.fingerprint()))
          .forEach(copy -> conflicting.add(copy.replica()));
    }
    var intent = copies.intent();
    if (intent != null) {
      copies.replicas().stream()
          .filter(copy -> !visible.contains(copy))
          .filter(copy -> {
            var location =
                WriteIntentOverlay.findLocation(
                    intent.pendingReplicas(), copy.originId(), copy.path());
            return location != null
                && !WriteIntentOverlay.matchesRecordedFingerprint(location, copy.fingerprint());
          })
          .forEach(conflicting::add);
    }
    return conflicting;
  }

  /// An unhashed replica is assumed to match if size and modification time (in seconds) are equal,
  /// unless it has been written to since it was last hashed.
  private static boolean matchesPrimary(
      FileContentVersion.ComparedReplica copy, Fingerprint primaryFingerprint) {
    return switch (copy.relation()) {
      case CHOSEN, SAME -> true;
      case UNVERIFIED ->
          !copy.replica().isTouched()
              && copy.replica().fingerprint().modified().getEpochSecond()
                  == primaryFingerprint.modified().getEpochSecond();
      default -> false;
    };
  }
}
