package io.kintsugi.storage.origin.verify;

import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.runtime.ListingCache;
import io.kintsugi.storage.origin.runtime.ListingCache.ListedFile;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import java.util.function.LongFunction;

/// Checks shard files by their entries in a listing. Only a file whose stored checksum has changed
/// is read, and then in full, because a changed checksum alone does not prove damage.
public final class ListedShardVerifier {
  private ListedShardVerifier() {}

  /// Checks one file for a scan.
  public static Future<ShardFinding> verify(
      ShardOrigin origin,
      ListingCache listings,
      VerifyShard request,
      LongFunction<Future<Void>> readPermits,
      IoStream stream) {
    var path = ShardVerifier.parseName(request.name()).path();
    return listings
        .lookUp(path, request.incarnation())
        .transform(listed -> {
          if (listed.failed()) {
            var failure = origin.recordFailure(IoOperationType.LIST, listed.cause());
            return Future.succeededFuture(ShardFindingMapper.unreachable(path, failure.text()));
          }
          var file = listed.result().find(path);
          boolean markerVerified = listed.result().markerVerified();
          return file == null || !markerVerified
              ? Future.succeededFuture(
                  ShardFindingMapper.notFound(path, "file not found", markerVerified))
              : verify(origin, listings, file, readPermits, stream);
        });
  }

  static Future<ShardFinding> verify(
      ShardOrigin origin,
      ListingCache listings,
      ListedFile file,
      LongFunction<Future<Void>> readPermits,
      IoStream stream) {
    if (!file.changed()) {
      return Future.succeededFuture(ShardFindingMapper.fromSize(file.name(), file.sizeBytes()));
    }
    if (origin.traffic().isExhausted()) {
      return Future.succeededFuture(
          ShardFindingMapper.unreachable(
              file.name(), "its stored checksum has changed, and the monthly budget is used up"));
    }
    return ShardVerifier.verify(
            origin,
            ShardVerifier.parseName(file.name()),
            null,
            VerifyDepth.DEEP,
            readPermits,
            stream)
        .onSuccess(finding -> {
          if (finding.status() == ShardStatus.HEALTHY) {
            listings.recordTag(file.name(), file.tag());
          }
        });
  }
}
