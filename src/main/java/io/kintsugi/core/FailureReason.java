package io.kintsugi.core;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Refines a [FailureCode] so that callers can react to a failure without parsing its message. On
/// the bus and in REST errors, the reason is the detail named [#DETAIL_NAME]. Its value is the
/// constant's name in kebab case, so renaming a constant changes the public API.
public enum FailureReason {
  // The kind of resource that is missing, conflicting or invalid.
  BLOCK,
  BUCKET,
  CACHE_ENTRY,
  CATALOG,
  CHANGE,
  CLAIM,
  CLUSTER,
  CONTENT_LENGTH,
  FILE,
  GC_PASS,
  HOST,
  ID,
  JOURNAL,
  KEY,
  KEY_FILE,
  LEASE,
  NODE,
  ORIGIN,
  PART,
  PATH,
  POLICY,
  PROVIDER,
  RAFT,
  REBUILD,
  REQUEST,
  SCAN,
  SESSION,
  SHARD,
  SIZE,
  SOURCE,
  STAGED_FILE,
  STORAGE_CLASS,
  STRATEGY,
  TASK,
  UPLOAD,
  VERSION,

  // Objects and multipart uploads.
  BUCKET_NOT_EMPTY,
  BUCKET_STATE,
  CHECKSUM_MISMATCH,
  DELETE_MARKER,
  ENTITY_TOO_SMALL,
  INCOMPLETE_BODY,
  INVALID_PART,
  INVALID_PART_ORDER,
  KEY_BUSY,
  LOWERS_PROTECTION,
  RETENTION_TOO_LONG,
  UNWRITTEN_PART,

  // Users.
  NAME_RESERVED,

  // Availability and load.
  TOO_FEW_ORIGINS,
  NO_ORIGIN_AVAILABLE,
  BUSY,
  SLOW_DOWN,
  SCAN_ENDED,

  // Files and trees.
  FILE_CHANGED,
  FILE_UNREADABLE,
  DIRECTORY_MISSING,
  KEY_IS_DIRECTORY,
  PARENT_IS_FILE,
  READ_BACK_MISMATCH,
  READ_ONLY,
  READ_STALLED,
  TREE_OVERLAP,

  // Journal and catalog recovery.
  CATALOG_BEHIND,
  CATALOG_FORKED,
  CATALOG_CONSISTENT,
  JOURNAL_GAP,
  JOURNAL_DIVERGED;

  public static final String DETAIL_NAME = "what";

  private final String wireName = name().toLowerCase(Locale.ROOT).replace('_', '-');

  /// Returns null for an absent or unknown name.
  @JsonCreator
  static @Nullable FailureReason parse(@Nullable String wireName) {
    for (var reason : values()) {
      if (reason.wireName.equals(wireName)) {
        return reason;
      }
    }
    return null;
  }

  @JsonValue
  @Override
  public String toString() {
    return wireName;
  }
}
