package io.kintsugi.metadata.catalog.dispatch;

import io.kintsugi.common.capacity.DatabaseSpaceGuard;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.metadata.JournalContract.SyncJournal;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.ObjectMoveContract;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.metadata.catalog.changelog.CatalogFence;
import io.kintsugi.metadata.catalog.changelog.ChangeLogRepository;
import io.kintsugi.metadata.catalog.db.CatalogIntegrityMonitor;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.LostRowCheck;
import io.kintsugi.metadata.catalog.quota.MetadataRateLimiter;
import io.vertx.core.Future;
import java.util.Set;
import java.util.function.Function;

/// Registers catalog RPC handlers and wraps them with the fence check and journaling that their
/// [FenceMode] requires.
public record CatalogDispatcher(
    RuntimeEnvironment env,
    CatalogFence fence,
    CatalogIntegrityMonitor integrity,
    LostRowCheck lostRows,
    ChangeLogRepository changeLog,
    DatabaseSpaceGuard space,
    MetadataRateLimiter metadataRate) {
  /// The calls that begin to add rows for a client. Writes of object data check for room
  /// themselves.
  private static final Set<String> NEED_ROOM =
      Set.of(
          CatalogContract.CREATE_BUCKET.address(),
          CatalogMultipartContract.CREATE_UPLOAD.address());

  /// The calls by which lost rows would lead to the deletion of data, or of a key that it needs, or
  /// to a restore or move that is reported as done but lacks objects.
  private static final Set<String> NEED_CHECKED_PAGES =
      Set.of(
          CatalogGcContract.RETIRE_SEGMENTS.address(),
          CatalogGcContract.CLASSIFY_ORPHANS.address(),
          CatalogGcContract.FIND_SPARSE_PACKS.address(),
          RetentionContract.EXPIRE_PAGE.address(),
          RetentionContract.EXPIRE_IDLE_UPLOADS.address(),
          RetentionContract.EXPIRE_ABANDONED_PAGE.address(),
          BucketRestoreContract.RESTORE_PAGE.address(),
          ObjectMoveContract.READ_MOVE_PAGE.address(),
          KeyRingContract.LIST_DATA_KEYS.address(),
          KeyRingContract.REWRITE_DIGESTS.address(),
          KeyRingContract.ENQUEUE_REWRITES.address());

  public <Q extends Record, A extends Record> void handle(
      RpcMethod<Q, A> method, FenceMode mode, Function<Q, Future<A>> handler) {
    var guarded = guard(method, mode, handler);
    env.bus()
        .handle(
            method,
            request -> {
              var response = guarded.apply(request);
              return switch (mode) {
                case IGNORE_FENCE, CHECK_FENCE -> response;
                case JOURNAL_ASYNC -> response.map(changeLog::notifyJournal);
                case JOURNAL_SYNC -> response.compose(changeLog::awaitJournal);
                case JOURNAL_SYNC_ONE_NODE ->
                    response.compose(
                        result -> changeLog.awaitJournal(result, new SyncJournal(true)));
              };
            });
  }

  /// Registers a frequent method with [FenceMode#JOURNAL_SYNC] that passes its change to the
  /// journal.
  public <Q extends Record, A extends Record> void handleLogged(
      RpcMethod<Q, A> method, Function<Q, Future<Logged<A>>> handler) {
    var guarded = guard(method, FenceMode.JOURNAL_SYNC, handler);
    env.bus().handle(method, request -> guarded.apply(request).compose(changeLog::handOver));
  }

  private <Q extends Record, T> Function<Q, Future<T>> guard(
      RpcMethod<Q, ?> method, FenceMode mode, Function<Q, Future<T>> handler) {
    boolean needsRoom = NEED_ROOM.contains(method.address());
    boolean needsCheckedPages = NEED_CHECKED_PAGES.contains(method.address());
    return request -> {
      if (mode != FenceMode.IGNORE_FENCE) {
        fence.requireUnfenced();
      }
      var pendingCheck = integrity.pendingCheck();
      if (needsCheckedPages && pendingCheck != null) {
        throw KintsugiException.unavailable(pendingCheck, FailureReason.CATALOG);
      }
      var handled = needsRoom ? space.ifRoom(() -> handler.apply(request)) : handler.apply(request);
      var response = handled.recover(lostRows::onFailure);
      if (mode != FenceMode.IGNORE_FENCE && mode != FenceMode.CHECK_FENCE) {
        // A request that fails may still have committed.
        response.onComplete(_ -> changeLog.announceEvents());
      }
      return response;
    };
  }

  /// Invalidates cached documents after a change, even a failed one, whose outcome may be unknown.
  public <A> Future<A> invalidateDocuments(String bucket, Future<A> change) {
    var changed = new CatalogAttributeContract.BucketDocumentsChanged(bucket);
    return change.eventually(() -> {
      env.bus().publish(CatalogAttributeContract.BUCKET_DOCUMENTS_CHANGED, changed);
      return env.bus().request(CatalogAttributeContract.INVALIDATE_BUCKET_DOCUMENTS, changed);
    });
  }
}
