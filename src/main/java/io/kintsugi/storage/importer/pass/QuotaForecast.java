package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CheckQuota;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.QuotaUsage;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.Map;

/// Reports the buckets whose copies would exceed a quota here: their own, or that of their owner.
final class QuotaForecast {
  private final PassContext pass;

  /// The copies so far, by the holder of the quota.
  private final Map<String, BucketUsage> growth = new HashMap<>();

  private boolean exceeded;

  QuotaForecast(PassContext pass) {
    this.pass = pass;
  }

  boolean isExceeded() {
    return exceeded;
  }

  /// Adds what would be copied into a bucket.
  Future<?> add(String bucket, long versions, long sizeBytes) {
    if (versions == 0) {
      return Future.succeededFuture();
    }
    var copies = new BucketUsage(versions, sizeBytes, 0, 0, 0, 0);
    // The check of an empty object returns the quotas that apply.
    return pass.request(CatalogContract.CHECK_QUOTA, new CheckQuota(bucket, "-", 0, null, 0, 0))
        .map(checked -> checked.quotas().stream().allMatch(quota -> fits(quota, copies)))
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.QUOTA_EXCEEDED)
                ? Future.succeededFuture(false)
                : Future.failedFuture(cause))
        .onSuccess(fits -> {
          if (!fits) {
            exceeded = true;
            var message =
                "The copies (%s, %s versions) would exceed the quota of the bucket here, or of its owner. Raise or remove that quota."
                    .formatted(SizeFormat.format(sizeBytes), versions);
            pass.tally().report(ImportIssueCode.NO_SPACE, bucket, null, null, message);
          }
        });
  }

  private boolean fits(QuotaUsage quota, BucketUsage copies) {
    return quota.check(growth.merge(quota.holder(), copies, BucketUsage::plus)) == null;
  }
}
