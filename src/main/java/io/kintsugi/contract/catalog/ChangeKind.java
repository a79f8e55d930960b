package io.kintsugi.contract.catalog;

/// The kinds of entries in the catalog's change log. The stored names are part of the journal
/// format and must never change.
public enum ChangeKind {
  BUCKET_CREATED("bucket-created"),
  BUCKET_UPDATED("bucket-changed"),
  BUCKET_DELETED("bucket-deleted"),
  OBJECT_COMMITTED("object-committed"),
  DELETE_MARKER_ADDED("marker-set"),
  OBJECT_DELETED("object-deleted"),
  UPLOAD_CREATED("upload-created"),
  PART_COMMITTED("part-committed"),
  UPLOAD_COMPLETED("upload-completed"),
  UPLOAD_ABORTED("upload-aborted"),
  WRITES_REJECTED("writes-refused"),
  SESSION_ADVANCED("writes-settled"),
  SHARDS_MOVED("shards-moved"),
  SHARDS_TRIMMED("shards-trimmed"),
  SEGMENT_RESTRIPED("segment-relaid"),
  ORIGIN_LOST_MARK_SET("origin-declared"),
  ORIGIN_RECOVERED("origin-found"),
  ORIGIN_SAVED("origin-saved"),
  ORIGIN_DEFINED("origin-defined"),
  ORIGIN_DROPPED("origin-dropped"),
  DRAIN_SAVED("drain-saved"),
  TREE_SAVED("tree-saved"),
  TREE_DROPPED("tree-dropped"),
  TREE_OBJECT_SAVED("tree-object-saved"),
  WRITE_INTENT_RETAINED("deed-kept"),
  WRITE_INTENT_COMPLETED("deed-ended"),
  POLICY_SAVED("policy-saved"),
  BUCKET_DOCUMENT_SET("bucket-document-set"),
  VERSION_ATTRIBUTES_SET("version-attributes-set"),
  ROW_CHANGED("row-changed"),

  /// A kind written by a newer version, which this version cannot replay.
  UNKNOWN("unknown");

  private final String storedName;

  ChangeKind(String storedName) {
    this.storedName = storedName;
  }

  public static ChangeKind of(CatalogJournalContract.Change change) {
    for (var kind : values()) {
      if (kind.storedName.equals(change.kind())) {
        return kind;
      }
    }
    return UNKNOWN;
  }

  public String storedName() {
    return storedName;
  }

  public boolean isBucketChange() {
    return this == BUCKET_CREATED || this == BUCKET_UPDATED || this == BUCKET_DELETED;
  }
}
