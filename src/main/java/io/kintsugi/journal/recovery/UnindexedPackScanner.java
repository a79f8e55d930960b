package io.kintsugi.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindGapped;
import io.kintsugi.contract.catalog.CatalogJournalContract.PackFile;
import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPacked;
import io.kintsugi.contract.origin.OriginContract.ListPacks;
import io.kintsugi.contract.origin.OriginContract.PackedShard;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.PackRecord;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.format.WriteId;
import io.kintsugi.journal.SequentialFutures;
import io.kintsugi.journal.recovery.ShardNameLister.Copy;
import io.vertx.core.Future;
import java.util.List;

/// Lists, from their headers, the shards in packs that contain bytes unknown to the catalog.
final class UnindexedPackScanner {
  private static final int ASK_MAX = 1_000;

  private final RuntimeEnvironment env;
  private final String originId;
  private final String incarnation;

  UnindexedPackScanner(RuntimeEnvironment env, String originId, String incarnation) {
    this.env = env;
    this.originId = originId;
    this.incarnation = incarnation;
  }

  /// Passes the shards to the action one page at a time.
  Future<Void> run(SequentialFutures.Deed<List<Copy>> deed) {
    return env.bus()
        .request(OriginContract.LIST_PACKS.at(originId), new ListPacks(incarnation))
        .compose(packs -> {
          var files =
              packs.packs().stream()
                  .map(pack -> new PackFile(pack.name(), pack.sizeBytes()))
                  .toList();
          return SequentialFutures.each(
              SequentialFutures.pages(files, ASK_MAX), page -> gapped(page, deed));
        });
  }

  private Future<?> gapped(List<PackFile> files, SequentialFutures.Deed<List<Copy>> deed) {
    return env.bus()
        .request(CatalogJournalContract.FIND_GAPPED, new FindGapped(originId, files))
        .compose(response -> SequentialFutures.each(response.packs(), pack -> page(pack, 0, deed)));
  }

  private Future<Void> page(String pack, long from, SequentialFutures.Deed<List<Copy>> deed) {
    return env.bus()
        .request(OriginContract.LIST_PACKED.at(originId), new ListPacked(pack, incarnation, from))
        .compose(response -> {
          var copies = response.shards().stream().map(shard -> copy(pack, shard)).toList();
          Future<Void> done = deed.on(copies).mapEmpty();
          var next = response.nextOffset();
          if (next == null) {
            return done;
          }
          long following = next;
          return done.compose(_ -> page(pack, following, deed));
        });
  }

  private Copy copy(String pack, PackedShard shard) {
    var writeId = WriteId.parse(shard.writeId());
    return new Copy(
        originId,
        incarnation,
        new ShardName(
            writeId,
            shard.shardIndex(),
            // Pack records do not store their attempt id.
            UnjournaledVersionValidator.attempt(writeId, shard.shardIndex())),
        PackRecord.fileBytes(shard.sizeBytes()),
        new PackLocation(pack, shard.offset(), shard.sizeBytes()));
  }
}
