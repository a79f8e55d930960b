package io.kintsugi.metadata.catalog.recovery;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TIME;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.BucketChanges.BucketDeleted;
import io.kintsugi.core.changelog.BucketChanges.BucketDisowned;
import io.kintsugi.core.changelog.BucketChanges.BucketDocumentSet;
import io.kintsugi.core.changelog.BucketChanges.BucketRevived;
import io.kintsugi.core.changelog.BucketChanges.BucketSaved;
import io.kintsugi.core.changelog.BucketChanges.StoredQuota;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.AttributesSet;
import io.kintsugi.core.changelog.ObjectChanges.DataKeysRewrapped;
import io.kintsugi.core.changelog.ObjectChanges.PartCommitted;
import io.kintsugi.core.changelog.ObjectChanges.StorageClassAssigned;
import io.kintsugi.core.changelog.ObjectChanges.UploadAborted;
import io.kintsugi.core.changelog.ObjectChanges.UploadCompleted;
import io.kintsugi.core.changelog.ObjectChanges.UploadCreated;
import io.kintsugi.core.changelog.ObjectChanges.VersionsPurged;
import io.kintsugi.core.changelog.ObjectChanges.WritesRejected;
import io.kintsugi.core.changelog.OriginChanges.LostMarkSet;
import io.kintsugi.core.changelog.OriginChanges.OriginReference;
import io.kintsugi.core.changelog.OriginChanges.OriginSaved;
import io.kintsugi.core.changelog.RowChanged;
import io.kintsugi.core.changelog.ShardChanges.CopiesTrimmed;
import io.kintsugi.core.changelog.ShardChanges.LocationsMoved;
import io.kintsugi.core.changelog.ShardChanges.SegmentRestriped;
import io.kintsugi.core.changelog.TreeChanges.IntentCompleted;
import io.kintsugi.core.changelog.TreeChanges.IntentRetained;
import io.kintsugi.core.changelog.TreeChanges.TreeFileSaved;
import io.kintsugi.core.changelog.TreeChanges.TreeObjectSaved;
import io.kintsugi.metadata.catalog.bucket.BucketDocumentRepository;
import io.kintsugi.metadata.catalog.bucket.BucketRepository;
import io.kintsugi.metadata.catalog.bucket.DeletedBuckets;
import io.kintsugi.metadata.catalog.bucket.FormerUserRights;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.digest.DigestDocuments;
import io.kintsugi.metadata.catalog.digest.DigestRows;
import io.kintsugi.metadata.catalog.heal.ExcessReplicaRepository;
import io.kintsugi.metadata.catalog.heal.RestripeRepository;
import io.kintsugi.metadata.catalog.heal.ShardLocationUpdater;
import io.kintsugi.metadata.catalog.object.CommitTransaction;
import io.kintsugi.metadata.catalog.object.KeyRepository;
import io.kintsugi.metadata.catalog.object.PartReferenceRepository;
import io.kintsugi.metadata.catalog.object.RetainedVersionPurger;
import io.kintsugi.metadata.catalog.object.StorageClassAssigner;
import io.kintsugi.metadata.catalog.object.VersionAttributeUpdater;
import io.kintsugi.metadata.catalog.origin.OriginDefinitionRepository;
import io.kintsugi.metadata.catalog.origin.OriginOutageRepository;
import io.kintsugi.metadata.catalog.tree.FileMetadataRepository;
import io.kintsugi.metadata.catalog.tree.TreeObjectRepository;
import io.kintsugi.metadata.catalog.tree.TreeRepository;
import io.kintsugi.metadata.catalog.tree.WriteIntentRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Replays journaled changes in order within one transaction, reproducing the original rows
/// including their timestamps.
public final class ChangeReplayer {
  /// Marks dead the segments of the versions or parts in the preceding CTE. The lookup is split as
  /// in [MultipartCompleter#REASSIGN_SEGMENTS]. A part, which has no version, gets no grace period.
  public static final String MARK_SEGMENTS_DEAD =
      " UPDATE segment s SET live = false, deleted_at ="
          + " coalesce((SELECT f.at FROM version WHERE version_id = s.owner_id), 'epoch') FROM ("
          + "SELECT o.write_id, deleted.at FROM deleted"
          + " JOIN segment o ON o.write_id = deleted.id AND o.owner_id = deleted.id"
          + " UNION ALL SELECT o.write_id, deleted.at FROM deleted"
          + " JOIN segment o ON o.owner_id = deleted.id AND o.owner_id <> o.write_id"
          + ") f WHERE s.write_id = f.write_id AND s.live";

  /// Clears the verification history of a replaced disk. Safe mode entered after the change belongs
  /// to the new disk and is retained.
  private static final String RESET_SAFE_MODE_IF_REPLACED =
      "WITH replaced AS (SELECT FROM origin WHERE origin_id = $1 AND incarnation <> $2),"
          + " v AS (DELETE FROM origin_verify_stats WHERE origin_id = $1"
          + " AND EXISTS (SELECT FROM replaced))"
          + " DELETE FROM origin_safe_mode WHERE origin_id = $1 AND since < $3"
          + " AND EXISTS (SELECT FROM replaced)";

  private final SqlConnection tx;
  private ReplayBatch batch = new ReplayBatch();

  ChangeReplayer(SqlConnection tx) {
    this.tx = tx;
  }

  /// Applies changes, which must be ascending and newer than the catalog's last change.
  Future<Void> apply(List<Change> changes) {
    return apply(changes, true);
  }

  /// Like [#apply(List)]. Unless `keepLog` is set, only the last change remains in the change log.
  Future<Void> apply(List<Change> changes, boolean keepLog) {
    boolean dataWritten =
        changes.stream()
            .map(change -> ChangeKind.of(change.kind()))
            .anyMatch(
                kind -> kind == ChangeKind.OBJECT_COMMITTED || kind == ChangeKind.PART_COMMITTED);
    var remaining = new ArrayDeque<>(changes);
    return SequentialFutures.repeat(() -> applyNext(remaining))
        .compose(_ -> keepLog ? Future.succeededFuture() : run("DELETE FROM change"))
        .compose(_ -> appendToLog(keepLog ? changes : List.of(changes.getLast()), dataWritten))
        .mapEmpty();
  }

  /// Starts one step, and decodes the next batch while the database works on it. Returns whether
  /// more is left.
  private Future<Boolean> applyNext(Queue<Change> remaining) {
    fillBatch(remaining);
    Future<?> applied = batch.isEmpty() ? applyOne(remaining.remove()) : batch.apply(tx);
    batch = new ReplayBatch();
    // The step must end before a failure to decode gives up the connection.
    var filled = Future.succeededFuture(remaining).map(this::fillBatch);
    return applied.compose(_ -> filled);
  }

  /// Returns whether any change has yet to be applied.
  private boolean fillBatch(Queue<Change> remaining) {
    while (!remaining.isEmpty() && batch.tryAdd(remaining.element())) {
      remaining.remove();
    }
    return !batch.isEmpty() || !remaining.isEmpty();
  }

  private Future<?> appendToLog(List<Change> changes, boolean dataWritten) {
    var uploadsBySeq = new HashMap<Long, UUID>();
    for (var change : changes) {
      if (ChangeKind.of(change.kind()) == ChangeKind.PART_COMMITTED) {
        uploadsBySeq.put(change.seq(), SqlIds.uuid(decode(change, PartCommitted.class).uploadId()));
      }
    }
    return DigestRows.findEncryptedUploads(tx, uploadsBySeq.values().stream())
        .compose(encrypted -> {
          uploadsBySeq.values().removeIf(encrypted.negate());
          return appendToLog(changes, uploadsBySeq.keySet(), dataWritten);
        });
  }

  private Future<?> appendToLog(
      List<Change> changes, Set<Long> encryptedParts, boolean dataWritten) {
    var params = new UnnestParameters(LONG, TEXT, TEXT, TIME);
    for (var change : changes) {
      var body =
          DigestDocuments.hideChange(change.bodyJson(), encryptedParts.contains(change.seq()));
      params.add(change.seq(), change.kind(), body, timeOf(change));
    }
    return Database.run(
            tx,
            "INSERT INTO change (seq, kind, body, at) SELECT s, k, b::json, t FROM unnest("
                + "$1::bigint[], $2::text[], $3::text[], $4::timestamptz[]) AS u(s, k, b, t)",
            params.values())
        .compose(_ ->
            Database.run(
                tx,
                "UPDATE change_sequence SET seq = $1, written = written OR $2",
                changes.getLast().seq(),
                dataWritten));
  }

  static OffsetDateTime timeOf(Change change) {
    return toUtc(change.at());
  }

  public static OffsetDateTime toUtc(Instant instant) {
    return instant.atOffset(ZoneOffset.UTC);
  }

  private Future<?> applyOne(Change change) {
    return switch (ChangeKind.of(change.kind())) {
      case BUCKET_CREATED -> createBucket(decode(change, BucketSaved.class));
      case BUCKET_UPDATED -> updateBucket(decode(change, BucketSaved.class));
      case BUCKET_DELETED -> deleteBucket(change, decode(change, BucketDeleted.class).name());
      case BUCKET_REVIVED -> reviveBucket(change, decode(change, BucketRevived.class));
      case BUCKET_DISOWNED -> FormerUserRights.disown(tx, decode(change, BucketDisowned.class));
      case UPLOAD_CREATED -> createUpload(decode(change, UploadCreated.class));
      case UPLOAD_COMPLETED ->
          new UploadReplayer(tx, change).complete(decode(change, UploadCompleted.class));
      // Only a part without segments of its own is replayed alone.
      case PART_COMMITTED ->
          PartReferenceRepository.replay(tx, decode(change, PartCommitted.class), timeOf(change));
      case UPLOAD_ABORTED ->
          new UploadReplayer(tx, change).abort(decode(change, UploadAborted.class));
      case WRITES_REJECTED ->
          CommitTransaction.recordRejected(tx, decode(change, WritesRejected.class).versionIds());
      case SHARDS_MOVED -> ShardLocationUpdater.replay(tx, decode(change, LocationsMoved.class));
      case SHARDS_TRIMMED ->
          ExcessReplicaRepository.replay(tx, decode(change, CopiesTrimmed.class));
      case SEGMENT_RESTRIPED ->
          RestripeRepository.replay(tx, decode(change, SegmentRestriped.class), timeOf(change));
      case ORIGIN_LOST_MARK_SET ->
          OriginOutageRepository.markLost(tx, decode(change, LostMarkSet.class));
      case ORIGIN_RECOVERED ->
          OriginOutageRepository.deleteOutage(tx, decode(change, OriginReference.class));
      case ORIGIN_SAVED -> saveOrigin(change, decode(change, OriginSaved.class));
      case ORIGIN_DROPPED ->
          OriginDefinitionRepository.drop(tx, decode(change, OriginReference.class));
      case TREE_OBJECT_SAVED ->
          TreeObjectRepository.replay(tx, decode(change, TreeObjectSaved.class));
      case TREE_FILE_SAVED -> FileMetadataRepository.put(tx, decode(change, TreeFileSaved.class));
      case WRITE_INTENT_RETAINED ->
          WriteIntentRepository.replay(tx, decode(change, IntentRetained.class));
      case WRITE_INTENT_COMPLETED ->
          WriteIntentRepository.replayCompletion(tx, decode(change, IntentCompleted.class));
      case BUCKET_DOCUMENT_SET -> setDocument(change, decode(change, BucketDocumentSet.class));
      case DATA_KEYS_REWRAPPED -> KeyRepository.apply(tx, decode(change, DataKeysRewrapped.class));
      case VERSION_ATTRIBUTES_SET ->
          VersionAttributeUpdater.apply(tx, decode(change, AttributesSet.class));
      case VERSIONS_PURGED ->
          RetainedVersionPurger.apply(
              tx, decode(change, VersionsPurged.class), new ChangeSequencer());
      case OBJECT_COMMITTED,
          VERSION_SHARED,
          VERSION_UNDOABLE,
          OBJECT_DELETED,
          DELETE_MARKER_ADDED,
          SESSION_ADVANCED ->
          throw new IllegalStateException("Replayed in batches");
      case STORAGE_CLASS_ASSIGNED ->
          StorageClassAssigner.replay(tx, decode(change, StorageClassAssigned.class));
      case ROW_CHANGED -> changeRow(decode(change, RowChanged.class));
      case UNKNOWN ->
          Future.failedFuture(
              KintsugiException.conflict(
                  "Cannot replay change "
                      + change.seq()
                      + ": unknown kind "
                      + change.kind()
                      + ". Use a newer version of Kintsugi.",
                  FailureReason.CHANGE));
    };
  }

  static <T> T decode(Change change, Class<T> type) {
    return JsonCodec.decode(change.bodyJson(), type);
  }

  private Future<RowSet<Row>> run(String sql, @Nullable Object... values) {
    return Database.run(tx, sql, values);
  }

  private Future<?> createBucket(BucketSaved bucket) {
    var insert =
        "INSERT INTO bucket (name, created, owner, k, m, class, strategy)"
            + " VALUES ($1, $2, $3, 0, 0, 'standard', '')";
    return run(insert, bucket.name(), toUtc(bucket.created()), bucket.owner())
        .compose(_ -> updateBucket(bucket))
        .compose(_ -> DeletedBuckets.dropEmptyPredecessor(tx, bucket.name()))
        .compose(_ -> BucketDocumentRepository.insertAll(tx, bucket.name(), bucket.documents()));
  }

  private Future<?> deleteBucket(Change change, String name) {
    return run("SELECT delete_bucket($1, $2, $3)", name, change.seq(), timeOf(change))
        .compose(_ -> BucketDocumentRepository.deleteAll(tx, name));
  }

  private Future<?> setDocument(Change change, BucketDocumentSet body) {
    return BucketDocumentRepository.recordWidening(tx, body, timeOf(change))
        .compose(_ -> BucketDocumentRepository.apply(tx, body));
  }

  private Future<?> reviveBucket(Change change, BucketRevived body) {
    return run("SELECT revive_bucket($1, $2, $3)", body.deletedSeq(), body.name(), timeOf(change));
  }

  private Future<?> updateBucket(BucketSaved bucket) {
    var quota = Objects.requireNonNullElse(bucket.quota(), new StoredQuota(null, null));
    return run(
        "UPDATE bucket SET k = $2, m = $3, class = $4, strategy = $5, version = $6, versioning = $7,"
            + " quota_bytes = $8, quota_objects = $9, settings = $10::text::jsonb,"
            + " soft_delete_seconds = $11, retained_since = $12, owner = coalesce($13, owner)"
            + BucketRepository.whereNamed(bucket.name().contains("~")),
        bucket.name(),
        bucket.layout().k(),
        bucket.layout().m(),
        bucket.bucketClass(),
        bucket.strategy(),
        bucket.version(),
        bucket.versioning(),
        quota.maxBytes(),
        quota.maxObjects(),
        ChangeSequencer.toSortedJson(bucket.settings()),
        bucket.softDeleteSeconds(),
        bucket.retainedSince() == null ? null : toUtc(bucket.retainedSince()),
        bucket.owner());
  }

  private Future<?> createUpload(UploadCreated upload) {
    var id = SqlIds.uuid(upload.uploadId());
    var maps = DigestColumns.ofUpload(StoredObjectMapper.fromStored(upload.info()), id);
    return run(
        "INSERT INTO upload (upload_id, bucket_id, key, content_type, headers, metadata, created,"
            + " attributes)"
            + " SELECT $1, bucket_id, $3, $4, $5::text::jsonb, $6::text::jsonb, $7, $8::text::jsonb"
            + " FROM bucket WHERE name = $2",
        id,
        upload.bucket(),
        upload.key(),
        upload.info().contentType(),
        maps.headers(),
        maps.metadata(),
        upload.created().atOffset(ZoneOffset.UTC),
        maps.attributes());
  }

  private Future<?> saveOrigin(Change change, OriginSaved origin) {
    return run(RESET_SAFE_MODE_IF_REPLACED, origin.originId(), origin.incarnation(), timeOf(change))
        .compose(_ ->
            run(
                "INSERT INTO origin (origin_id, kind, path, state, incarnation, created, encrypted)"
                    + " VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT (origin_id) DO UPDATE"
                    + " SET kind = $2, path = $3, state = $4, incarnation = $5, encrypted = $7",
                origin.originId(),
                origin.kind(),
                origin.path(),
                origin.state(),
                origin.incarnation(),
                origin.created().atOffset(ZoneOffset.UTC),
                origin.encrypted()));
  }

  private Future<?> changeRow(RowChanged change) {
    var applied = JournaledTables.apply(tx, List.of(change));
    return change.table().equals(RowChanged.TREE_TABLE)
        ? applied.compose(_ -> TreeRepository.replay(tx, change))
        : applied;
  }
}
