package io.kintsugi.storage.tree.write;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeObjectContract;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.SaveTreeObject;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.CatalogWriteIntentContract;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.OpenWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.PendingReplica;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.UndoWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.UpdateWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.contract.tree.TreeWriteContract.EntryChange;
import io.kintsugi.contract.tree.TreeWriteContract.EntryChanged;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Creates and updates write intents in the catalog. An intent records a write or delete until it
/// has been applied to every origin of the tree.
public final class WriteIntentClient {

  private final LeaseTerm env;

  public WriteIntentClient(LeaseTerm env) {
    this.env = env;
  }

  /// Returns the locations for a new intent, using catalog records for unreachable origins.
  Future<List<PendingReplica>> resolveLocations(
      Tree tree, String key, FileLocator.ReplicaSet replicaSet, Set<Source> targets) {
    var unreachable =
        tree.sources().stream()
            .filter(source -> replicaSet.unreachable().containsKey(source.originId()))
            .map(source -> new FileName(source.originId(), TreePathMapper.toPath(source, key)))
            .toList();
    var lastKnownFiles =
        unreachable.isEmpty()
            ? Future.succeededFuture(new FileRecords(List.of()))
            : env.bus()
                .request(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(unreachable))
                .otherwise(new FileRecords(List.of()));
    return lastKnownFiles.map(known ->
        TreeWritePreconditions.intentLocations(tree, key, replicaSet, targets, known.records()));
  }

  Future<WriteIntent> recordWrite(
      Tree tree,
      String key,
      String sha256,
      ObjectInfo info,
      BucketEventType event,
      List<PendingReplica> locations) {
    return create(tree, key, IntentKind.WRITTEN, sha256, info, event, true, locations);
  }

  /// Records a tombstone. From then on the key counts as deleted, whatever the origins contain.
  ///
  /// @param mayExist false if the key is known to be absent, so that no bucket event is due
  Future<WriteIntent> recordDelete(
      Tree tree, String key, boolean mayExist, List<PendingReplica> locations) {
    var event = mayExist ? BucketEventType.DELETE : null;
    return create(tree, key, IntentKind.DELETED, null, null, event, false, locations);
  }

  private Future<WriteIntent> create(
      Tree tree,
      String key,
      IntentKind kind,
      @Nullable String sha256,
      @Nullable ObjectInfo info,
      @Nullable BucketEventType event,
      boolean open,
      List<PendingReplica> locations) {
    var hex = HexFormat.of();
    var id = hex.toHexDigits(env.random().nextLong()) + hex.toHexDigits(env.random().nextLong());
    return env.bus()
        .request(
            CatalogWriteIntentContract.OPEN_WRITE_INTENT,
            new OpenWriteIntent(
                id,
                tree.name(),
                key,
                kind,
                sha256,
                info == null ? 0 : info.sizeBytes(),
                open,
                locations,
                env.node(),
                env.processId(),
                env.epoch(),
                info,
                event));
  }

  /// Stores the locations that remain to be updated, or completes the intent if there are none.
  Future<EmptyResponse> recordProgress(
      WriteIntent intent,
      List<PendingReplica> remaining,
      List<SaveFileRecord> written,
      List<Instant> publishedTimes,
      long retryDelayMillis) {
    var call =
        remaining.isEmpty()
            ? CatalogWriteIntentContract.COMPLETE_WRITE_INTENT
            : CatalogWriteIntentContract.RETAIN_WRITE_INTENT;
    return env.bus()
        .request(
            call,
            new UpdateWriteIntent(
                intent.id(),
                intent.tree(),
                intent.key(),
                remaining,
                written,
                publishedTimes,
                retryDelayMillis));
  }

  /// Replaces the metadata of a key, or removes it if `object` is null.
  ///
  /// @param event null unless a client has changed the key
  public Future<EmptyResponse> saveObject(
      Tree tree, String key, @Nullable TreeObject object, @Nullable BucketEventType event) {
    return env.bus()
        .request(
            CatalogTreeObjectContract.SAVE_TREE_OBJECT,
            new SaveTreeObject(tree.name(), key, object, env.epoch(), event));
  }

  Future<EmptyResponse> undo(WriteIntent intent) {
    return env.bus()
        .request(
            CatalogWriteIntentContract.UNDO_WRITE_INTENT,
            new UndoWriteIntent(intent.id(), intent.tree(), intent.key()));
  }

  void publishChange(String tree, String key, EntryChange change) {
    env.bus().publish(TreeWriteContract.ENTRY_CHANGED, new EntryChanged(tree, key, change));
  }
}
