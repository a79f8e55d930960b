package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindPacksWithGaps;
import io.kintsugi.contract.catalog.CatalogJournalContract.PackFile;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPackedShards;
import io.kintsugi.contract.origin.OriginContract.ListPacks;
import io.kintsugi.contract.origin.OriginContract.PackedShard;
import io.kintsugi.contract.origin.OriginContract.PackedShards;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.journal.recovery.ShardNameLister.StoredShard;
import io.vertx.core.Future;
import java.util.List;

/// Lists, from their headers, the shards in packs that contain bytes unknown to the catalog.
final class UnindexedPackScanner {
  private static final int REQUEST_BATCH_SIZE = 1_000;

  private final RuntimeEnvironment env;
  private final String originId;
  private final String incarnation;

  UnindexedPackScanner(RuntimeEnvironment env, String originId, String incarnation) {
    this.env = env;
    this.originId = originId;
    this.incarnation = incarnation;
  }

  /// Passes the shards to the action one page at a time.
  Future<Void> run(SequentialFutures.AsyncAction<List<StoredShard>> action) {
    return env.bus()
        .request(OriginContract.LIST_PACKS.at(originId), new ListPacks(incarnation))
        .compose(packs -> {
          var files =
              packs.packs().stream()
                  .map(pack -> new PackFile(pack.name(), pack.sizeBytes()))
                  .toList();
          return SequentialFutures.forEach(
              SequentialFutures.partition(files, REQUEST_BATCH_SIZE),
              page -> scanPacksWithGaps(page, action));
        });
  }

  private Future<?> scanPacksWithGaps(
      List<PackFile> files, SequentialFutures.AsyncAction<List<StoredShard>> action) {
    return env.bus()
        .request(
            CatalogJournalContract.FIND_PACKS_WITH_GAPS, new FindPacksWithGaps(originId, files))
        .compose(response ->
            SequentialFutures.forEach(response.packs(), pack -> scanPack(pack, action)));
  }

  private Future<Void> scanPack(
      String pack, SequentialFutures.AsyncAction<List<StoredShard>> action) {
    return PagingLoop.forEach(
        offset ->
            env.bus()
                .request(
                    OriginContract.LIST_PACKED_SHARDS.at(originId),
                    new ListPackedShards(pack, incarnation, offset == null ? 0 : offset)),
        PackedShards::nextOffset,
        page ->
            action.apply(page.shards().stream().map(shard -> toStoredShard(pack, shard)).toList()));
  }

  private StoredShard toStoredShard(String pack, PackedShard shard) {
    var writeId = WriteId.parse(shard.writeId());
    return new StoredShard(
        originId,
        incarnation,
        new ShardName(
            writeId,
            shard.shardIndex(),
            // Pack records do not store their attempt id.
            UnjournaledVersionValidator.syntheticAttemptId(writeId, shard.shardIndex())),
        PackRecord.fileBytes(shard.sizeBytes()),
        new PackLocation(pack, shard.offset(), shard.sizeBytes()));
  }
}
