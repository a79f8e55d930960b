package io.kintsugi.contract.model.bucket;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The limits on a bucket's [BucketUsage]. Each is positive, or null if there is none.
public record BucketQuota(@Nullable Long maxBytes, @Nullable Long maxObjects) {
  public static final BucketQuota NONE = new BucketQuota(null, null);

  public boolean hasLimit() {
    return maxBytes != null || maxObjects != null;
  }

  /// Returns the used fraction of the limit that is closest to being reached. It exceeds 1 if the
  /// quota was set below the usage.
  public double usedRatio(BucketUsage used) {
    return Math.max(
        maxBytes == null ? 0 : used.bytes() / (double) maxBytes,
        maxObjects == null ? 0 : used.objects() / (double) maxObjects);
  }

  /// Returns a QUOTA_EXCEEDED failure, or null if the growth is allowed. A limit applies only if
  /// its counter grows, so a bucket above its quota can still shrink.
  public @Nullable KintsugiException check(String bucket, BucketUsage used, BucketUsage growth) {
    if (maxBytes != null && growth.bytes() > Math.max(0, maxBytes - used.bytes())) {
      return exceeded(bucket, "bytes", maxBytes, used.bytes(), growth.bytes(), advice(used));
    }
    if (maxObjects != null && growth.objects() > Math.max(0, maxObjects - used.objects())) {
      return exceeded(
          bucket, "objects", maxObjects, used.objects(), growth.objects(), "Delete objects");
    }
    return null;
  }

  private static String advice(BucketUsage used) {
    return used.partBytes() == 0
        ? "Delete objects"
        : "Abort incomplete multipart uploads (" + used.partBytes() + " bytes), delete objects";
  }

  private static KintsugiException exceeded(
      String bucket, String unit, long limit, long used, long growth, String advice) {
    return new KintsugiException(
        FailureCode.QUOTA_EXCEEDED,
        ("Cannot write to bucket %s: it uses %s of its quota of %s %s, and the write needs %s more."
                + " %s or old versions, or ask an administrator to raise the quota.")
            .formatted(bucket, used, limit, unit, growth, advice),
        Map.of("quota", unit, "limit", String.valueOf(limit), "used", String.valueOf(used)));
  }
}
