package io.kintsugi.maintenance.gc;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.ClassifyOrphans;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmDeleted;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.ListGarbageShards;
import io.kintsugi.contract.catalog.CatalogGcContract.OrphanClassification;
import io.kintsugi.contract.catalog.CatalogGcContract.QuarantinedFile;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordOrphanResults;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordPacks;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordQuarantine;
import io.kintsugi.contract.catalog.CatalogGcContract.SealedPack;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPacks;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.EnsureBallast;
import io.kintsugi.contract.origin.OriginGcContract.ListQuarantine;
import io.kintsugi.contract.origin.OriginGcContract.PathBatch;
import io.kintsugi.contract.origin.OriginGcContract.PathResult;
import io.kintsugi.contract.origin.OriginGcContract.PathResults;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.StoragePaths;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

/// Deletes garbage shards and quarantines, restores or deletes orphans on one origin.
///
/// For each page the catalog decides, the origin executes and the catalog records the result. After
/// a crash the next pass repeats the unconfirmed page.
final class OriginGcTask {
  private static final int FILES_PER_PAGE = 64;
  private static final int GARBAGE_PER_PAGE = 1000;
  private static final int GARBAGE_PER_BATCH = 250;
  private static final int INVENTORY_PAGE_SIZE = 1000;

  private final int filesPerSecond;
  private final String originId;
  private final GcTaskContext context;
  private final Consumer<String> onRecordReleased;
  private long freedFiles;
  private long freedBytes;

  /// @param onRecordReleased receives the pack of each packed garbage shard
  OriginGcTask(
      int filesPerSecond,
      String originId,
      GcTaskContext context,
      Consumer<String> onRecordReleased) {
    this.filesPerSecond = filesPerSecond;
    this.originId = originId;
    this.context = context;
    this.onRecordReleased = onRecordReleased;
  }

  long freedFiles() {
    return freedFiles;
  }

  long freedBytes() {
    return freedBytes;
  }

  /// @param inventory whether to search the origin for unknown packs and quarantined files
  /// @param releaseOrphans whether to end the grace periods of its orphans
  void run(boolean inventory, boolean releaseOrphans) {
    deleteGarbage();
    if (inventory) {
      recordPacks();
      recordQuarantine();
    }
    processOrphans(releaseOrphans);
    if (inventory || freedFiles > 0) {
      context.call(
          OriginGcContract.ENSURE_BALLAST.at(originId), new EnsureBallast(context.incarnation()));
    }
  }

  private void deleteGarbage() {
    // The shards whose deletion has failed in this pass stay at the head of the list.
    int failed = 0;
    while (true) {
      var request =
          new ListGarbageShards(
              context.epoch(),
              originId,
              context.incarnation(),
              failed,
              GARBAGE_PER_PAGE,
              context.underPressure().getAsBoolean());
      var garbage = context.call(CatalogGcContract.LIST_GARBAGE_SHARDS, request).shards();
      if (garbage.isEmpty()) {
        return;
      }
      CrashPoint.GC_LISTED.hit();
      garbage.stream().map(GarbageShard::pack).filter(Objects::nonNull).forEach(onRecordReleased);
      // Files that were written together share directory and inode blocks.
      var sorted = garbage.stream().sorted(Comparator.comparing(GarbageShard::writeId)).toList();
      int batchSize = context.remote() ? FILES_PER_PAGE : GARBAGE_PER_BATCH;
      for (var batch : SequentialFutures.partition(sorted, batchSize)) {
        failed += batch.size() - deleteBatch(batch);
      }
    }
  }

  /// Returns the number of shards deleted. A packed shard's space is freed later, with its pack, so
  /// it does not count against the rate.
  private int deleteBatch(List<GarbageShard> garbage) {
    long startNanos = context.env().nanos();
    var files = garbage.stream().filter(shard -> !shard.packed()).toList();
    var names = files.stream().map(OriginGcTask::shardName).toList();
    var results = applyToFiles(OriginGcContract.REMOVE_PATHS, names, false);
    long deletedNanos = context.env().nanos();
    var deleted = new ArrayList<>(garbage.stream().filter(GarbageShard::packed).toList());
    long bytes = 0;
    for (int i = 0; i < files.size(); i++) {
      var outcome = results.get(i);
      if (outcome.done()) {
        deleted.add(files.get(i));
        bytes += outcome.sizeBytes();
        freedFiles += outcome.found() ? 1 : 0;
      }
    }
    freedBytes += bytes;
    CrashPoint.GC_DELETED.hit();
    if (!deleted.isEmpty()) {
      context.call(
          CatalogGcContract.CONFIRM_DELETED,
          new ConfirmDeleted(originId, context.incarnation(), deleted, bytes));
    }
    context.pause(files.size(), filesPerSecond, startNanos, context.env().nanos() - deletedNanos);
    return deleted.size();
  }

  private static String shardName(GarbageShard shard) {
    return StoragePaths.shardPath(shard.writeId(), shard.shardIndex(), shard.attemptId());
  }

  private void recordPacks() {
    var listing =
        context.call(OriginContract.LIST_PACKS.at(originId), new ListPacks(context.incarnation()));
    var sealed =
        listing.packs().stream()
            .filter(pack -> !pack.open())
            .map(pack -> new SealedPack(pack.name(), pack.sizeBytes()))
            .toList();
    for (var batch : SequentialFutures.partition(sealed, INVENTORY_PAGE_SIZE)) {
      context.call(CatalogGcContract.RECORD_PACKS, new RecordPacks(originId, batch));
    }
  }

  private void recordQuarantine() {
    String after = null;
    do {
      var request = new ListQuarantine(context.incarnation(), after, INVENTORY_PAGE_SIZE);
      var page = context.call(OriginGcContract.LIST_QUARANTINE.at(originId), request);
      context.call(
          CatalogGcContract.RECORD_QUARANTINE, new RecordQuarantine(originId, page.names()));
      after = page.nextAfter();
    } while (after != null);
  }

  private void processOrphans(boolean release) {
    String after = null;
    do {
      var request = new ClassifyOrphans(context.epoch(), originId, after, FILES_PER_PAGE, release);
      var decisions = context.call(CatalogGcContract.CLASSIFY_ORPHANS, request);
      applyDecisions(decisions);
      after = decisions.nextAfter();
    } while (after != null);
  }

  private void applyDecisions(OrphanClassification decisions) {
    int fileCount =
        decisions.quarantine().size() + decisions.restore().size() + decisions.remove().size();
    if (fileCount == 0) {
      return;
    }
    CrashPoint.GC_CLASSIFIED.hit();
    long startNanos = context.env().nanos();
    var restored = applyToFiles(OriginGcContract.RESTORE_PATHS, decisions.restore(), true);
    var quarantined = applyToFiles(OriginGcContract.QUARANTINE_PATHS, decisions.quarantine(), true);
    var removed = applyToFiles(OriginGcContract.REMOVE_PATHS, decisions.remove(), true);
    recordResults(restored, quarantined, removed);
    context.pause(fileCount, filesPerSecond, startNanos, 0);
  }

  private void recordResults(
      List<PathResult> restored, List<PathResult> quarantined, List<PathResult> removed) {
    var moved = new ArrayList<QuarantinedFile>();
    var resolved = new ArrayList<String>();
    long bytes = 0;
    long fileCount = 0;
    for (var result : quarantined) {
      if (result.done() && result.found()) {
        moved.add(new QuarantinedFile(result.name(), result.sizeBytes()));
      } else if (result.done()) {
        resolved.add(result.name());
      }
    }
    restored.stream().filter(PathResult::done).forEach(result -> resolved.add(result.name()));
    for (var result : removed) {
      if (result.done()) {
        resolved.add(result.name());
        bytes += result.sizeBytes();
        fileCount += result.found() ? 1 : 0;
      }
    }
    freedFiles += fileCount;
    freedBytes += bytes;
    if (!moved.isEmpty() || !resolved.isEmpty()) {
      context.call(
          CatalogGcContract.RECORD_ORPHAN_RESULTS,
          new RecordOrphanResults(originId, moved, resolved, fileCount, bytes));
    }
  }

  private List<PathResult> applyToFiles(
      RpcMethod<PathBatch, PathResults> method, List<String> names, boolean quarantined) {
    if (names.isEmpty()) {
      return List.of();
    }
    var batch = new PathBatch(context.incarnation(), names, quarantined, context.ioClass());
    return context.call(method.at(originId), batch).results();
  }
}
