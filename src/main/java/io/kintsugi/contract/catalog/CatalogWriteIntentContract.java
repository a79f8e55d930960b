package io.kintsugi.contract.catalog;

import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for write intents: writes and deletes in federated buckets that have not reached
/// every origin yet. Only the latest intent of a key is stored, and it is deleted once all origins
/// have applied it.
public final class CatalogWriteIntentContract {
  /// Stores an intent, replacing the key's previous one. Idempotent by id. Fails with CONFLICT
  /// (`what=key-busy`) while another intent is in progress, or NOT_FOUND (`what=bucket`).
  public static final RpcMethod<OpenDeed, Deed> OPEN_DEED =
      new RpcMethod<>("catalog.call.open-deed.v1", OpenDeed.class, Deed.class);

  /// Deletes a fully applied intent and stores the checksums of the written files. Has no effect if
  /// the intent was superseded.
  public static final RpcMethod<SettleDeed, EmptyResponse> SETTLE_DEED =
      new RpcMethod<>("catalog.call.settle-deed.v1", SettleDeed.class, EmptyResponse.class);

  /// Retains an intent that took effect but still has pending replicas. Responds once it is
  /// journaled.
  public static final RpcMethod<SettleDeed, EmptyResponse> KEEP_DEED =
      new RpcMethod<>("catalog.call.keep-deed.v1", SettleDeed.class, EmptyResponse.class);

  /// Discards an intent that did not take effect and restores the key's previous intent.
  public static final RpcMethod<UndoDeed, EmptyResponse> UNDO_DEED =
      new RpcMethod<>("catalog.call.undo-deed.v1", UndoDeed.class, EmptyResponse.class);

  public static final RpcMethod<FindDeeds, Deeds> FIND_DEEDS =
      new RpcMethod<>("catalog.call.find-deeds.v1", FindDeeds.class, Deeds.class);

  /// Claims, for one minute, due intents that are open or have a pending replica on one of the
  /// given origins.
  public static final RpcMethod<ClaimDeeds, Deeds> CLAIM_DEEDS =
      new RpcMethod<>("catalog.call.claim-deeds.v1", ClaimDeeds.class, Deeds.class);

  /// Makes the intents left open by a node's earlier processes claimable immediately.
  public static final RpcMethod<ReleaseDeeds, EmptyResponse> RELEASE_DEEDS =
      new RpcMethod<>("catalog.call.release-deeds.v1", ReleaseDeeds.class, EmptyResponse.class);

  /// Lists the intents of one tree by key.
  public static final RpcMethod<ListDeeds, Deeds> LIST_DEEDS =
      new RpcMethod<>("catalog.call.list-deeds.v1", ListDeeds.class, Deeds.class);

  /// A replica to which an intent has not been applied yet.
  ///
  /// @param observed whether the origin reported the file's state before the write
  /// @param fingerprint the file's last known state before the write; if null and `observed`, the
  ///     file did not exist
  /// @param target whether the original write goes to this replica
  public record Place(
      String originId, String path, boolean seen, @Nullable FileStamp stamp, boolean target) {}

  /// A write or delete of one key.
  ///
  /// @param id 32 hex digits
  /// @param kind `written` or `deleted`
  /// @param sha256 the checksum of the written content in hex
  /// @param createdAt taken from the catalog's clock
  /// @param open whether it is still unknown if the operation took effect
  /// @param previousReplicas the pending replicas of the previous intent, which apply again if this
  ///     one is undone
  /// @param previousCreatedAt null if there was no previous intent
  public record Deed(
      String id,
      String tree,
      String key,
      String kind,
      @Nullable String sha256,
      long sizeBytes,
      Instant made,
      boolean open,
      List<Place> places,
      List<Place> before,
      @Nullable Instant beforeMade) {
    public static final String WRITTEN = "written";
    public static final String DELETED = "deleted";

    public Deed {
      places = List.copyOf(places);
      before = List.copyOf(before);
    }
  }

  /// An intent to store before the operation starts.
  ///
  /// @param open whether the operation may still be undone
  /// @param node the node that performs it
  /// @param processInstanceId the id of that node's process, or null if unknown
  public record OpenDeed(
      String id,
      String tree,
      String key,
      String kind,
      @Nullable String sha256,
      long sizeBytes,
      boolean open,
      List<Place> places,
      String node,
      @Nullable String life) {
    public OpenDeed {
      places = List.copyOf(places);
    }
  }

  /// The progress of an intent.
  ///
  /// @param written the files that now have the new content
  /// @param backoffMillis the delay before the intent can be claimed again
  public record SettleDeed(
      String id,
      String tree,
      String key,
      List<Place> places,
      List<SaveFileRecord> written,
      long restMillis) {
    public SettleDeed {
      places = List.copyOf(places);
      written = List.copyOf(written);
    }
  }

  public record UndoDeed(String id, String tree, String key) {}

  /// Looks up at most 20,000 keys.
  public record FindDeeds(String tree, List<String> keys) {
    public FindDeeds {
      keys = List.copyOf(keys);
    }
  }

  public record ClaimDeeds(List<String> originIds, int max) {
    public ClaimDeeds {
      originIds = List.copyOf(originIds);
    }
  }

  /// Identifies the current process of a node; its other processes have exited.
  public record ReleaseDeeds(String node, String life) {}

  public record ListDeeds(String tree, @Nullable String afterKey, int max) {}

  public record Deeds(List<Deed> deeds) {
    public Deeds {
      deeds = List.copyOf(deeds);
    }
  }

  private CatalogWriteIntentContract() {}
}
