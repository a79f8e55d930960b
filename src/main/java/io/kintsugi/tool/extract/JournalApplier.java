package io.kintsugi.tool.extract;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.BucketChanges;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges;
import io.kintsugi.core.changelog.ShardChanges;
import io.kintsugi.core.changelog.StoredChange;
import io.kintsugi.core.changelog.StoredObjectInfo;
import io.kintsugi.core.changelog.StoredSegment;
import io.kintsugi.core.changelog.StoredSnapshotRow;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Applies snapshot rows and changes to a [StoreIndex]. It ignores those that do not affect the
/// content of objects, which includes all that are encrypted.
///
/// If one bucket is wanted, it skips the versions of the buckets that have never had its name.
final class JournalApplier {
  private final StoreIndex index;
  private final Map<Integer, StoreIndex.BucketState> bucketsById = new HashMap<>();
  private final @Nullable String wantedBucket;
  private boolean skippedAny;
  private boolean mayHaveSkippedWanted;

  /// @param wantedBucket null for all
  JournalApplier(StoreIndex index, @Nullable String wantedBucket) {
    this.index = index;
    this.wantedBucket = wantedBucket;
  }

  /// Returns whether a deleted bucket, which may have been skipped, came back under the wanted
  /// name. The index is then incomplete.
  boolean mayHaveSkippedWanted() {
    return mayHaveSkippedWanted;
  }

  /// A bucket has no name until its snapshot row has been applied.
  private boolean skips(StoreIndex.BucketState bucket) {
    boolean skipped =
        wantedBucket != null
            && !bucket.names.isEmpty()
            && !bucket.names.containsValue(wantedBucket);
    skippedAny |= skipped;
    return skipped;
  }

  private boolean skips(String bucket) {
    return skips(index.bucket(bucket));
  }

  /// Returns true for the frequent changes that [#applyChange] would ignore.
  ///
  /// @param bucket null if it is unknown
  boolean skipsChange(ChangeKind kind, @Nullable String bucket) {
    return switch (kind) {
      case OBJECT_COMMITTED, OBJECT_DELETED, VERSION_SHARED, DELETE_MARKER_ADDED ->
          bucket != null && skips(bucket);
      case SHARDS_MOVED, TREE_OBJECT_SAVED, TREE_FILE_SAVED, VERSION_ATTRIBUTES_SET -> true;
      default -> false;
    };
  }

  /// Skips a line of a snapshot if its start shows that it is not wanted. Returns false if it must
  /// be decoded for [#applyRow].
  boolean skipRow(String line) {
    var table = LinePrefix.TABLE.read(line);
    try {
      return switch (table.isEmpty() ? "" : table.getFirst()) {
        case "object", "location", "garbage_shard", "tree_object", "tree_file" -> true;
        case "version" -> {
          var ids = LinePrefix.VERSION.read(line);
          yield ids.size() == 2 && skipVersion(Integer.parseInt(ids.get(1)), id(ids.getFirst()));
        }
        case "segment" -> {
          var ids = LinePrefix.SEGMENT.read(line);
          yield ids.size() == 2 && skipsSegmentsOf(id(ids.get(1)));
        }
        default -> false;
      };
    } catch (IllegalArgumentException _) {
      // The decoder reports the row as invalid.
      return false;
    }
  }

  private boolean skipVersion(int bucketId, WriteId versionId) {
    boolean skipped = skips(bucketOf(bucketId));
    if (skipped) {
      index.markSkipped(versionId);
    }
    return skipped;
  }

  private boolean skipsSegmentsOf(WriteId owner) {
    return skippedAny && index.isSkipped(owner);
  }

  /// Rows may come in any order.
  void applyRow(StoredSnapshotRow stored) {
    switch (stored.table()) {
      case "bucket" -> loadBucket(parse(stored));
      case "version" -> loadVersion(parse(stored));
      case "retained_version" -> {
        var row = parse(stored);
        if (!skips(bucketOf(row))) {
          bucketOf(row).retain(id(row, "version_id"), time(row, "deleted_at"));
        }
      }
      case "segment" -> loadSegment(parse(stored));
      case "upload" -> {
        var row = parse(stored);
        index.setUpload(hex(row, "upload_id"), row.path("state").asText().equals("open"));
      }
      case "part" -> {
        var row = parse(stored);
        index.addPart(hex(row, "upload_id"), id(row, "part_id"));
      }
      case "refused_write" -> index.discard(id(parse(stored), "write_id"));
      case "write_session" -> {
        var row = parse(stored);
        index.advanceSession(
            row.path("session_id").asText(),
            row.path("low_watermark").asLong(),
            row.hasNonNull("closed"));
      }
      default -> {}
    }
  }

  private static JsonNode parse(StoredSnapshotRow stored) {
    return JsonCodec.decode(stored.rowJson(), JsonNode.class);
  }

  private StoreIndex.BucketState bucketOf(JsonNode row) {
    return bucketOf(row.path("bucket_id").asInt());
  }

  private StoreIndex.BucketState bucketOf(int id) {
    return bucketsById.computeIfAbsent(id, _ -> index.new BucketState());
  }

  private void loadBucket(JsonNode row) {
    var bucket = bucketOf(row);
    bucket.createdMillis = time(row, "created").toEpochMilli();
    bucket.versioning = VersioningMode.fromStatus(row.path("versioning").textValue());
    bucket.retainedSince = row.hasNonNull("retained_since") ? time(row, "retained_since") : null;
    toMap(row.path("former_names"))
        .forEach((seq, name) -> bucket.names.put(Long.valueOf(seq), name));
    if (row.hasNonNull("deleted_seq")) {
      index.addDeletedBucket(
          row.path("deleted_seq").asLong(), row.path("deleted_name").asText(), bucket);
    } else {
      index.addBucket(row.path("name").asText(), bucket);
    }
  }

  private void loadVersion(JsonNode row) {
    if (skipVersion(row.path("bucket_id").asInt(), id(row, "version_id"))) {
      return;
    }
    var history = bucketOf(row).history(row.path("key").asText());
    var created = time(row, "created");
    history.recordChange(created.toEpochMilli());
    var info =
        new ObjectInfo(
            row.path("size_bytes").asLong(),
            row.path("etag").asText(),
            row.path("content_type").textValue(),
            toMap(row.path("headers")),
            toMap(row.path("metadata")),
            created);
    var version =
        new IndexedVersion(
            id(row, "version_id"),
            row.hasNonNull("data_id") ? List.of(id(row, "data_id")) : List.of(),
            row.path("seq").asLong(),
            row.hasNonNull("committed") ? time(row, "committed") : created,
            info,
            row.path("marker").asBoolean(),
            row.path("null_version").asBoolean(),
            false);
    if (row.path("undoable").asBoolean()) {
      index.markUndoable(version.id());
    }
    if (row.hasNonNull("deleted_seq")) {
      index.markDeleted(version.id());
      history.insert(version);
    } else {
      history.add(version);
    }
  }

  private void loadSegment(JsonNode row) {
    var writeId = id(row, "write_id");
    var owner = id(row, "owner_id");
    if (skipsSegmentsOf(owner)) {
      return;
    }
    var layout =
        new StripeLayout(
            new ErasureGeometry(row.path("k").asInt(), row.path("m").asInt()),
            row.path("size_bytes").asLong());
    index.putWrite(
        row.path("live").asBoolean() ? owner : null,
        SegmentWrite.of(
            writeId, row.path("ordinal").asInt(), layout, row.path("footer_bytes").asInt()));
    index.setStorageClass(writeId, row.path("storage_class").textValue());
  }

  /// Returns false if the change is of a kind that this build does not know.
  boolean applyChange(StoredChange change) {
    var kind = ChangeKind.of(change.kind());
    switch (kind) {
      case BUCKET_CREATED, BUCKET_UPDATED ->
          saveBucket(decode(change, BucketChanges.BucketSaved.class), kind);
      case BUCKET_DELETED -> {
        var name = decode(change, BucketChanges.BucketDeleted.class).name();
        var bucket = index.buckets.remove(name);
        if (bucket != null && bucket.mayRetain()) {
          index.addDeletedBucket(change.seq(), name, bucket);
        }
        index.bucketDeletedMillis.put(name, change.at().toEpochMilli());
      }
      case BUCKET_REVIVED -> {
        var body = decode(change, BucketChanges.BucketRevived.class);
        mayHaveSkippedWanted |= skippedAny && body.name().equals(wantedBucket);
        var bucket = index.deletedBuckets.remove(body.deletedSeq());
        index.addBucket(body.name(), bucket == null ? index.new BucketState() : bucket);
      }
      case VERSIONS_PURGED -> {
        var body = decode(change, ObjectChanges.VersionsPurged.class);
        body.versionIds().forEach(id -> index.purge(WriteId.parse(id)));
        if (body.droppedBucketSeq() != null) {
          index.deletedBuckets.remove(body.droppedBucketSeq());
        }
      }
      case VERSION_UNDOABLE ->
          index.markUndoable(
              WriteId.parse(decode(change, ObjectChanges.VersionUndoable.class).versionId()));
      case VERSION_SHARED -> share(change, decode(change, ObjectChanges.VersionShared.class));
      case OBJECT_COMMITTED -> commit(change, decode(change, ObjectChanges.ObjectCommitted.class));
      case UPLOAD_COMPLETED ->
          complete(change, decode(change, ObjectChanges.UploadCompleted.class));
      case DELETE_MARKER_ADDED ->
          addMarker(change, decode(change, ObjectChanges.DeleteMarkerAdded.class));
      case OBJECT_DELETED -> delete(change, decode(change, ObjectChanges.VersionDeleted.class));
      case UPLOAD_CREATED ->
          index.setUpload(decode(change, ObjectChanges.UploadCreated.class).uploadId(), true);
      case UPLOAD_ABORTED ->
          index.setUpload(decode(change, ObjectChanges.UploadAborted.class).uploadId(), false);
      case PART_COMMITTED -> {
        var body = decode(change, ObjectChanges.PartCommitted.class);
        if (body.source() == null) {
          var partId = WriteId.parse(body.segments().getFirst().writeId());
          addSegments(partId, body.segments());
          index.addPart(body.uploadId(), partId);
        }
      }
      case WRITES_REJECTED ->
          decode(change, ObjectChanges.WritesRejected.class)
              .versionIds()
              .forEach(id -> index.discard(WriteId.parse(id)));
      case SESSION_ADVANCED -> {
        var body = decode(change, ObjectChanges.SessionAdvanced.class);
        index.advanceSession(body.sessionId(), body.lowWatermark(), body.closed());
      }
      case SEGMENT_RESTRIPED -> restripe(decode(change, ShardChanges.SegmentRestriped.class));
      case DATA_KEYS_REWRAPPED ->
          decode(change, ObjectChanges.DataKeysRewrapped.class).keys().forEach(index::rewrap);
      // The shards are found by scanning, and trees keep their files on their own origins.
      case SHARDS_MOVED,
          SHARDS_TRIMMED,
          ORIGIN_LOST_MARK_SET,
          ORIGIN_RECOVERED,
          ORIGIN_SAVED,
          ORIGIN_DROPPED,
          TREE_OBJECT_SAVED,
          TREE_FILE_SAVED,
          WRITE_INTENT_RETAINED,
          WRITE_INTENT_COMPLETED,
          BUCKET_DOCUMENT_SET,
          VERSION_ATTRIBUTES_SET,
          STORAGE_CLASS_ASSIGNED,
          BUCKET_DISOWNED,
          ROW_CHANGED,
          UNKNOWN -> {}
      // Makes the compiler check that every kind is handled.
      case null -> throw new AssertionError();
    }
    return kind != ChangeKind.UNKNOWN;
  }

  private void saveBucket(BucketChanges.BucketSaved body, ChangeKind kind) {
    if (body.name().contains("~")) {
      // A deleted bucket has got another layout.
      return;
    }
    if (kind == ChangeKind.BUCKET_CREATED) {
      // The deletion of an earlier bucket with this name may be among the missing changes.
      index.buckets.remove(body.name());
    }
    var bucket = index.bucket(body.name());
    bucket.createdMillis = body.created().toEpochMilli();
    bucket.versioning = VersioningMode.fromStatus(body.versioning());
    bucket.retainedSince = body.retainedSince();
  }

  private void commit(StoredChange change, ObjectChanges.ObjectCommitted body) {
    if (skips(body.bucket())) {
      return;
    }
    var id = WriteId.parse(body.versionId());
    addSegments(id, body.segments());
    addVersion(
        touch(change, body.bucket(), body.key()),
        toVersion(change, id, List.of(), body.info(), body.nullVersion()),
        body.deletedVersionIds());
  }

  private void delete(StoredChange change, ObjectChanges.VersionDeleted body) {
    if (!skips(body.bucket())) {
      touch(change, body.bucket(), body.key()).delete(WriteId.parse(body.versionId()), change.at());
    }
  }

  private void share(StoredChange change, ObjectChanges.VersionShared body) {
    if (skips(body.bucket())) {
      return;
    }
    var owners = index.ownersOf(WriteId.parse(body.dataId()));
    addVersion(
        touch(change, body.bucket(), body.key()),
        toVersion(change, WriteId.parse(body.versionId()), owners, body.info(), body.nullVersion()),
        body.deletedVersionIds());
  }

  private void complete(StoredChange change, ObjectChanges.UploadCompleted body) {
    var partIds =
        body.dataId() == null
            ? body.parts().stream().map(part -> WriteId.parse(part.partId())).toList()
            : index.ownersOf(WriteId.parse(body.dataId()));
    index.setUpload(body.uploadId(), false);
    if (skips(body.bucket())) {
      return;
    }
    index.setParts(WriteId.parse(body.versionId()), partIds);
    addVersion(
        touch(change, body.bucket(), body.key()),
        toVersion(
            change, WriteId.parse(body.versionId()), partIds, body.info(), body.nullVersion()),
        body.deletedVersionIds());
  }

  private void addMarker(StoredChange change, ObjectChanges.DeleteMarkerAdded body) {
    if (skips(body.bucket())) {
      return;
    }
    var id = WriteId.parse(body.versionId());
    var info = new ObjectInfo(0, "", null, Map.of(), Map.of(), body.created());
    addVersion(
        touch(change, body.bucket(), body.key()),
        new IndexedVersion(
            id, List.of(), change.seq(), change.at(), info, true, body.nullVersion(), false),
        body.deletedVersionIds());
  }

  private void restripe(ShardChanges.SegmentRestriped body) {
    index.addReplacement(WriteId.parse(body.oldWriteId()), toWrite(body.segment()));
    index.setStorageClass(WriteId.parse(body.segment().writeId()), body.segment().storageClass());
  }

  private StoreIndex.KeyHistory touch(StoredChange change, String bucket, String key) {
    var history = index.bucket(bucket).history(key);
    history.recordChange(change.at().toEpochMilli());
    return history;
  }

  private static void addVersion(
      StoreIndex.KeyHistory history, IndexedVersion version, List<String> deletedIds) {
    deletedIds.forEach(id -> history.delete(WriteId.parse(id), version.committed()));
    history.add(version);
  }

  private void addSegments(WriteId owner, List<StoredSegment> segments) {
    for (var segment : segments) {
      index.putWrite(owner, toWrite(segment));
      index.setStorageClass(WriteId.parse(segment.writeId()), segment.storageClass());
    }
  }

  private static SegmentWrite toWrite(StoredSegment segment) {
    var geometry = new ErasureGeometry(segment.layout().k(), segment.layout().m());
    return SegmentWrite.of(
        WriteId.parse(segment.writeId()),
        segment.ordinal(),
        new StripeLayout(geometry, segment.sizeBytes()),
        segment.footerBytes());
  }

  private static IndexedVersion toVersion(
      StoredChange change,
      WriteId id,
      List<WriteId> partIds,
      StoredObjectInfo stored,
      boolean nullVersion) {
    var info = StoredObjectMapper.fromStored(stored);
    return new IndexedVersion(
        id, partIds, change.seq(), change.at(), info, false, nullVersion, false);
  }

  private static <T> T decode(StoredChange change, Class<T> type) {
    return JsonCodec.decode(change.bodyJson(), type);
  }

  private static String hex(JsonNode row, String column) {
    return row.path(column).asText().replace("-", "");
  }

  private static WriteId id(JsonNode row, String column) {
    return id(row.path(column).asText());
  }

  private static WriteId id(String uuid) {
    return WriteId.parse(uuid.replace("-", ""));
  }

  private static Instant time(JsonNode row, String column) {
    return OffsetDateTime.parse(row.path(column).asText()).toInstant();
  }

  private static Map<String, String> toMap(JsonNode object) {
    var map = new HashMap<String, String>();
    object.properties().forEach(entry -> map.put(entry.getKey(), entry.getValue().asText()));
    return map;
  }
}
