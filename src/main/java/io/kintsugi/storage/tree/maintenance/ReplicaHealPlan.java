package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.contract.tree.CatalogTreeContract.Mismatch;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.tree.lookup.FileReplica;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Decides how to repair a corrupt, missing or differing replica. Performs no I/O.
@Pure
final class ReplicaHealPlan {
  private ReplicaHealPlan() {}

  /// The next step for a replica that was reported corrupt.
  sealed interface HealAction {
    /// The file no longer exists.
    record Gone() implements HealAction {}

    /// The replica's origin did not respond.
    record Unreachable(String reason) implements HealAction {}

    /// The file changed since it was found corrupt and must be hashed again.
    record Reverify(FileReplica copy) implements HealAction {}

    /// The change may be an edit, so the file must be left alone.
    ///
    /// @param recoverable whether another replica may have the expected content
    record Undecided(boolean recoverable) implements HealAction {}

    /// Repair from one of `donors`, most promising first. The list may be empty.
    record Heal(FileReplica copy, String sha256, List<FileReplica> donors) implements HealAction {
      public Heal {
        donors = List.copyOf(donors);
      }
    }
  }

  /// A replica is healed only if it is certainly corrupt and unchanged since that was found, and
  /// only from replicas on other origins that may have exactly the expected content.
  ///
  /// @param copies all replicas of the key
  /// @param unreachable failure reasons by origin id
  static HealAction planHeal(
      String originId,
      String path,
      List<FileReplica> copies,
      Map<String, String> unreachable,
      Comparator<FileReplica> nearestFirst) {
    var match =
        copies.stream()
            .filter(replica -> replica.originId().equals(originId) && replica.path().equals(path))
            .findFirst();
    if (match.isEmpty()) {
      var reason = unreachable.get(originId);
      return reason == null ? new HealAction.Gone() : new HealAction.Unreachable(reason);
    }
    var copy = match.get();
    var record = copy.record();
    if (record == null || !copy.isCorrupt() || copy.isTouched()) {
      return new HealAction.Reverify(copy);
    }
    var expectedSha256 = record.sha256();
    var donors = new ArrayList<FileReplica>();
    copies.stream()
        .filter(replica -> !replica.originId().equals(copy.originId()))
        .filter(replica -> mayHaveContent(replica, expectedSha256, copy.fingerprint().sizeBytes()))
        .sorted(
            Comparator.<FileReplica>comparingInt(replica -> replica.sha256() == null ? 1 : 0)
                .thenComparing(nearestFirst))
        .forEach(donors::add);
    return record.mismatch() == Mismatch.CORRUPTION
        ? new HealAction.Heal(copy, expectedSha256, donors)
        : new HealAction.Undecided(!donors.isEmpty() || !unreachable.isEmpty());
  }

  private static boolean mayHaveContent(FileReplica replica, String sha256, long sizeBytes) {
    var known = replica.sha256();
    return !replica.isCorrupt()
        && replica.fingerprint().sizeBytes() == sizeBytes
        && (known == null || known.equals(sha256));
  }

  /// The next step to bring one source in line with the primary replica.
  sealed interface SyncAction {
    record InSync() implements SyncAction {}

    /// The sizes match, so the replica must be hashed before it can be compared.
    record HashFirst(FileReplica copy) implements SyncAction {}

    /// Copy the primary replica to the source.
    ///
    /// @param replaced the replica to overwrite, or null if there is none
    /// @param quarantine whether to preserve the overwritten content
    record Transfer(@Nullable FileReplica replaced, boolean quarantine) implements SyncAction {}

    /// The replica is corrupt, which [ReplicaHealer] handles.
    record LeaveToHealer() implements SyncAction {}
  }

  /// @param sha256 the hash of the primary replica
  static SyncAction planSync(
      Source source, List<FileReplica> copies, FileReplica primary, String sha256) {
    var existing = copies.stream().filter(replica -> replica.source().equals(source)).findFirst();
    if (existing.isEmpty()) {
      return new SyncAction.Transfer(null, false);
    }
    var copy = existing.get();
    if (copy.equals(primary) || sha256.equals(copy.sha256())) {
      return new SyncAction.InSync();
    }
    if (copy.isCorrupt()) {
      return new SyncAction.LeaveToHealer();
    }
    if (copy.sha256() == null
        && copy.fingerprint().sizeBytes() == primary.fingerprint().sizeBytes()) {
      return new SyncAction.HashFirst(copy);
    }
    // Always keep a backup: timestamps of different origins cannot prove that a file is obsolete.
    return new SyncAction.Transfer(copy, true);
  }
}
