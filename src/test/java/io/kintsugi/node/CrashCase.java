package io.kintsugi.node;

import static io.kintsugi.core.diagnostics.CrashPoint.CLEAR_FLUSHED;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEAR_MOVE;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEAR_MOVED;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEAR_REMOVE;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEAR_REMOVED;
import static io.kintsugi.core.diagnostics.CrashPoint.CLEAR_RESTORED;
import static io.kintsugi.core.diagnostics.CrashPoint.COLLECT_CLEARED;
import static io.kintsugi.core.diagnostics.CrashPoint.COLLECT_JUDGED;
import static io.kintsugi.core.diagnostics.CrashPoint.COLLECT_LISTED;
import static io.kintsugi.core.diagnostics.CrashPoint.COMMIT_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.COMMIT_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPACT_COPIED;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPACT_LEFT;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPACT_MOVED;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPACT_READ;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPLETE_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.COMPLETE_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.CONDEMN_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.CONFIRM_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.CONFIRM_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.COPY_READ;
import static io.kintsugi.core.diagnostics.CrashPoint.DELETE_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.DELETE_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.FATE_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.FATE_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_BUILT;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_CLAIMED;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_MOVED;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_PROVEN;
import static io.kintsugi.core.diagnostics.CrashPoint.HEAL_READ;
import static io.kintsugi.core.diagnostics.CrashPoint.JOURNAL_DUE;
import static io.kintsugi.core.diagnostics.CrashPoint.JOURNAL_FLUSHED;
import static io.kintsugi.core.diagnostics.CrashPoint.JOURNAL_REACHED;
import static io.kintsugi.core.diagnostics.CrashPoint.JOURNAL_WRITTEN;
import static io.kintsugi.core.diagnostics.CrashPoint.MOVE_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.MOVE_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_CREATED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_FLUSHED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_QUARANTINED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_REMOVED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_SEALED;
import static io.kintsugi.core.diagnostics.CrashPoint.PACK_WRITTEN;
import static io.kintsugi.core.diagnostics.CrashPoint.PART_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.PART_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.RECORDS_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.RECORDS_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.RETIRE_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.RETIRE_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.SETTLE_MADE;
import static io.kintsugi.core.diagnostics.CrashPoint.SETTLE_OPEN;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARD_BEGUN;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARD_FLUSHED;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARD_LANDED;
import static io.kintsugi.core.diagnostics.CrashPoint.SHARD_WRITTEN;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_BEGUN;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_COMMITTED;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_LANDED;
import static io.kintsugi.core.diagnostics.CrashPoint.WRITE_PLACED;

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
    MULTIPART,
    COPY,
    DELETE,
    HEAL_FILE,
    HEAL_SMALL,
    COLLECT,
    COMPACT,
    STOP;

    /// Whether the workload needs a short grace period and manually triggered GC.
    boolean usesGc() {
      return this == COLLECT || this == COMPACT;
    }
  }

  static List<CrashCase> matrix() {
    var cases = new ArrayList<CrashCase>();
    for (var workload : List.of(Workload.PUT_FILE, Workload.OVERWRITE_FILE)) {
      add(cases, workload, 1, WRITE_BEGUN, WRITE_PLACED);
      addShards(cases, workload);
      add(cases, workload, 1, WRITE_LANDED, COMMIT_OPEN, COMMIT_MADE, WRITE_COMMITTED);
      addJournal(cases, workload);
    }
    for (var workload : List.of(Workload.PUT_SMALL, Workload.OVERWRITE_SMALL)) {
      add(cases, workload, 1, WRITE_BEGUN, WRITE_PLACED, PACK_CREATED, PACK_WRITTEN, PACK_FLUSHED);
      add(cases, workload, 2, PACK_WRITTEN, PACK_FLUSHED);
      add(cases, workload, 1, WRITE_LANDED, COMMIT_OPEN, COMMIT_MADE, WRITE_COMMITTED);
      addJournal(cases, workload);
    }
    addShards(cases, Workload.MULTIPART);
    add(cases, Workload.MULTIPART, 1, PART_OPEN, PART_MADE, COMPLETE_OPEN, COMPLETE_MADE);
    add(cases, Workload.MULTIPART, 2, PART_MADE, JOURNAL_REACHED);
    addJournal(cases, Workload.MULTIPART);
    add(
        cases,
        Workload.COPY,
        1,
        COPY_READ,
        WRITE_LANDED,
        COMMIT_OPEN,
        COMMIT_MADE,
        WRITE_COMMITTED);
    addShards(cases, Workload.COPY);
    add(cases, Workload.DELETE, 1, DELETE_OPEN, DELETE_MADE, JOURNAL_REACHED);
    addJournal(cases, Workload.DELETE);
    add(cases, Workload.HEAL_FILE, 1, SHARD_BEGUN, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_LANDED);
    add(cases, Workload.HEAL_FILE, 2, SHARD_LANDED);
    add(cases, Workload.HEAL_SMALL, 1, PACK_CREATED, PACK_WRITTEN, PACK_FLUSHED);
    for (var workload : List.of(Workload.HEAL_FILE, Workload.HEAL_SMALL)) {
      add(
          cases,
          workload,
          1,
          HEAL_CLAIMED,
          HEAL_READ,
          HEAL_BUILT,
          HEAL_PROVEN,
          MOVE_OPEN,
          MOVE_MADE);
      add(cases, workload, 1, HEAL_MOVED, SETTLE_OPEN, SETTLE_MADE, JOURNAL_DUE);
    }
    addGcCases(cases);
    add(cases, Workload.STOP, 1, PACK_SEALED);
    add(cases, Workload.STOP, 2, PACK_SEALED);
    for (var workload :
        List.of(Workload.PUT_FILE, Workload.OVERWRITE_SMALL, Workload.MULTIPART, Workload.DELETE)) {
      addCatalogLossCases(cases, workload, JOURNAL_DUE, JOURNAL_WRITTEN, JOURNAL_FLUSHED);
    }
    addCatalogLossCases(cases, Workload.OVERWRITE_SMALL, COMMIT_MADE);
    addCatalogLossCases(cases, Workload.MULTIPART, COMPLETE_MADE, JOURNAL_REACHED);
    addCatalogLossCases(cases, Workload.DELETE, DELETE_MADE, JOURNAL_REACHED);
    addCatalogLossCases(cases, Workload.COLLECT, CLEAR_REMOVED, CLEAR_MOVED);
    addCatalogLossCases(cases, Workload.COMPACT, RECORDS_MADE, PACK_QUARANTINED, PACK_REMOVED);
    return List.copyOf(cases);
  }

  private static void addGcCases(List<CrashCase> cases) {
    var workload = Workload.COLLECT;
    add(cases, workload, 1, RETIRE_OPEN, RETIRE_MADE, COLLECT_LISTED, CLEAR_REMOVE, CLEAR_REMOVED);
    add(cases, workload, 1, CLEAR_FLUSHED, COLLECT_CLEARED, CONFIRM_OPEN, CONFIRM_MADE);
    add(cases, workload, DATA_SHARDS, CLEAR_REMOVED, CLEAR_FLUSHED, CONFIRM_MADE);
    add(cases, workload, 1, CONDEMN_MADE, COLLECT_JUDGED, CLEAR_MOVE, CLEAR_MOVED, CLEAR_RESTORED);
    add(cases, workload, 1, FATE_OPEN, FATE_MADE);
    add(cases, workload, 2, CLEAR_MOVED, CLEAR_RESTORED, FATE_OPEN);
    workload = Workload.COMPACT;
    add(cases, workload, 1, COMPACT_READ, PACK_CREATED, PACK_WRITTEN, PACK_FLUSHED, COMPACT_COPIED);
    add(cases, workload, 1, RECORDS_OPEN, RECORDS_MADE, COMPACT_MOVED, COMPACT_LEFT, JOURNAL_DUE);
    add(cases, workload, 2, COMPACT_COPIED, RECORDS_MADE, COMPACT_LEFT);
    add(cases, workload, 1, CONFIRM_MADE, CONDEMN_MADE, PACK_QUARANTINED, FATE_MADE, PACK_REMOVED);
    add(cases, workload, 2, PACK_QUARANTINED, PACK_REMOVED);
  }

  private static void addShards(List<CrashCase> cases, Workload workload) {
    add(cases, workload, 1, SHARD_BEGUN, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_LANDED);
    add(cases, workload, DATA_SHARDS, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_LANDED);
    add(cases, workload, DATA_SHARDS + 1, SHARD_LANDED);
  }

  private static void addJournal(List<CrashCase> cases, Workload workload) {
    add(cases, workload, 1, JOURNAL_DUE, JOURNAL_WRITTEN, JOURNAL_FLUSHED);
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

  /// Points that need a disk fault or a federated bucket.
  static EnumSet<CrashPoint> coveredByOtherTests() {
    return EnumSet.of(
        CrashPoint.PACK_POISONED,
        CrashPoint.TREE_SEALED,
        CrashPoint.TREE_NOTED,
        CrashPoint.TREE_PUBLISHED,
        CrashPoint.TREE_BURIED);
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
