package io.kintsugi.origin.pack;

import io.kintsugi.contract.origin.OriginContract.ListPacked;
import io.kintsugi.contract.origin.OriginContract.PackedShard;
import io.kintsugi.contract.origin.OriginContract.PackedShards;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.PackName;
import io.kintsugi.format.PackRecord;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.ShardOrigin;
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

  public static Future<PackedShards> at(ShardOrigin origin, ListPacked request) {
    long from = request.fromOffset();
    if (PackName.parse(request.pack()).isEmpty() || !PackRecord.isPlace(from, 1)) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Invalid pack location: offset " + from + " of " + request.pack());
    }
    origin.requireOurs(request.incarnation());
    return origin
        .open(() -> read(origin.driver(), request.pack(), from), _ -> {})
        .recover(cause -> Future.failedFuture(origin.fail(IoOperationType.LIST, cause)))
        .compose(walk -> origin.env().compute(walk::shards));
  }

  private static PackRecordLister read(StorageDriver driver, String pack, long from)
      throws DriverException {
    var file = driver.openUncached(pack);
    try {
      long packBytes = file.sizeBytes();
      var page = new byte[Math.clamp(packBytes - from, 0, PAGE_BYTES)];
      int read = page.length == 0 ? 0 : file.read(ByteBuffer.wrap(page), from);
      // A short read means that the pack was truncated after it was opened.
      return new PackRecordLister(
          read < page.length ? from + Math.max(read, 0) : packBytes, from, page);
    } finally {
      file.close();
    }
  }

  private PackedShards shards() {
    var shards = new ArrayList<PackedShard>();
    long at = fromOffset;
    while (at + ShardHeader.BYTES <= Math.min(fromOffset + page.length, packBytes)) {
      var shard = shard(at);
      if (shard == null) {
        at += PackRecord.ALIGN_BYTES;
      } else {
        shards.add(shard);
        at = PackRecord.aligned(at + shard.sizeBytes());
      }
    }
    return new PackedShards(shards, at + ShardHeader.BYTES <= packBytes ? at : null);
  }

  private @Nullable PackedShard shard(long at) {
    return switch (ShardHeader.decode(page, (int) (at - fromOffset))) {
      case ShardHeader.Decoded.Bad _ -> null;
      case ShardHeader.Decoded.Ok(var header) -> {
        long bytes = PackRecord.bytes(header);
        yield PackRecord.isPlace(at, bytes) && at + bytes <= packBytes
            ? new PackedShard(header.writeId().toString(), header.index(), at, bytes)
            : null;
      }
    };
  }
}
