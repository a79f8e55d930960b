package io.kintsugi.catalog.changelog.format;

import io.kintsugi.catalog.changelog.format.BucketChanges.BucketDeleted;
import io.kintsugi.catalog.changelog.format.BucketChanges.BucketDocumentSet;
import io.kintsugi.catalog.changelog.format.BucketChanges.BucketSaved;
import io.kintsugi.catalog.changelog.format.BucketChanges.PolicySaved;
import io.kintsugi.catalog.changelog.format.ObjectChanges.AttributesSet;
import io.kintsugi.catalog.changelog.format.ObjectChanges.DeleteMarkerAdded;
import io.kintsugi.catalog.changelog.format.ObjectChanges.ObjectCommitted;
import io.kintsugi.catalog.changelog.format.ObjectChanges.PartCommitted;
import io.kintsugi.catalog.changelog.format.ObjectChanges.SessionAdvanced;
import io.kintsugi.catalog.changelog.format.ObjectChanges.UploadAborted;
import io.kintsugi.catalog.changelog.format.ObjectChanges.UploadCompleted;
import io.kintsugi.catalog.changelog.format.ObjectChanges.UploadCreated;
import io.kintsugi.catalog.changelog.format.ObjectChanges.VersionDeleted;
import io.kintsugi.catalog.changelog.format.ObjectChanges.WritesRejected;
import io.kintsugi.catalog.changelog.format.OriginChanges.DrainSaved;
import io.kintsugi.catalog.changelog.format.OriginChanges.LostMarkSet;
import io.kintsugi.catalog.changelog.format.OriginChanges.OriginDefined;
import io.kintsugi.catalog.changelog.format.OriginChanges.OriginReference;
import io.kintsugi.catalog.changelog.format.OriginChanges.OriginSaved;
import io.kintsugi.catalog.changelog.format.ShardChanges.CopiesTrimmed;
import io.kintsugi.catalog.changelog.format.ShardChanges.LocationsMoved;
import io.kintsugi.catalog.changelog.format.ShardChanges.SegmentRestriped;
import io.kintsugi.catalog.changelog.format.TreeChanges.IntentCompleted;
import io.kintsugi.catalog.changelog.format.TreeChanges.IntentRetained;
import io.kintsugi.catalog.changelog.format.TreeChanges.TreeDropped;
import io.kintsugi.catalog.changelog.format.TreeChanges.TreeObjectSaved;
import io.kintsugi.catalog.changelog.format.TreeChanges.TreeSaved;

/// The kinds of entries in the catalog's change log. The stored names are part of the journal
/// format and must never change.

public enum ChangeKind {
  BUCKET_CREATED("bucket-created", BucketSaved.class),
  BUCKET_UPDATED("bucket-changed", BucketSaved.class),
  BUCKET_DELETED("bucket-deleted", BucketDeleted.class),
  OBJECT_COMMITTED("object-committed", ObjectCommitted.class),
  DELETE_MARKER_ADDED("marker-set", DeleteMarkerAdded.class),
  OBJECT_DELETED("object-deleted", VersionDeleted.class),
  UPLOAD_CREATED("upload-created", UploadCreated.class),
  PART_COMMITTED("part-committed", PartCommitted.class),
  UPLOAD_COMPLETED("upload-completed", UploadCompleted.class),
  UPLOAD_ABORTED("upload-aborted", UploadAborted.class),
  WRITES_REJECTED("writes-refused", WritesRejected.class),
  SESSION_ADVANCED("writes-settled", SessionAdvanced.class),
  SHARDS_MOVED("shards-moved", LocationsMoved.class),
  SHARDS_TRIMMED("shards-trimmed", CopiesTrimmed.class),
  SEGMENT_RESTRIPED("segment-relaid", SegmentRestriped.class),
  ORIGIN_LOST_MARK_SET("origin-declared", LostMarkSet.class),
  ORIGIN_RECOVERED("origin-found", OriginReference.class),
  ORIGIN_SAVED("origin-saved", OriginSaved.class),
  ORIGIN_DEFINED("origin-defined", OriginDefined.class),
  ORIGIN_DROPPED("origin-dropped", OriginReference.class),
  DRAIN_SAVED("drain-saved", DrainSaved.class),
  TREE_SAVED("tree-saved", TreeSaved.class),
  TREE_DROPPED("tree-dropped", TreeDropped.class),
  TREE_OBJECT_SAVED("tree-object-saved", TreeObjectSaved.class),
  WRITE_INTENT_RETAINED("deed-kept", IntentRetained.class),
  WRITE_INTENT_COMPLETED("deed-ended", IntentCompleted.class),
  POLICY_SAVED("policy-saved", PolicySaved.class),
  BUCKET_DOCUMENT_SET("bucket-document-set", BucketDocumentSet.class),
  VERSION_ATTRIBUTES_SET("version-attributes-set", AttributesSet.class),
  ROW_CHANGED("row-changed", RowChanged.class),

  /// A kind written by a newer version, which this version cannot replay.
  UNKNOWN("unknown", Record.class);

  private final String storedName;
  private final Class<? extends Record> bodyType;

  ChangeKind(String storedName, Class<? extends Record> bodyType) {
    this.storedName = storedName;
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
