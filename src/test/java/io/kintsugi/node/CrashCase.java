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
record CrashCase(Work work, CrashPoint point, int passing, boolean lost) {
  /// Segments use a 6+2 layout, and some points are hit once per shard.
  private static final int DATA_SHARDS = 6;

  enum Work {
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
    boolean collects() {
      return this == COLLECT || this == COMPACT;
    }
  }

  static List<CrashCase> matrix() {
    var cases = new ArrayList<CrashCase>();
    for (var work : List.of(Work.PUT_FILE, Work.OVERWRITE_FILE)) {
      add(cases, work, 1, WRITE_BEGUN, WRITE_PLACED);
      addShards(cases, work);
      add(cases, work, 1, WRITE_LANDED, COMMIT_OPEN, COMMIT_MADE, WRITE_COMMITTED);
      addJournal(cases, work);
    }
    for (var work : List.of(Work.PUT_SMALL, Work.OVERWRITE_SMALL)) {
      add(cases, work, 1, WRITE_BEGUN, WRITE_PLACED, PACK_CREATED, PACK_WRITTEN, PACK_FLUSHED);
      add(cases, work, 2, PACK_WRITTEN, PACK_FLUSHED);
      add(cases, work, 1, WRITE_LANDED, COMMIT_OPEN, COMMIT_MADE, WRITE_COMMITTED);
      addJournal(cases, work);
    }
    addShards(cases, Work.MULTIPART);
    add(cases, Work.MULTIPART, 1, PART_OPEN, PART_MADE, COMPLETE_OPEN, COMPLETE_MADE);
    add(cases, Work.MULTIPART, 2, PART_MADE, JOURNAL_REACHED);
    addJournal(cases, Work.MULTIPART);
    add(cases, Work.COPY, 1, COPY_READ, WRITE_LANDED, COMMIT_OPEN, COMMIT_MADE, WRITE_COMMITTED);
    addShards(cases, Work.COPY);
    add(cases, Work.DELETE, 1, DELETE_OPEN, DELETE_MADE, JOURNAL_REACHED);
    addJournal(cases, Work.DELETE);
    add(cases, Work.HEAL_FILE, 1, SHARD_BEGUN, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_LANDED);
    add(cases, Work.HEAL_FILE, 2, SHARD_LANDED);
    add(cases, Work.HEAL_SMALL, 1, PACK_CREATED, PACK_WRITTEN, PACK_FLUSHED);
    for (var work : List.of(Work.HEAL_FILE, Work.HEAL_SMALL)) {
      add(cases, work, 1, HEAL_CLAIMED, HEAL_READ, HEAL_BUILT, HEAL_PROVEN, MOVE_OPEN, MOVE_MADE);
      add(cases, work, 1, HEAL_MOVED, SETTLE_OPEN, SETTLE_MADE, JOURNAL_DUE);
    }
    addCollecting(cases);
    add(cases, Work.STOP, 1, PACK_SEALED);
    add(cases, Work.STOP, 2, PACK_SEALED);
    for (var work : List.of(Work.PUT_FILE, Work.OVERWRITE_SMALL, Work.MULTIPART, Work.DELETE)) {
      addLost(cases, work, JOURNAL_DUE, JOURNAL_WRITTEN, JOURNAL_FLUSHED);
    }
    addLost(cases, Work.OVERWRITE_SMALL, COMMIT_MADE);
    addLost(cases, Work.MULTIPART, COMPLETE_MADE, JOURNAL_REACHED);
    addLost(cases, Work.DELETE, DELETE_MADE, JOURNAL_REACHED);
    addLost(cases, Work.COLLECT, CLEAR_REMOVED, CLEAR_MOVED);
    addLost(cases, Work.COMPACT, RECORDS_MADE, PACK_QUARANTINED, PACK_REMOVED);
    return List.copyOf(cases);
  }

  private static void addCollecting(List<CrashCase> cases) {
    var work = Work.COLLECT;
    add(cases, work, 1, RETIRE_OPEN, RETIRE_MADE, COLLECT_LISTED, CLEAR_REMOVE, CLEAR_REMOVED);
    add(cases, work, 1, CLEAR_FLUSHED, COLLECT_CLEARED, CONFIRM_OPEN, CONFIRM_MADE);
    add(cases, work, DATA_SHARDS, CLEAR_REMOVED, CLEAR_FLUSHED, CONFIRM_MADE);
    add(cases, work, 1, CONDEMN_MADE, COLLECT_JUDGED, CLEAR_MOVE, CLEAR_MOVED, CLEAR_RESTORED);
    add(cases, work, 1, FATE_OPEN, FATE_MADE);
    add(cases, work, 2, CLEAR_MOVED, CLEAR_RESTORED, FATE_OPEN);
    work = Work.COMPACT;
    add(cases, work, 1, COMPACT_READ, PACK_CREATED, PACK_WRITTEN, PACK_FLUSHED, COMPACT_COPIED);
    add(cases, work, 1, RECORDS_OPEN, RECORDS_MADE, COMPACT_MOVED, COMPACT_LEFT, JOURNAL_DUE);
    add(cases, work, 2, COMPACT_COPIED, RECORDS_MADE, COMPACT_LEFT);
    add(cases, work, 1, CONFIRM_MADE, CONDEMN_MADE, PACK_QUARANTINED, FATE_MADE, PACK_REMOVED);
    add(cases, work, 2, PACK_QUARANTINED, PACK_REMOVED);
  }

  private static void addShards(List<CrashCase> cases, Work work) {
    add(cases, work, 1, SHARD_BEGUN, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_LANDED);
    add(cases, work, DATA_SHARDS, SHARD_WRITTEN, SHARD_FLUSHED, SHARD_LANDED);
    add(cases, work, DATA_SHARDS + 1, SHARD_LANDED);
  }

  private static void addJournal(List<CrashCase> cases, Work work) {
    add(cases, work, 1, JOURNAL_DUE, JOURNAL_WRITTEN, JOURNAL_FLUSHED);
    add(cases, work, 2, JOURNAL_FLUSHED);
  }

  private static void addLost(List<CrashCase> cases, Work work, CrashPoint... points) {
    for (var point : points) {
      cases.add(new CrashCase(work, point, 1, true));
    }
  }

  private static void add(List<CrashCase> cases, Work work, int passing, CrashPoint... points) {
    for (var point : points) {
      cases.add(new CrashCase(work, point, passing, false));
    }
  }

  /// Points that need a disk fault or a federated bucket.
  static EnumSet<CrashPoint> elsewhere() {
    return EnumSet.of(
        CrashPoint.PACK_POISONED,
        CrashPoint.TREE_SEALED,
        CrashPoint.TREE_NOTED,
        CrashPoint.TREE_PUBLISHED,
        CrashPoint.TREE_BURIED);
  }

  /// Delays the crash, because startup also hits some points.
  CrashCase after(int passings) {
    return new CrashCase(work, point, passing + passings, lost);
  }

  String armed() {
    return point.word() + ":" + passing;
  }

  @Override
  public String toString() {
    return work + "@" + armed() + (lost ? "+lost" : "");
  }
}
