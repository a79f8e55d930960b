package io.kintsugi.core.changelog;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The bodies of changes to the files of trees, and the JSON columns of their tables.

public final class TreeChanges {
  /// The column `tree.definition`.
  ///
  /// @param replicationFactor null for the default
  /// @param maintenance null if not configured
  public record StoredTreeDefinition(
      List<StoredSource> sources,
      String conflicts,
      boolean writes,
      @Nullable Integer replicationFactor,
      @Nullable StoredMaintenance maintenance,
      boolean partialListings,
      @Nullable List<String> exclude) {}

  public record StoredSource(String originId, String path, int priority) {}

  public record StoredMaintenance(String mirror, long verifyEveryMillis, long bytesPerSecond) {}

  /// The metadata of a file; a null `object` removes it.
  ///
  /// @param event the label of its bucket event; null if no client has made the change
  public record TreeObjectSaved(
      String tree,
      String key,
      @Nullable StoredTreeObject object,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String event) {}

  /// The column `tree_object.body`.
  public record StoredTreeObject(
      String key,
      StoredObjectInfo info,
      @Nullable String sha256,
      List<Instant> modifiedTimes,
      boolean pending) {}

  /// A row of `tree_file`, without the block checksums, which can be computed from a file that has
  /// the hash.
  public record TreeFileSaved(
      String originId,
      String path,
      StoredFingerprint fingerprint,
      String sha256,
      Instant verified,
      @Nullable String corruptSha256,
      @Nullable String mismatch) {}

  /// A write or delete that has not reached all replicas. It is also the column
  /// `tree_write_intent.prior`.
  public record IntentRetained(
      String id,
      String tree,
      String key,
      String kind,
      @Nullable String sha256,
      long sizeBytes,
      Instant createdAt,
      boolean open,
      List<StoredReplica> pendingReplicas,
      List<StoredReplica> previousReplicas,
      @Nullable Instant previousCreatedAt) {}

  /// The column `tree_write_intent.pending_replicas`.
  ///
  /// @param node the node working on the intent, or null if there is none or it is unknown
  /// @param object the metadata of an open write, otherwise null
  /// @param event the label of the bucket event that is due when the intent takes effect
  public record StoredReplicas(
      List<StoredReplica> replicas,
      @Nullable String node,
      @Nullable String processInstanceId,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable StoredTreeObject object,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String event) {}

  public record StoredReplica(
      String originId,
      String path,
      boolean observed,
      @Nullable StoredFingerprint fingerprint,
      boolean target) {}

  public record StoredFingerprint(long sizeBytes, Instant modified, @Nullable String tag) {}

  public record IntentCompleted(String tree, String key, String id) {}

  private TreeChanges() {}
}
