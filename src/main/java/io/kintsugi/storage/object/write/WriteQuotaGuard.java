package io.kintsugi.storage.object.write;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.common.transfer.QuotaReservations;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ChargeGarbage;
import io.kintsugi.contract.catalog.CatalogContract.CheckQuota;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Applies the quotas of a bucket and its owner to writes that are not committed yet.
final class WriteQuotaGuard {
  private static final Duration QUOTA_CHECK_PERIOD = Duration.ofSeconds(1);
  private static final int MAX_CHECKED_BUCKETS = 1_000;

  private final SegmentWriterContext context;
  private final QuotaReservations reservations;

  /// The buckets whose garbage was within their quotas a moment ago.
  private final Cache<String, Boolean> checkedBuckets;

  WriteQuotaGuard(SegmentWriterContext context, QuotaReservations reservations) {
    this.context = context;
    this.reservations = reservations;
    checkedBuckets =
        Caffeine.newBuilder()
            .ticker(context.env()::nanos)
            .executor(Runnable::run)
            .expireAfterWrite(QUOTA_CHECK_PERIOD)
            .maximumSize(MAX_CHECKED_BUCKETS)
            .build();
  }

  /// Refuses a write that cannot fit before its body is read, and reserves its size; the commit has
  /// the last word. Small objects with little metadata that fit into the cached usage share one
  /// query per second, and reach the origins only when they are complete.
  ///
  /// @return the room that the caller must release, or null if it needs none
  Future<QuotaReservations.@Nullable Reservation> reserve(WriteJob job, Bucket bucket) {
    if (!hasQuota(bucket)) {
      return Future.succeededFuture();
    }
    var upload = job.upload();
    var request =
        new CheckQuota(
            job.bucket(),
            job.key(),
            job.sizeBytes(),
            upload == null ? null : upload.id(),
            upload == null ? 0 : upload.part(),
            job.extraEntries());
    var cached = bucket.quota().appliedTo(job.bucket(), bucket.usage(), bucket.ownerQuota());
    boolean smallAndFits =
        job.storedBytes() <= context.config().maxPackedBytes()
            && cached.stream().allMatch(quota -> quota.check(request.usage()) == null);
    if (smallAndFits
        && upload == null
        && job.extraEntries() == 0
        && checkedBuckets.getIfPresent(job.bucket()) != null) {
      return Future.succeededFuture();
    }
    return context
        .env()
        .bus()
        .request(CatalogContract.CHECK_QUOTA, request)
        .map(checked -> {
          var room = reservations.open(checked);
          checkedBuckets.put(job.bucket(), true);
          room.resize(smallAndFits ? 0 : job.sizeBytes());
          return room;
        });
  }

  /// Counts the shards of a failed write towards the quotas.
  void chargeGarbage(WriteJob job, Bucket bucket, List<WrittenShard> shards) {
    if (!shards.isEmpty() && hasQuota(bucket)) {
      long writtenBytes = shards.stream().mapToLong(WrittenShard::sizeBytes).sum();
      var charge =
          new ChargeGarbage(
              job.bucket(), Math.min(writtenBytes, job.sizeBytes() + WriteAttempt.OVERHEAD_BYTES));
      checkedBuckets.invalidate(job.bucket());
      var _ = context.env().bus().request(CatalogContract.CHARGE_GARBAGE, charge);
    }
  }

  private static boolean hasQuota(Bucket bucket) {
    return bucket.quota().hasLimit() || bucket.ownerQuota() != null;
  }
}
