package io.kintsugi.e2e.fault;

import static io.kintsugi.core.diagnostics.CrashPoint.CLEANUP_DELETED;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEANUP_DELETING;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEANUP_FLUSHED;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEANUP_QUARANTINED;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEANUP_QUARANTINING;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEANUP_RESTORED;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPACT_COPIED;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPACT_EMPTIED;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPACT_MOVED;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPACT_READ;
import static io.kintsugi.core.diagnostics.CrashPoint.CONFIRM_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.CONFIRM_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.COPY_READ;
import static io.kintsugi.core.diagnostics.CrashPoint.DELETE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.DELETE_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.DISCARD_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.DISCARD_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.GC_CLASSIFIED;
import static io.kintsugi.core.diagnostics.CrashPoint.GC_DELETED;
import static io.kintsugi.core.diagnostics.CrashPoint.GC_LISTED;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_BUILT;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_CLAIMED;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_MOVED;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_READ;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_VERIFIED;
import static io.kintsugi.core.diagnostics.CrashPoint.JOURNAL_FLUSHED;
import static io.kintsugi.core.diagnostics.CrashPoint.JOURNAL_PENDING;
import static io.kintsugi.core.diagnostics.CrashPoint.JOURNAL_SYNCED;
import static io.kintsugi.core.diagnostics.CrashPoint.JOURNAL_WRITTEN;
import static io.kintsugi.core.diagnostics.CrashPoint.MOVE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.MOVE_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.MOVE_PAGE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.MOVE_PAGE_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.OBJECT_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.OBJECT_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.ORPHAN_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.ORPHAN_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.ORPHAN_MARKED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_CREATED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_FLUSHED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_QUARANTINED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_REMOVED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_SEALED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_WRITTEN;
import static io.kintsugi.core.diagnostics.CrashPoint.PART_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.PART_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.PURGE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.PURGE_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.RECORDS_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.RECORDS_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.REFERENCE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.REFERENCE_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.RESTORE_PAGE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.RESTORE_PAGE_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.RETIRE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.RETIRE_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARD_DURABLE;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARD_FLUSHED;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARD_STARTED;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARD_WRITTEN;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARE_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.UPLOAD_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.UPLOAD_COMMITTING;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_DURABLE;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_FAILED;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_PLACED;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_REWRITING;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_STARTED;

import io.kintsugi.core.diagnostics.CrashPoint;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;

/// One scenario of [CrashPointsIT]: a workload and the crash point at which the node is killed.
///
/// @param hit the node crashes the n-th time it reaches the point
/// @param losesCatalog whether the database is also deleted and rebuilt from the origins (G1)
record CrashCase(Workload workload, CrashPoint point, int hit, boolean losesCatalog) {
  /// Segments use a 6+2 layout, and some points are hit once per shard.
  private static final int DATA_SHARDS = 6;

  enum Workload {
    PUT_FILE,
    PUT_SMALL,
    OVERWRITE_FILE,
    OVERWRITE_SMALL,
    /// An overwrite that loses two disks, and with them its quorum.
    REWRITE,
    /// Writes that are cut off or refused, beside others to the same keys.
    FAILED_WRITE,
    MULTIPART,
    COPY,
    /// Renames by uploads whose parts refer to their sources.
    PART_COPY,
    DELETE,
    MOVE,
    HEAL_FILE,
    HEAL_SMALL,
    COLLECT,
    COMPACT,
    STOP,
    /// Overwrites and deletes in a bucket with soft delete.
    RETAIN,
    SELF_COPY,
    /// Copies to other keys that share the data, each followed by a delete of its source.
    RENAME,
    RENAME_IN_PARTS,
    PURGE,
    RESTORE,
    /// A restore of a deleted bucket.
    RESTORE_BUCKET,
    /// A bucket gets another storage class.
    TRANSITION,
    TRANSITION_BY_RULE,
    /// The class is full at first.
    TRANSITION_TO_FULL,
    /// The class loses a disk in the crash.
    TRANSITION_LOSING_DISK;

    boolean isTransition() {
      return EnumSet.range(TRANSITION, TRANSITION_LOSING_DISK).contains(this);
    }

    boolean usesSoftDelete() {
      return EnumSet.range(RETAIN, RESTORE_BUCKET).contains(this);
    }

    /// Whether the workload needs a short grace period and manually triggered GC.
    boolean usesGc() {
      return this == COLLECT || this == COMPACT || usesSoftDelete();
    }
  }

  static List<CrashCase> matrix() {
    var cases = new ArrayList<CrashCase>();
    for (var workload : List.of(Workload.PUT_FILE, Workload.OVERWRITE_FILE)) {
      add(cases, workload, 1, WRITE_STARTED, WRITE_PLACED);
      addShards(cases, workload);
      add(cases, workload, 1, WRITE_DURABLE, OBJECT_COMMITTING, OBJECT_COMMITTED, WRITE_COMMITTED);
      addJournal(cases, workload);
    }
    for (var workload : List.of(Workload.PUT_SMALL, Workload.OVERWRITE_SMALL)) {
      add(
          cases,
          workload,
          1,
          WRITE_STARTED,
          WRITE_PLACED,
          PACK_CREATED,
          PACK_WRITTEN,
          PACK_FLUSHED);
      add(cases, workload, 2, PACK_WRITTEN, PACK_FLUSHED);
      add(cases, workload, 1, WRITE_DURABLE, OBJECT_COMMITTING, OBJECT_COMMITTED, WRITE_COMMITTED);
      addJournal(cases, workload);
    }
    add(cases, Workload.REWRITE, 1, WRITE_REWRITING, WRITE_DURABLE, OBJECT_COMMITTED);
    add(cases, Workload.REWRITE, DATA_SHARDS + 1, SHARD_DURABLE);
    addCatalogLossCases(cases, Workload.REWRITE, WRITE_REWRITING, OBJECT_COMMITTED);
    var failed = Workload.FAILED_WRITE;
    add(cases, failed, 1, WRITE_FAILED, DISCARD_COMMITTING, DISCARD_COMMITTED, CLEANUP_DELETED);
    addCatalogLossCases(cases, failed, WRITE_FAILED, DISCARD_COMMITTED, CLEANUP_DELETED);
    addShards(cases, Workload.MULTIPART);
    add(
        cases,
        Workload.MULTIPART,
        1,
        PART_COMMITTING,
        PART_COMMITTED,
        UPLOAD_COMMITTING,
        UPLOAD_COMMITTED);
    add(cases, Workload.MULTIPART, 2, PART_COMMITTED, JOURNAL_SYNCED);
    addJournal(cases, Workload.MULTIPART);
    add(
        cases,
        Workload.COPY,
        1,
        COPY_READ,
        WRITE_DURABLE,
        OBJECT_COMMITTING,
        OBJECT_COMMITTED,
        WRITE_COMMITTED);
    addShards(cases, Workload.COPY);
    add(
        cases,
        Workload.PART_COPY,
        2,
        REFERENCE_COMMITTING,
        REFERENCE_COMMITTED,
        UPLOAD_COMMITTING,
        UPLOAD_COMMITTED);
    add(cases, Workload.DELETE, 1, DELETE_COMMITTING, DELETE_COMMITTED, JOURNAL_SYNCED);
    addJournal(cases, Workload.DELETE);
    add(cases, Workload.HEAL_FILE, 1, SHARD_STARTED, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_DURABLE);
    add(cases, Workload.HEAL_FILE, 2, SHARD_DURABLE);
    add(cases, Workload.HEAL_SMALL, 1, PACK_CREATED, PACK_WRITTEN, PACK_FLUSHED);
    for (var workload : List.of(Workload.HEAL_FILE, Workload.HEAL_SMALL)) {
      add(
          cases,
          workload,
          1,
          HEAL_CLAIMED,
          HEAL_READ,
          HEAL_BUILT,
          HEAL_VERIFIED,
          MOVE_COMMITTING,
          MOVE_COMMITTED);
      add(cases, workload, 1, HEAL_MOVED, HEAL_COMMITTING, HEAL_COMMITTED, JOURNAL_PENDING);
    }
    addGcCases(cases);
    add(cases, Workload.STOP, 1, PACK_SEALED);
    add(cases, Workload.STOP, 2, PACK_SEALED);
    for (var workload :
        List.of(Workload.PUT_FILE, Workload.OVERWRITE_SMALL, Workload.MULTIPART, Workload.DELETE)) {
      addCatalogLossCases(cases, workload, JOURNAL_PENDING, JOURNAL_WRITTEN, JOURNAL_FLUSHED);
    }
    addCatalogLossCases(cases, Workload.OVERWRITE_SMALL, OBJECT_COMMITTED);
    addCatalogLossCases(cases, Workload.MULTIPART, UPLOAD_COMMITTED, JOURNAL_SYNCED);
    addCatalogLossCases(cases, Workload.DELETE, DELETE_COMMITTED, JOURNAL_SYNCED);
    addCatalogLossCases(cases, Workload.COLLECT, CLEANUP_DELETED, CLEANUP_QUARANTINED);
    addCatalogLossCases(cases, Workload.COMPACT, RECORDS_COMMITTED, PACK_QUARANTINED, PACK_REMOVED);
    add(cases, Workload.MOVE, 1, MOVE_PAGE_COMMITTING, MOVE_PAGE_COMMITTED);
    addCatalogLossCases(cases, Workload.MOVE, MOVE_PAGE_COMMITTED);
    addSoftDeleteCases(cases);
    addTransitionCases(cases);
    return List.copyOf(cases);
  }

  private static void addTransitionCases(List<CrashCase> cases) {
    add(
        cases,
        Workload.TRANSITION,
        2,
        SHARD_DURABLE,
        CrashPoint.RESTRIPE_VERIFIED,
        CrashPoint.SWAP_COMMITTING,
        CrashPoint.SWAP_COMMITTED);
    addCatalogLossCases(
        cases, Workload.TRANSITION, CrashPoint.RESTRIPE_VERIFIED, CrashPoint.SWAP_COMMITTED);
    add(cases, Workload.TRANSITION_BY_RULE, 1, CrashPoint.ASSIGN_COMMITTING);
    cases.add(new CrashCase(Workload.TRANSITION_BY_RULE, CrashPoint.SWAP_COMMITTED, 3, true));
    add(cases, Workload.TRANSITION_TO_FULL, 2, CrashPoint.SWAP_COMMITTING);
    add(cases, Workload.TRANSITION_LOSING_DISK, 4, CrashPoint.SWAP_COMMITTED);
  }

  private static void addSoftDeleteCases(List<CrashCase> cases) {
    add(cases, Workload.RETAIN, 2, OBJECT_COMMITTED, DELETE_COMMITTING, DELETE_COMMITTED);
    addCatalogLossCases(cases, Workload.RETAIN, OBJECT_COMMITTED, DELETE_COMMITTED);
    cases.add(new CrashCase(Workload.RETAIN, OBJECT_COMMITTED, 3, true));
    add(cases, Workload.SELF_COPY, 2, SHARE_COMMITTING, SHARE_COMMITTED);
    cases.add(new CrashCase(Workload.SELF_COPY, SHARE_COMMITTED, 3, true));
    add(cases, Workload.RENAME, 2, SHARE_COMMITTING, SHARE_COMMITTED, DELETE_COMMITTED);
    addCatalogLossCases(cases, Workload.RENAME, SHARE_COMMITTED, DELETE_COMMITTED);
    var inParts = Workload.RENAME_IN_PARTS;
    add(cases, inParts, 1, REFERENCE_COMMITTED, UPLOAD_COMMITTED);
    addCatalogLossCases(cases, inParts, UPLOAD_COMMITTING, UPLOAD_COMMITTED, DELETE_COMMITTED);
    add(cases, Workload.PURGE, 1, PURGE_COMMITTING, PURGE_COMMITTED);
    addCatalogLossCases(cases, Workload.PURGE, PURGE_COMMITTED, JOURNAL_SYNCED);
    for (var workload : List.of(Workload.RESTORE, Workload.RESTORE_BUCKET)) {
      add(cases, workload, 1, RESTORE_PAGE_COMMITTING, RESTORE_PAGE_COMMITTED);
      addCatalogLossCases(cases, workload, RESTORE_PAGE_COMMITTED, JOURNAL_SYNCED);
    }
  }

  private static void addGcCases(List<CrashCase> cases) {
    var workload = Workload.COLLECT;
    add(
        cases,
        workload,
        1,
        RETIRE_COMMITTING,
        RETIRE_COMMITTED,
        GC_LISTED,
        CLEANUP_DELETING,
        CLEANUP_DELETED);
    add(cases, workload, 1, CLEANUP_FLUSHED, GC_DELETED, CONFIRM_COMMITTING, CONFIRM_COMMITTED);
    add(cases, workload, DATA_SHARDS, CLEANUP_DELETED, CLEANUP_FLUSHED, CONFIRM_COMMITTED);
    add(
        cases,
        workload,
        1,
        ORPHAN_MARKED,
        GC_CLASSIFIED,
        CLEANUP_QUARANTINING,
        CLEANUP_QUARANTINED,
        CLEANUP_RESTORED);
    add(cases, workload, 1, ORPHAN_COMMITTING, ORPHAN_COMMITTED);
    add(cases, workload, 2, CLEANUP_QUARANTINED, CLEANUP_RESTORED, ORPHAN_COMMITTING);
    workload = Workload.COMPACT;
    add(cases, workload, 1, COMPACT_READ, PACK_CREATED, PACK_WRITTEN, PACK_FLUSHED, COMPACT_COPIED);
    add(
        cases,
        workload,
        1,
        RECORDS_COMMITTING,
        RECORDS_COMMITTED,
        COMPACT_MOVED,
        COMPACT_EMPTIED,
        JOURNAL_PENDING);
    add(cases, workload, 2, COMPACT_COPIED, RECORDS_COMMITTED, COMPACT_EMPTIED);
    add(
        cases,
        workload,
        1,
        CONFIRM_COMMITTED,
        ORPHAN_MARKED,
        PACK_QUARANTINED,
        ORPHAN_COMMITTED,
        PACK_REMOVED);
    add(cases, workload, 2, PACK_QUARANTINED, PACK_REMOVED);
  }

  private static void addShards(List<CrashCase> cases, Workload workload) {
    add(cases, workload, 1, SHARD_STARTED, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_DURABLE);
    add(cases, workload, DATA_SHARDS, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_DURABLE);
    add(cases, workload, DATA_SHARDS + 1, SHARD_DURABLE);
  }

  private static void addJournal(List<CrashCase> cases, Workload workload) {
    add(cases, workload, 1, JOURNAL_PENDING, JOURNAL_WRITTEN, JOURNAL_FLUSHED);
    add(cases, workload, 2, JOURNAL_FLUSHED);
  }

  private static void addCatalogLossCases(
      List<CrashCase> cases, Workload workload, CrashPoint... points) {
    for (var point : points) {
      cases.add(new CrashCase(workload, point, 1, true));
    }
  }

  private static void add(List<CrashCase> cases, Workload workload, int hit, CrashPoint... points) {
    for (var point : points) {
      cases.add(new CrashCase(workload, point, hit, false));
    }
  }

  /// Points that need a disk fault, a recovery, a key rotation, an upgrade or a tree.
  static EnumSet<CrashPoint> coveredByOtherTests() {
    return EnumSet.of(
        CrashPoint.PACK_FAILED,
        CrashPoint.RUN_REBUILT,
        CrashPoint.RUN_WRITTEN,
        CrashPoint.RUN_FLUSHED,
        CrashPoint.RUN_VERIFIED,
        CrashPoint.REBUILD_STARTED,
        CrashPoint.REBUILD_REPLAYED,
        CrashPoint.REBUILD_FINISHED,
        CrashPoint.REPAIR_RECORDED,
        CrashPoint.REPAIR_MOVED,
        CrashPoint.REPAIR_CREATED,
        CrashPoint.REPAIR_REBUILT,
        CrashPoint.ROWS_QUEUED,
        CrashPoint.KEYS_SWAPPED,
        CrashPoint.KEYS_STORED,
        CrashPoint.KEYS_SPARE_WRITTEN,
        CrashPoint.MARKER_WRITTEN,
        CrashPoint.MARKER_REPLACED,
        CrashPoint.UPGRADE_MIGRATING,
        CrashPoint.UPGRADE_STAMPING,
        CrashPoint.DIGESTS_REWRITTEN,
        CrashPoint.SITE_FEED_STORED,
        CrashPoint.SITE_KEY_COPIED,
        CrashPoint.SITE_PROMOTING,
        CrashPoint.SITE_ACCEPTED,
        CrashPoint.SITE_HANDED_OVER,
        CrashPoint.IMPORT_READ_BACK,
        CrashPoint.IMPORT_RELEASING,
        CrashPoint.IMPORT_RELEASED,
        CrashPoint.IMPORT_FROZEN,
        CrashPoint.TREE_SEALED,
        CrashPoint.TREE_WRITE_RECORDED,
        CrashPoint.TREE_PUBLISHED,
        CrashPoint.TREE_DELETE_RECORDED,
        CrashPoint.TREE_DIRECTORY_CREATED);
  }

  /// Delays the crash, because startup also hits some points.
  CrashCase skipHits(int hits) {
    return new CrashCase(workload, point, hit + hits, losesCatalog);
  }

  String toPropertyValue() {
    return point.externalName() + ":" + hit;
  }

  @Override
  public String toString() {
    return workload + "@" + toPropertyValue() + (losesCatalog ? "+lost" : "");
  }
}
