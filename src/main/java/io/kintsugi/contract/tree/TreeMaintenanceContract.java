package io.kintsugi.contract.tree;

import com.fasterxml.jackson.annotation.JsonValue;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadablePath;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Bus API for background maintenance of trees: periodic verification, healing of corrupt replicas
/// and mirroring, as enabled by each tree's [MaintenancePolicy].
public final class TreeMaintenanceContract {
  public static final Topic<CorruptionFound> CORRUPTION_FOUND =
      new Topic<>("tree.event.corruption-found.v1", CorruptionFound.class);
  public static final Topic<ReplicaRepaired> REPLICA_REPAIRED =
      new Topic<>("tree.event.replica-repaired.v1", ReplicaRepaired.class);

  /// Starts verifying a tree now, and starts a mirror pass if its policy enables mirroring. A
  /// running verification continues. Responds without waiting for completion.
  public static final RpcMethod<VerifyTree, MaintenanceStatus> VERIFY_TREE =
      new RpcMethod<>("tree.call.verify-tree.v1", VerifyTree.class, MaintenanceStatus.class)
          .singleton();

  /// Ends the running verification, if any. The next one starts from the beginning, on schedule.
  public static final RpcMethod<CancelVerification, MaintenanceStatus> CANCEL_VERIFICATION =
      new RpcMethod<>(
              "tree.call.cancel-verification.v1", CancelVerification.class, MaintenanceStatus.class)
          .singleton();

  /// Declares that the replicas of a key whose change is unexplained are corrupt, not edited. Fails
  /// with CONFLICT if it has no replica that is known to have changed.
  public static final RpcMethod<MarkCorrupt, MaintenanceStatus> MARK_CORRUPT =
      new RpcMethod<>("tree.call.mark-corrupt.v1", MarkCorrupt.class, MaintenanceStatus.class)
          .singleton();

  public static final RpcMethod<GetMaintenanceStatus, MaintenanceStatus> GET_MAINTENANCE_STATUS =
      new RpcMethod<>(
              "tree.call.get-maintenance-status.v1",
              GetMaintenanceStatus.class,
              MaintenanceStatus.class)
          .singleton();
  public static final RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus> STATUS =
      new RpcMethod<>(
          "tree.call.status.v1", SubsystemStatus.GetStatus.class, SubsystemStatus.class);

  /// The background maintenance settings of a tree.
  ///
  /// @param verifyEveryMillis time from the end of one verification to the next, or [#NEVER]
  /// @param bytesPerSecond per-origin rate limit for reading and copying; 0 means unlimited
  public record MaintenancePolicy(MirrorMode mirror, long verifyEveryMillis, long bytesPerSecond) {
    public static final long NEVER = 0;

    private static final long DEFAULT_VERIFY_INTERVAL_MILLIS = 30L * 86_400_000;
    private static final long DEFAULT_BYTES_PER_SECOND = 50_000_000;

    /// Returns the default policy: verify every 30 days at 50 MB/s, and heal if the tree is
    /// writable.
    public static MaintenancePolicy defaults(boolean writes) {
      return new MaintenancePolicy(
          writes ? MirrorMode.HEAL : MirrorMode.OFF,
          DEFAULT_VERIFY_INTERVAL_MILLIS,
          DEFAULT_BYTES_PER_SECOND);
    }

    public boolean healsCorruption() {
      return mirror != MirrorMode.OFF;
    }
  }

  /// Event: a file's content changed although its size and modification time did not.
  public record CorruptionFound(
      String originId, String path, String sha256, String corruptSha256, Instant foundAt) {}

  /// Event: a replica was written from another replica.
  ///
  /// @param sentBytes bytes written to the target origin
  /// @param movedBytes all bytes transferred to and from both origins
  /// @param quarantinePath where the previous content is preserved on the origin, or null
  public record ReplicaRepaired(
      String bucket,
      String key,
      String originId,
      String path,
      ReplicaRepairKind action,
      String fromOriginId,
      long sizeBytes,
      long sentBytes,
      long movedBytes,
      @Nullable String quarantinePath) {}

  public record VerifyTree(String bucket) {}

  public record CancelVerification(String bucket) {}

  public record MarkCorrupt(String bucket, String key) {}

  public record GetMaintenanceStatus(String bucket) {}

  /// The current maintenance state of a tree.
  ///
  /// @param verification the running or most recent verification, or null
  /// @param nextVerification null if none is scheduled
  /// @param mirroring the latest mirror pass since the node started, or null
  /// @param completedMirroring the latest of those passes that went through the whole tree, or null
  /// @param missingMounts where a disk with files of the tree is no longer mounted, as
  ///   `origin:path`
  public record MaintenanceStatus(
      @Nullable Verification verification,
      @Nullable Instant nextVerification,
      List<CorruptReplica> corruptReplicas,
      @Nullable MirrorProgress mirroring,
      @Nullable MirrorProgress completedMirroring,
      List<String> missingMounts) {
    public MaintenanceStatus {
      missingMounts = List.copyOf(missingMounts);
      corruptReplicas = List.copyOf(corruptReplicas);
    }
  }

  /// One verification run, which reads and hashes every file of a tree.
  ///
  /// @param ended null while it is running
  /// @param census that of the latest complete run over the same sources, which may be this one
  public record Verification(
      String bucket,
      Instant started,
      @Nullable Instant ended,
      List<SourceProgress> sources,
      @Nullable ReplicaCensus census) {
    public Verification {
      sources = List.copyOf(sources);
    }

    /// Returns whether the run has ended without having been cancelled.
    public boolean hasCompleted() {
      return ended != null && sources.stream().allMatch(SourceProgress::ended);
    }

    /// Returns whether the run includes every source that the tree has now.
    public boolean covers(TreeContract.Tree tree) {
      return sources.size() == tree.sources().size()
          && tree.sources().stream()
              .allMatch(source ->
                  sources.stream()
                      .anyMatch(progress ->
                          progress.originId().equals(source.originId())
                              && progress.path().equals(source.path())));
    }
  }

  /// How well the files of a tree were replicated at the end of a verification.
  ///
  /// @param filesByCopies the number of files that are on one origin, on two, and so on
  /// @param conflicts the files whose content differs between sources
  public record ReplicaCensus(Instant countedAt, List<Long> filesByCopies, long conflicts) {
    public ReplicaCensus {
      filesByCopies = List.copyOf(filesByCopies);
    }
  }

  /// The verification checkpoint of one source.
  ///
  /// @param after the last file processed, relative to the source directory; `""` at the start
  /// @param files files processed
  /// @param bytes their total size
  /// @param readBytes bytes read, which excludes files already hashed since the run started
  /// @param unreadable files and directories that could not be read or changed while being read
  /// @param corrupt corrupt files found
  /// @param error why verification is stalled, or null
  /// @param unreadablePaths the first few unreadable paths
  /// @param ioErrorPaths the first few files that gave an I/O error when they were last read, also
  ///   by an earlier run
  public record SourceProgress(
      String originId,
      String path,
      String after,
      boolean ended,
      long files,
      long bytes,
      long readBytes,
      long unreadable,
      long corrupt,
      @Nullable String error,
      List<UnreadablePath> unreadablePaths,
      List<String> ioErrorPaths) {
    public SourceProgress {
      ioErrorPaths = List.copyOf(ioErrorPaths);
      unreadablePaths = List.copyOf(unreadablePaths);
    }
  }

  /// A corrupt replica and the state of its repair.
  ///
  /// @param sha256 the expected hash, in hexadecimal
  /// @param reason a human-readable explanation of the state, or null
  public record CorruptReplica(
      String originId,
      String path,
      Fingerprint fingerprint,
      String sha256,
      String corruptSha256,
      ReplicaHealState state,
      @Nullable String reason) {}

  /// The progress of one mirror pass.
  ///
  /// @param ended null while it is running
  /// @param keys keys checked
  /// @param synced replicas created or updated
  /// @param sizeBytes their total size
  /// @param sentBytes bytes written to target origins
  /// @param movedBytes all bytes transferred to and from origins
  /// @param failed replicas that could not be synchronized, and paths that could not be listed
  /// @param reason the most recent error, or null
  public record MirrorProgress(
      Instant started,
      @Nullable Instant ended,
      long keys,
      long synced,
      long sizeBytes,
      long sentBytes,
      long movedBytes,
      long failed,
      @Nullable String reason) {}

  /// The repairs that background maintenance may make.
  public enum MirrorMode implements LabeledEnum {
    /// Only report corruption.
    OFF,
    /// Repair corrupt replicas from intact ones.
    HEAL,
    /// Also synchronize missing and differing replicas with the primary.
    EQUAL;

    @Override
    public String toString() {
      return label();
    }
  }

  /// The progress of healing a corrupt replica.
  public enum ReplicaHealState {
    FOUND,
    HEALING,
    /// Blocked by an unreachable origin or a pending write.
    WAITING,
    /// The change may be an edit, so an operator must decide.
    UNDECIDED,
    /// No intact replica exists.
    UNRECOVERABLE,
    FAILED,
    /// The file has disappeared. It is not reported, but stays tracked in case it returns.
    GONE;

    @JsonValue
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /// Whether a repaired replica was corrupt, missing or different, respectively.
  public enum ReplicaRepairKind {
    HEALED,
    COPIED,
    UPDATED
  }

  private TreeMaintenanceContract() {}
}
