package io.kintsugi.storage.origin.pack;

import io.kintsugi.contract.origin.OriginContract.ListPackedShards;
import io.kintsugi.contract.origin.OriginContract.PackedShard;
import io.kintsugi.contract.origin.OriginContract.PackedShards;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/// Lists the shards in a pack from their headers, for catalog recovery. After an invalid header it
/// continues at the next aligned offset, so a damaged record does not hide later ones.
public final class PackRecordLister {
  private static final int PAGE_BYTES = 2 << 20;

  private final long packBytes;
  private final long fromOffset;
  private final byte[] page;

  private PackRecordLister(long packBytes, long fromOffset, byte[] page) {
    this.packBytes = packBytes;
    this.fromOffset = fromOffset;
    this.page = page;
  }

  public static Future<PackedShards> list(ShardOrigin origin, ListPackedShards request) {
    long startOffset = request.fromOffset();
    if (PackName.parse(request.pack()).isEmpty() || !PackRecord.isValidRange(startOffset, 1)) {
      throw KintsugiException.invalid(
          "Invalid pack location: offset " + startOffset + " of " + request.pack());
    }
    origin.requireOwned(request.incarnation());
    return origin
        .runChecked(() -> readPage(origin.driver(), request.pack(), startOffset))
        .recover(cause -> Future.failedFuture(origin.recordFailure(IoOperationType.LIST, cause)))
        .compose(lister -> origin.env().compute(lister::parsePage));
  }

  private static PackRecordLister readPage(StorageDriver driver, String pack, long startOffset)
      throws DriverException {
    var file = driver.openUncached(pack);
    try {
      long packBytes = file.sizeBytes();
      var page = new byte[Math.clamp(packBytes - startOffset, 0, PAGE_BYTES)];
      int read = page.length == 0 ? 0 : file.read(ByteBuffer.wrap(page), startOffset);
      // A short read means that the pack was truncated after it was opened.
      return new PackRecordLister(
          read < page.length ? startOffset + Math.max(read, 0) : packBytes, startOffset, page);
    } finally {
      file.close();
    }
  }

  private PackedShards parsePage() {
    var shards = new ArrayList<PackedShard>();
    long offset = fromOffset;
    while (offset + ShardHeader.BYTES <= Math.min(fromOffset + page.length, packBytes)) {
      var shard = parseRecord(offset);
      if (shard == null) {
        offset += PackRecord.ALIGN_BYTES;
      } else {
        shards.add(shard);
        offset = PackRecord.alignUp(offset + shard.sizeBytes());
      }
    }
    return new PackedShards(shards, offset + ShardHeader.BYTES <= packBytes ? offset : null);
  }

  private @Nullable PackedShard parseRecord(long offset) {
    return switch (ShardHeader.decode(page, (int) (offset - fromOffset))) {
      case ShardHeader.Decoded.Invalid _ -> null;
      case ShardHeader.Decoded.Ok(var header) -> {
        long bytes = PackRecord.recordBytes(header);
        yield PackRecord.isValidRange(offset, bytes) && offset + bytes <= packBytes
            ? new PackedShard(header.writeId().toString(), header.index(), offset, bytes)
            : null;
      }
    };
  }
}
