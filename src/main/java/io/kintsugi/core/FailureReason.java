package io.kintsugi.core;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import org.jspecify.annotations.Nullable;

/// Refines a [FailureCode] so that callers can react to a failure without parsing its message. On
/// the bus and in REST errors, the reason is the detail named [#DETAIL_NAME].
public enum FailureReason {
  // The kind of resource that is missing, conflicting or invalid.
  BLOCK("block"),
  BUCKET("bucket"),
  CACHE_ENTRY("copy"),
  CATALOG("catalog"),
  CHANGE("change"),
  CLAIM("claim"),
  CLUSTER("cluster"),
  CONTENT_LENGTH("content-length"),
  FILE("file"),
  GC_PASS("collection"),
  HOST("host"),
  ID("id"),
  JOURNAL("journal"),
  KEY("key"),
  KEY_FILE("keyFile"),
  LEASE("lease"),
  NODE("node"),
  ORIGIN("origin"),
  PART("part"),
  PATH("path"),
  POLICY("policy"),
  RAFT("raft"),
  REBUILD("rebuild"),
  REQUEST("request"),
  SCAN("scan"),
  SESSION("session"),
  SHARD("shard"),
  SIZE("size"),
  SOURCE("source"),
  STAGED_FILE("draft"),
  STRATEGY("strategy"),
  TASK("task"),
  UPLOAD("upload"),
  VERSION("version"),

  // Objects and multipart uploads.
  BUCKET_NOT_EMPTY("bucket-not-empty"),
  BUCKET_STATE("bucket-state"),
  CHECKSUM_MISMATCH("checksum-mismatch"),
  DELETE_MARKER("delete-marker"),
  ENTITY_TOO_SMALL("entity-too-small"),
  INCOMPLETE_BODY("incomplete-body"),
  INVALID_PART("invalid-part"),
  INVALID_PART_ORDER("invalid-part-order"),
  KEY_BUSY("key-busy"),

  // Availability and load.
  TOO_FEW_ORIGINS("origins"),
  NO_ORIGIN_AVAILABLE("NO_ORIGIN_AVAILABLE"),
  BUSY("busy"),
  SLOW_DOWN("slow-down"),
  SCAN_ENDED("scan-ended"),

  // Files and trees.
  FILE_CHANGED("file-changed"),
  FILE_UNREADABLE("unread"),
  DIRECTORY_MISSING("no-folder"),
  KEY_IS_DIRECTORY("file-is-folder"),
  PARENT_IS_FILE("folder-is-file"),
  READ_BACK_MISMATCH("read-back"),
  READ_ONLY("read-only"),
  READ_STALLED("silent"),
  TREE_OVERLAP("tree-overlap"),

  // Journal and catalog recovery.
  CATALOG_BEHIND("behind"),
  CATALOG_FORKED("forked"),
  CATALOG_CONSISTENT("free"),
  JOURNAL_GAP("gap"),
  JOURNAL_DIVERGED("stories");

  public static final String DETAIL_NAME = "what";

  private final String wireName;

  FailureReason(String wireName) {
    this.wireName = wireName;
  }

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
