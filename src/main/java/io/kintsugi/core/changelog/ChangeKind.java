package io.kintsugi.core.changelog;

import io.kintsugi.core.changelog.BucketChanges.BucketDeleted;
import io.kintsugi.core.changelog.BucketChanges.BucketDocumentSet;
import io.kintsugi.core.changelog.BucketChanges.BucketSaved;
import io.kintsugi.core.changelog.ObjectChanges.AttributesSet;
import io.kintsugi.core.changelog.ObjectChanges.DeleteMarkerAdded;
import io.kintsugi.core.changelog.ObjectChanges.ObjectCommitted;
import io.kintsugi.core.changelog.ObjectChanges.PartCommitted;
import io.kintsugi.core.changelog.ObjectChanges.SessionAdvanced;
import io.kintsugi.core.changelog.ObjectChanges.UploadAborted;
import io.kintsugi.core.changelog.ObjectChanges.UploadCompleted;
import io.kintsugi.core.changelog.ObjectChanges.UploadCreated;
import io.kintsugi.core.changelog.ObjectChanges.VersionDeleted;
import io.kintsugi.core.changelog.ObjectChanges.WritesRejected;
import io.kintsugi.core.changelog.OriginChanges.LostMarkSet;
import io.kintsugi.core.changelog.OriginChanges.OriginReference;
import io.kintsugi.core.changelog.OriginChanges.OriginSaved;
import io.kintsugi.core.changelog.ShardChanges.CopiesTrimmed;
import io.kintsugi.core.changelog.ShardChanges.LocationsMoved;
import io.kintsugi.core.changelog.ShardChanges.SegmentRestriped;
import io.kintsugi.core.changelog.TreeChanges.IntentCompleted;
import io.kintsugi.core.changelog.TreeChanges.IntentRetained;
import io.kintsugi.core.changelog.TreeChanges.TreeObjectSaved;
import java.util.Locale;

/// The kinds of entries in the catalog's change log. Their names are part of the journal format.

public enum ChangeKind {
  BUCKET_CREATED(BucketSaved.class),
  BUCKET_UPDATED(BucketSaved.class),
  BUCKET_DELETED(BucketDeleted.class),
  BUCKET_REVIVED(BucketChanges.BucketRevived.class),
  BUCKET_DISOWNED(BucketChanges.BucketDisowned.class),
  OBJECT_COMMITTED(ObjectCommitted.class),
  DELETE_MARKER_ADDED(DeleteMarkerAdded.class),
  OBJECT_DELETED(VersionDeleted.class),
  UPLOAD_CREATED(UploadCreated.class),
  PART_COMMITTED(PartCommitted.class),
  UPLOAD_COMPLETED(UploadCompleted.class),
  UPLOAD_ABORTED(UploadAborted.class),
  WRITES_REJECTED(WritesRejected.class),
  SESSION_ADVANCED(SessionAdvanced.class),
  SHARDS_MOVED(LocationsMoved.class),
  SHARDS_TRIMMED(CopiesTrimmed.class),
  SEGMENT_RESTRIPED(SegmentRestriped.class),
  ORIGIN_LOST_MARK_SET(LostMarkSet.class),
  ORIGIN_RECOVERED(OriginReference.class),
  ORIGIN_SAVED(OriginSaved.class),
  ORIGIN_DROPPED(OriginReference.class),
  TREE_OBJECT_SAVED(TreeObjectSaved.class),
  TREE_FILE_SAVED(TreeChanges.TreeFileSaved.class),
  WRITE_INTENT_RETAINED(IntentRetained.class),
  WRITE_INTENT_COMPLETED(IntentCompleted.class),
  BUCKET_DOCUMENT_SET(BucketDocumentSet.class),
  VERSION_ATTRIBUTES_SET(AttributesSet.class),
  DATA_KEYS_REWRAPPED(ObjectChanges.DataKeysRewrapped.class),
  VERSION_SHARED(ObjectChanges.VersionShared.class),
  VERSIONS_PURGED(ObjectChanges.VersionsPurged.class),
  VERSION_UNDOABLE(ObjectChanges.VersionUndoable.class),
  STORAGE_CLASS_ASSIGNED(ObjectChanges.StorageClassAssigned.class),
  ROW_CHANGED(RowChanged.class),

  /// A kind written by a newer version, which this version cannot replay.
  UNKNOWN(Record.class);

  private final String storedName = name().toLowerCase(Locale.ROOT).replace('_', '-');
  private final Class<? extends Record> bodyType;

  ChangeKind(Class<? extends Record> bodyType) {
    this.bodyType = bodyType;
  }

  public static ChangeKind of(String storedName) {
    for (var kind : values()) {
      if (kind.storedName.equals(storedName)) {
        return kind;
      }
    }
    return UNKNOWN;
  }

  public String storedName() {
    return storedName;
  }

  public Class<? extends Record> bodyType() {
    return bodyType;
  }

  public boolean isBucketChange() {
    return this == BUCKET_CREATED || this == BUCKET_UPDATED || this == BUCKET_DELETED;
  }
}
