package io.kintsugi.storage.tree.write;

import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.PendingReplica;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.tree.lookup.FileContentVersion;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.WriteIntentOverlay;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Checks whether a key may be changed, and computes the locations that its write intent must
/// cover.
@Pure
final class TreeWritePreconditions {
  private TreeWritePreconditions() {}

  static void requireWritable(Tree tree) {
    if (!tree.writes()) {
      throw KintsugiException.of(
          FailureCode.FORBIDDEN,
          "Tree " + tree.name() + " is read-only. Enable writes in its tree definition.",
          FailureReason.READ_ONLY);
    }
  }

  static void requireValidKey(String key) {
    if (!TreePathMapper.isValidKey(key)) {
      throw KintsugiException.invalid(
          "Key "
              + key
              + " is not a valid file path: a segment is empty, . or .., longer than 255 bytes, or"
              + " contains NUL",
          FailureReason.KEY);
    }
  }

  /// Evaluates the conditions of a write. Throws PRECONDITION_FAILED if they do not hold, or
  /// UNAVAILABLE if the key's state cannot be determined.
  static void requireCondition(
      WritePrecondition condition, Tree tree, String key, FileLocator.ReplicaSet replicaSet) {
    if (condition.equals(WritePrecondition.NONE)) {
      return;
    }
    var overlay = replicaSet.overlay();
    var visible = FileLocator.visibleVersions(tree, replicaSet, overlay);
    if (overlay.inDoubt() || (visible.versions().isEmpty() && !visible.unreachable().isEmpty())) {
      throw FileLocator.originsUnavailable(
          tree, "Cannot determine whether " + key + " exists", replicaSet.unreachable());
    }
    requireCondition(
        condition,
        key,
        visible.versions().isEmpty() ? null : visible.versions().getFirst().toEntry(key, null));
  }

  /// @param entry null if the key does not exist
  static void requireCondition(WritePrecondition condition, String key, @Nullable Entry entry) {
    boolean satisfied =
        condition.matchesEtag(entry == null ? null : entry.etag())
            && (entry == null
                || condition.matchesSizeAndTime(
                    entry.fingerprint().sizeBytes(), entry.fingerprint().modified()));
    if (!satisfied) {
      throw WritePrecondition.notMet(key, entry != null);
    }
  }

  /// Returns every location where the key exists, may exist or will be written.
  ///
  /// @param lastKnownFiles the catalog records of the key on unreachable origins
  static List<PendingReplica> intentLocations(
      Tree tree,
      String key,
      FileLocator.ReplicaSet replicaSet,
      Set<Source> targets,
      List<FileRecord> lastKnownFiles) {
    var locations = new ArrayList<PendingReplica>();
    for (var source : tree.sources()) {
      var id = source.originId();
      var path = TreePathMapper.toPath(source, key);
      boolean target = targets.contains(source);
      var replica =
          replicaSet.replicas().stream().filter(copy -> copy.source().equals(source)).findFirst();
      if (replica.isPresent()) {
        locations.add(new PendingReplica(id, path, true, replica.get().fingerprint(), target));
      } else if (replicaSet.unreachable().containsKey(id)) {
        locations.add(
            new PendingReplica(
                id,
                path,
                false,
                lastKnownFingerprint(tree, replicaSet, id, path, lastKnownFiles),
                target));
      } else if (target) {
        locations.add(new PendingReplica(id, path, true, null, true));
      }
    }
    return locations;
  }

  /// Returns the fingerprint of the file on an unreachable origin if it is known to hold content
  /// that clients have seen, otherwise null.
  private static @Nullable Fingerprint lastKnownFingerprint(
      Tree tree,
      FileLocator.ReplicaSet replicaSet,
      String originId,
      String path,
      List<FileRecord> lastKnownFiles) {
    var intent = replicaSet.intent();
    var previous =
        intent == null
            ? null
            : WriteIntentOverlay.findLocation(intent.pendingReplicas(), originId, path);
    if (previous != null) {
      return previous.fingerprint();
    }
    var visible = FileContentVersion.of(replicaSet.overlay().visible(), tree.conflicts());
    var sha256 = visible.isEmpty() ? null : visible.getFirst().primary().sha256();
    return lastKnownFiles.stream()
        .filter(file -> file.originId().equals(originId) && file.path().equals(path))
        .filter(file -> file.corruptSha256() == null && file.sha256().equals(sha256))
        .map(FileRecord::fingerprint)
        .findFirst()
        .orElse(null);
  }

  /// Returns the locations still to be updated. Locations known to be empty need no update.
  static List<PendingReplica> remainingLocations(
      List<PendingReplica> locations, Set<String> appliedPaths) {
    return locations.stream()
        .filter(location -> !location.observed() || location.fingerprint() != null)
        .filter(location -> !appliedPaths.contains(location.originId() + "/" + location.path()))
        .toList();
  }
}
