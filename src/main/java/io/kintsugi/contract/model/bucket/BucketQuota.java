package io.kintsugi.contract.model.bucket;

import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The limits on a bucket's [BucketUsage]. Each is positive, or null if there is none.
public record BucketQuota(@Nullable Long maxBytes, @Nullable Long maxObjects) {
  public static final BucketQuota NONE = new BucketQuota(null, null);

  /// The metadata that counts as one entry. It is a quarter of [#BYTES_PER_ENTRY], because the
  /// catalog, the journal and every shard have a copy.
  public static final int METADATA_BYTES_PER_ENTRY = 256;

  private static final long BYTES_PER_ENTRY = 1024;
  private static final long MIN_ENTRIES = 1000;

  /// Returns the limit on [BucketUsage#entries] that follows from the limit on bytes.
  public long maxEntries() {
    return maxBytes == null
        ? Long.MAX_VALUE
        : Math.max(
            Math.max(MIN_ENTRIES, maxBytes / BYTES_PER_ENTRY), maxObjects == null ? 0 : maxObjects);
  }

  public boolean hasLimit() {
    return maxBytes != null || maxObjects != null;
  }

  /// Returns the used fraction of the limit that is closest to being reached. It exceeds 1 if the
  /// quota was set below the usage.
  public double usedRatio(BucketUsage used) {
    return Math.max(
        maxBytes == null ? 0 : used.countedBytes() / (double) maxBytes,
        maxObjects == null ? 0 : used.countedObjects() / (double) maxObjects);
  }

  /// Returns the quotas that apply to a bucket with this one.
  public List<QuotaUsage> appliedTo(
      String bucket, BucketUsage used, @Nullable QuotaUsage ownerQuota) {
    var own = hasLimit() ? new QuotaUsage("bucket " + bucket, this, used) : null;
    return Stream.concat(Stream.ofNullable(own), Stream.ofNullable(ownerQuota)).toList();
  }
}
