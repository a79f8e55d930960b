package io.kintsugi.metadata.catalog.notification;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.notification.BucketEvent;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.Pure;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.AttributesSet;
import io.kintsugi.core.changelog.RowChanged;
import io.kintsugi.core.changelog.StoredObjectInfo;
import io.kintsugi.core.changelog.TreeChanges.TreeObjectSaved;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Derives the bucket event of an entry in the change log. Repairs, restriping and all other
/// internal work have kinds of their own, which yield none.
@Pure
final class ChangeEventMapper {
  /// The kinds that can yield an event.
  static final List<ChangeKind> KINDS =
      List.of(
          ChangeKind.OBJECT_COMMITTED,
          ChangeKind.UPLOAD_COMPLETED,
          ChangeKind.VERSION_SHARED,
          ChangeKind.OBJECT_DELETED,
          ChangeKind.DELETE_MARKER_ADDED,
          ChangeKind.VERSION_ATTRIBUTES_SET,
          ChangeKind.TREE_OBJECT_SAVED,
          ChangeKind.BUCKET_CREATED,
          ChangeKind.BUCKET_DELETED,
          ChangeKind.ROW_CHANGED);

  /// The other stored headers include the parameters of encryption.
  private static final Set<String> PUBLIC_HEADERS =
      Set.of(
          "cache-control",
          "content-disposition",
          "content-encoding",
          "content-language",
          "expires");

  /// What the bodies of all changes to versions have in common. Their segments and parts, which are
  /// most of the text, are not decoded.
  record VersionChange(
      String bucket,
      String key,
      String versionId,
      boolean nullVersion,
      @Nullable StoredObjectInfo info,
      @Nullable String event,
      @Nullable Map<String, String> attributes,
      @Nullable String importedId) {
    /// Returns the id that clients see, or null for the null version.
    @Nullable String publicId() {
      if (nullVersion) {
        return null;
      }
      var stored = info == null ? attributes : info.attributes();
      return toPublicId(versionId, stored == null ? importedId : stored.get(ImportAttributes.ID));
    }
  }

  record NamedChange(String name) {}

  private final long seq;
  private final Instant time;
  private final String body;

  private ChangeEventMapper(long seq, Instant time, String body) {
    this.seq = seq;
    this.time = time;
    this.body = body;
  }

  /// Returns null if the change has no event, or belongs to an internal bucket.
  static @Nullable BucketEvent toEvent(long seq, ChangeKind kind, Instant time, String body) {
    var event = new ChangeEventMapper(seq, time, body).map(kind);
    return event == null || event.bucket().startsWith(".") ? null : event;
  }

  private @Nullable BucketEvent map(ChangeKind kind) {
    return switch (kind) {
      case OBJECT_COMMITTED -> ofVersion(BucketEventType.PUT);
      case VERSION_SHARED -> ofVersion(BucketEventType.COPY);
      case UPLOAD_COMPLETED -> ofVersion(BucketEventType.COMPLETE_UPLOAD);
      case OBJECT_DELETED -> ofVersion(BucketEventType.DELETE);
      case DELETE_MARKER_ADDED -> ofVersion(BucketEventType.DELETE_MARKER);
      case VERSION_ATTRIBUTES_SET -> ofAttributes();
      case TREE_OBJECT_SAVED -> ofFile();
      case BUCKET_CREATED -> ofBucket(BucketEventType.BUCKET_CREATED, name());
      case BUCKET_DELETED -> ofBucket(BucketEventType.BUCKET_REMOVED, name());
      case ROW_CHANGED ->
          ofBucket(
              BucketEventType.BUCKET_REMOVED,
              JsonCodec.decode(body, RowChanged.class).deletedTree());
      case BUCKET_UPDATED,
          BUCKET_REVIVED,
          BUCKET_DISOWNED,
          UPLOAD_CREATED,
          PART_COMMITTED,
          UPLOAD_ABORTED,
          WRITES_REJECTED,
          SESSION_ADVANCED,
          SHARDS_MOVED,
          SHARDS_TRIMMED,
          SEGMENT_RESTRIPED,
          DATA_KEYS_REWRAPPED,
          VERSIONS_PURGED,
          VERSION_UNDOABLE,
          STORAGE_CLASS_ASSIGNED,
          ORIGIN_LOST_MARK_SET,
          ORIGIN_RECOVERED,
          ORIGIN_SAVED,
          ORIGIN_DROPPED,
          TREE_FILE_SAVED,
          WRITE_INTENT_RETAINED,
          WRITE_INTENT_COMPLETED,
          BUCKET_DOCUMENT_SET,
          UNKNOWN ->
          null;
    };
  }

  private @Nullable BucketEvent ofVersion(BucketEventType usualType) {
    var change = JsonCodec.decode(body, VersionChange.class);
    return create(
        requireNonNullElse(change.event(), usualType.label()),
        change.bucket(),
        change.key(),
        change.publicId(),
        change.info());
  }

  private @Nullable BucketEvent ofAttributes() {
    var change = JsonCodec.decode(body, AttributesSet.class);
    var event = change.event();
    if (event == null) {
      return null;
    }
    var importedId = change.attributes().get(ImportAttributes.ID);
    var versionId = event.nullVersion() ? null : toPublicId(change.versionId(), importedId);
    return create(event.type(), change.bucket(), change.key(), versionId, event.info());
  }

  private static String toPublicId(String versionId, @Nullable String importedId) {
    return importedId != null && ImportAttributes.isVersionId(importedId) ? importedId : versionId;
  }

  private @Nullable BucketEvent ofFile() {
    var change = JsonCodec.decode(body, TreeObjectSaved.class);
    var info = change.object() == null ? null : change.object().info();
    return change.event() == null
        ? null
        : create(change.event(), change.tree(), change.key(), null, info);
  }

  private String name() {
    return JsonCodec.decode(body, NamedChange.class).name();
  }

  private @Nullable BucketEvent ofBucket(BucketEventType type, @Nullable String name) {
    return name == null ? null : new BucketEvent(seq, type, time, name, "", null, null);
  }

  /// Returns null for a type that only a later release knows.
  private @Nullable BucketEvent create(
      String label,
      String bucket,
      String key,
      @Nullable String versionId,
      @Nullable StoredObjectInfo info) {
    var content = info == null ? null : toContent(info);
    return LabeledEnum.find(BucketEventType.class, label)
        .map(type -> new BucketEvent(seq, type, time, bucket, key, versionId, content))
        .orElse(null);
  }

  private static BucketEvent.Content toContent(StoredObjectInfo info) {
    var headers = new HashMap<>(info.headers());
    headers.keySet().retainAll(PUBLIC_HEADERS);
    return new BucketEvent.Content(
        info.sizeBytes(), info.etag(), info.contentType(), headers, info.metadata());
  }
}
