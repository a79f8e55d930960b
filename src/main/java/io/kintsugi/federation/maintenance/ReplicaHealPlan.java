package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.Pure;
import io.kintsugi.federation.lookup.FileReplica;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Decides how to repair a corrupt, missing or differing replica. Performs no I/O.
@Pure
final class ReplicaHealPlan {
  private ReplicaHealPlan() {}

  /// The next step for a replica that was reported corrupt.
  sealed interface Remedy {
    /// The file no longer exists.
    record Gone() implements Remedy {}

    /// The replica's origin did not respond.
    record Silent(String reason) implements Remedy {}

    /// The file changed since it was found corrupt and must be hashed again.
    record Reread(FileReplica copy) implements Remedy {}

    /// Repair from one of `donors`, most promising first. The list may be empty.
    record Heal(FileReplica copy, String sha256, List<FileReplica> donors) implements Remedy {
      public Heal {
        donors = List.copyOf(donors);
      }
    }
  }

  /// A replica is healed only if it is unchanged since it was found corrupt, and only from replicas
  /// on other origins that may have exactly the expected content.
  ///
  /// @param copies all replicas of the key
  /// @param unreachable failure reasons by origin id
  static Remedy of(
      String originId,
      String path,
      List<FileReplica> copies,
      Map<String, String> silent,
      Comparator<FileReplica> nearestFirst) {
    var mine =
        copies.stream()
            .filter(seen -> seen.source().originId().equals(originId) && seen.path().equals(path))
            .findFirst();
    if (mine.isEmpty()) {
      var why = silent.get(originId);
      return why == null ? new Remedy.Gone() : new Remedy.Silent(why);
    }
    var copy = mine.get();
    var record = copy.record();
    if (record == null || !copy.isRotten() || !sameTag(record.stamp(), copy.stamp())) {
      return new Remedy.Reread(copy);
    }
    var wanted = record.sha256();
    var donors = new ArrayList<FileReplica>();
    copies.stream()
        .filter(seen -> !seen.source().originId().equals(copy.source().originId()))
        .filter(seen -> mayHave(seen, wanted, copy.stamp().sizeBytes()))
        .sorted(
            Comparator.<FileReplica>comparingInt(seen -> seen.sha256() == null ? 1 : 0)
                .thenComparing(nearestFirst))
        .forEach(donors::add);
    return new Remedy.Heal(copy, wanted, donors);
  }

  private static boolean sameTag(FileStamp a, FileStamp b) {
    return Objects.equals(a.tag(), b.tag());
  }

  private static boolean mayHave(FileReplica seen, String sha256, long sizeBytes) {
    var known = seen.sha256();
    return !seen.isRotten()
        && seen.stamp().sizeBytes() == sizeBytes
        && (known == null || known.equals(sha256));
  }

  /// The next step to bring one source in line with the primary replica.
  sealed interface Need {
    record Nothing() implements Need {}

    /// The sizes match, so the replica must be hashed before it can be compared.
    record Reading(FileReplica copy) implements Need {}

    /// Copy the primary replica to the source.
    ///
    /// @param replaced the replica to overwrite, or null if there is none
    /// @param keepBackup whether to preserve the overwritten content
    record Bringing(@Nullable FileReplica over, boolean keep) implements Need {}

    /// The replica is corrupt, which [ReplicaHealer] handles.
    record Mended() implements Need {}
  }

  /// @param sha256 the hash of the primary replica
  static Need of(Source source, List<FileReplica> copies, FileReplica lead, String sha256) {
    var there = copies.stream().filter(seen -> seen.source().equals(source)).findFirst();
    if (there.isEmpty()) {
      return new Need.Bringing(null, false);
    }
    var copy = there.get();
    if (copy.equals(lead) || sha256.equals(copy.sha256())) {
      return new Need.Nothing();
    }
    if (copy.isRotten()) {
      return new Need.Mended();
    }
    if (copy.sha256() == null && copy.stamp().sizeBytes() == lead.stamp().sizeBytes()) {
      return new Need.Reading(copy);
    }
    // Always keep a backup: timestamps of different origins cannot prove that a file is obsolete.
    return new Need.Bringing(copy, true);
  }
}
