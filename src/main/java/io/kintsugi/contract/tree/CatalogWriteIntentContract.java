package io.kintsugi.contract.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for write intents: writes and deletes in trees that have not reached every origin
/// yet. Only the latest intent of a key is stored, and it is deleted once all origins have applied
/// it.
public final class CatalogWriteIntentContract {
  /// Stores an intent, replacing the key's previous one. Idempotent by id. Fails with CONFLICT
  /// (`what=key-busy`) while another intent is in progress, NOT_FOUND (`what=bucket`), or
  /// UNAVAILABLE (`what=lease`) after a takeover of the tree writer lease.
  public static final RpcMethod<OpenWriteIntent, WriteIntent> OPEN_WRITE_INTENT =
      new RpcMethod<>(
          "catalog.call.open-write-intent.v1", OpenWriteIntent.class, WriteIntent.class);

  /// Deletes a fully applied intent and stores the checksums of the written files. Has no effect if
  /// the intent was superseded.
  public static final RpcMethod<UpdateWriteIntent, EmptyResponse> COMPLETE_WRITE_INTENT =
      new RpcMethod<>(
          "catalog.call.complete-write-intent.v1", UpdateWriteIntent.class, EmptyResponse.class);

  /// Retains an intent that took effect but still has pending replicas. Responds once it is
  /// journaled.
  public static final RpcMethod<UpdateWriteIntent, EmptyResponse> RETAIN_WRITE_INTENT =
      new RpcMethod<>(
          "catalog.call.retain-write-intent.v1", UpdateWriteIntent.class, EmptyResponse.class);

  /// Discards an intent that did not take effect and restores the key's previous intent.
  public static final RpcMethod<UndoWriteIntent, EmptyResponse> UNDO_WRITE_INTENT =
      new RpcMethod<>(
          "catalog.call.undo-write-intent.v1", UndoWriteIntent.class, EmptyResponse.class);

  /// Claims, for one minute, due intents that are open or have a pending replica on one of the
  /// given origins.
  public static final RpcMethod<ClaimWriteIntents, WriteIntentList> CLAIM_WRITE_INTENTS =
      new RpcMethod<>(
          "catalog.call.claim-write-intents.v1", ClaimWriteIntents.class, WriteIntentList.class);

  /// Makes the intents left open by a node's earlier processes claimable immediately.
  public static final RpcMethod<ReleaseWriteIntents, EmptyResponse> RELEASE_WRITE_INTENTS =
      new RpcMethod<>(
          "catalog.call.release-write-intents.v1", ReleaseWriteIntents.class, EmptyResponse.class);

  /// Lists the intents of one tree by key.
  public static final RpcMethod<ListWriteIntents, WriteIntentList> LIST_WRITE_INTENTS =
      new RpcMethod<>(
          "catalog.call.list-write-intents.v1", ListWriteIntents.class, WriteIntentList.class);

  /// A replica to which an intent has not been applied yet.
  ///
  /// @param observed whether the origin reported the file's state before the write
  /// @param fingerprint the file's last known state before the write; if null and `observed`, the
  ///   file did not exist
  /// @param target whether the original write goes to this replica
  public record PendingReplica(
      String originId,
      String path,
      boolean observed,
      @Nullable Fingerprint fingerprint,
      boolean target) {}

  /// A write or delete of one key.
  ///
  /// @param id 32 hex digits
  /// @param sha256 the checksum of the written content in hex
  /// @param createdAt taken from the catalog's clock
  /// @param open whether it is still unknown if the operation took effect
  /// @param previousReplicas the pending replicas of the previous intent, which apply again if this
  ///   one is undone
  /// @param previousCreatedAt null if there was no previous intent
  public record WriteIntent(
      String id,
      String tree,
      String key,
      IntentKind kind,
      @Nullable String sha256,
      long sizeBytes,
      Instant createdAt,
      boolean open,
      List<PendingReplica> pendingReplicas,
      List<PendingReplica> previousReplicas,
      @Nullable Instant previousCreatedAt) {

    public WriteIntent {
      pendingReplicas = List.copyOf(pendingReplicas);
      previousReplicas = List.copyOf(previousReplicas);
    }
  }

  /// An intent to store before the operation starts.
  ///
  /// @param open whether the operation may still be undone
  /// @param node the node that performs it
  /// @param processInstanceId the id of that node's process, or null if unknown
  /// @param epoch the epoch of that node's tree writer lease
  /// @param info the metadata that the key gets if the write takes effect; null for a delete
  /// @param event the bucket event that is due once it has taken effect, if any
  public record OpenWriteIntent(
      String id,
      String tree,
      String key,
      IntentKind kind,
      @Nullable String sha256,
      long sizeBytes,
      boolean open,
      List<PendingReplica> pendingReplicas,
      String node,
      @Nullable String processInstanceId,
      long epoch,
      @Nullable ObjectInfo info,
      @Nullable BucketEventType event) {
    public OpenWriteIntent {
      pendingReplicas = List.copyOf(pendingReplicas);
    }
  }

  /// The progress of an intent.
  ///
  /// @param written the files that now have the new content
  /// @param publishedTimes the modification times of the replicas that an open intent published
  /// @param backoffMillis the delay before the intent can be claimed again
  public record UpdateWriteIntent(
      String id,
      String tree,
      String key,
      List<PendingReplica> pendingReplicas,
      List<SaveFileRecord> written,
      List<Instant> publishedTimes,
      long backoffMillis) {
    public UpdateWriteIntent {
      pendingReplicas = List.copyOf(pendingReplicas);
      written = List.copyOf(written);
      publishedTimes = List.copyOf(publishedTimes);
    }
  }

  public record UndoWriteIntent(String id, String tree, String key) {}

  /// Looks up at most 20,000 keys.
  public record ClaimWriteIntents(List<String> originIds, int max) {
    public ClaimWriteIntents {
      originIds = List.copyOf(originIds);
    }
  }

  /// Identifies the current process of a node; its other processes have exited.
  public record ReleaseWriteIntents(String node, String processInstanceId) {}

  public record ListWriteIntents(String tree, @Nullable String afterKey, int max) {}

  public record WriteIntentList(List<WriteIntent> intents) {
    public WriteIntentList {
      intents = List.copyOf(intents);
    }
  }

  /// The operation that a write intent records.
  public enum IntentKind implements LabeledEnum {
    WRITTEN,
    DELETED;

    @Override
    public String toString() {
      return label();
    }
  }

  private CatalogWriteIntentContract() {}
}
