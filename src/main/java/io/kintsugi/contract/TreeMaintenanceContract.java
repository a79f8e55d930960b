package io.kintsugi.contract;

import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadPath;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API for background maintenance of federated buckets: periodic verification, healing of
/// corrupt replicas and mirroring, as enabled by each tree's [MaintenancePolicy].
public final class TreeMaintenanceContract {
  public static final Topic<RotFound> ROT_FOUND =
      new Topic<>("tree.event.rot-found.v1", RotFound.class);
  public static final Topic<CopyMended> COPY_MENDED =
      new Topic<>("tree.event.copy-mended.v1", CopyMended.class);
  public static final Topic<Verification> TREE_VERIFIED =
      new Topic<>("tree.event.tree-verified.v1", Verification.class);

  /// Starts verifying a tree now, and starts a mirror pass if its policy enables mirroring. A
  /// running verification continues. Responds without waiting for completion.
  public static final RpcMethod<VerifyTree, TreeCare> VERIFY_TREE =
      new RpcMethod<>("tree.call.verify-tree.v1", VerifyTree.class, TreeCare.class);

  public static final RpcMethod<GetTreeCare, TreeCare> GET_TREE_CARE =
      new RpcMethod<>("tree.call.get-tree-care.v1", GetTreeCare.class, TreeCare.class);
  public static final RpcMethod<SubsystemStatus.Ask, SubsystemStatus> STATUS =
      new RpcMethod<>("tree.call.status.v1", SubsystemStatus.Ask.class, SubsystemStatus.class);

  /// The background maintenance settings of a tree.
  ///
  /// @param mirror `off` (only report corruption), `heal` (also repair it from another replica), or
  ///     `equal` (also synchronize missing and differing replicas with the primary)
  /// @param verifyEveryMillis time from the end of one verification to the next, or [#NEVER]
  /// @param bytesPerSecond per-origin rate limit for reading and copying; 0 means unlimited
  public record Care(String mirror, long verifyEveryMillis, long bytesPerSecond) {
    public static final String OFF = "off";
    public static final String HEAL = "heal";
    public static final String EQUAL = "equal";
    public static final long NEVER = 0;

    private static final long USUAL_MILLIS = 30L * 86_400_000;
    private static final long USUAL_BYTES = 50_000_000;

    /// Returns the default policy: verify every 30 days at 50 MB/s, and heal if the tree is
    /// writable.
    public static Care usual(boolean writes) {
      return new Care(writes ? HEAL : OFF, USUAL_MILLIS, USUAL_BYTES);
    }

    public boolean mends() {
      return !mirror.equals(OFF);
    }
  }

  /// Event: a file's content changed although its size and modification time did not.
  public record RotFound(
      String originId, String path, String sha256, String rotSha256, Instant found) {}

  /// Event: a replica was written from another replica.
  ///
  /// @param action [#HEALED] (it was corrupt), [#COPIED] (it was missing) or [#UPDATED] (it
  ///     differed)
  /// @param sentBytes bytes written to the target origin
  /// @param movedBytes all bytes transferred to and from both origins
  /// @param backupPath where the previous content is preserved on the origin, or null
  public record CopyMended(
      String bucket,
      String key,
      String originId,
      String path,
      String how,
      String fromOriginId,
      long sizeBytes,
      long sentBytes,
      long movedBytes,
      @Nullable String keptAs) {
    public static final String MENDED = "mended";
    public static final String COPIED = "copied";
    public static final String UPDATED = "updated";
  }

  public record VerifyTree(String bucket) {}

  public record GetTreeCare(String bucket) {}

  /// The current maintenance state of a tree.
  ///
  /// @param verification the running or most recent verification, or null
  /// @param nextVerification null if none is scheduled
  /// @param mirroring the latest mirror pass since the node started, or null
  public record TreeCare(
      @Nullable Verification verification,
      @Nullable Instant due,
      List<Damage> damages,
      @Nullable Mirroring mirroring) {
    public TreeCare {
      damages = List.copyOf(damages);
    }
  }

  /// One verification run, which reads and hashes every file of a tree.
  ///
  /// @param ended null while it is running
  public record Verification(
      String bucket, Instant started, @Nullable Instant ended, List<SourceVerified> sources) {
    public Verification {
      sources = List.copyOf(sources);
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
  /// @param unreadPaths the first few unreadable paths, or null
  public record SourceVerified(
      String originId,
      String path,
      String after,
      boolean ended,
      long files,
      long bytes,
      long readBytes,
      long unread,
      long rotten,
      @Nullable String error,
      @Nullable List<UnreadPath> unreadPaths) {
    public SourceVerified {
      unreadPaths = unreadPaths == null ? null : List.copyOf(unreadPaths);
    }

    public SourceVerified(
        String originId,
        String path,
        String after,
        boolean ended,
        long files,
        long bytes,
        long readBytes,
        long unread,
        long rotten,
        @Nullable String error) {
      this(originId, path, after, ended, files, bytes, readBytes, unread, rotten, error, null);
    }

    public List<UnreadPath> named() {
      return unreadPaths == null ? List.of() : unreadPaths;
    }
  }

  /// A corrupt replica and the state of its repair.
  ///
  /// @param sha256 the expected hash, in hexadecimal
  /// @param state [#FOUND], [#HEALING], [#WAITING] (for an origin or a pending write),
  ///     [#UNRECOVERABLE] (no intact replica exists) or [#FAILED]
  /// @param reason a human-readable explanation of the state, or null
  public record Damage(
      String originId,
      String path,
      FileStamp stamp,
      String sha256,
      String rotSha256,
      String state,
      @Nullable String reason) {
    public static final String FOUND = "found";
    public static final String MENDING = "mending";
    public static final String WAITING = "waiting";
    public static final String UNMENDABLE = "unmendable";
    public static final String FAILED = "failed";
  }

  /// The progress of one mirror pass.
  ///
  /// @param ended null while it is running
  /// @param keys keys checked
  /// @param synced replicas created or updated
  /// @param sizeBytes their total size
  /// @param sentBytes bytes written to target origins
  /// @param movedBytes all bytes transferred to and from origins
  /// @param failed replicas that could not be synchronized
  /// @param reason the most recent error, or null
  public record Mirroring(
      Instant started,
      @Nullable Instant ended,
      long keys,
      long brought,
      long sizeBytes,
      long sentBytes,
      long movedBytes,
      long left,
      @Nullable String reason) {}

  private TreeMaintenanceContract() {}
}
