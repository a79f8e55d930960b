package io.kintsugi.contract.model.bucket;

/// What a bucket holds, or a change to it. Sizes are those that clients see, without parity and
/// encryption overhead.
///
/// @param objects current and noncurrent versions, without delete markers
/// @param bytes the size of those versions, plus `partBytes`
/// @param partBytes the size of the parts of incomplete multipart uploads
public record BucketUsage(long objects, long bytes, long partBytes) {
  public static final BucketUsage ZERO = new BucketUsage(0, 0, 0);

  public static BucketUsage ofVersion(long sizeBytes) {
    return new BucketUsage(1, sizeBytes, 0);
  }

  public static BucketUsage ofPart(long sizeBytes) {
    return new BucketUsage(0, sizeBytes, sizeBytes);
  }

  public BucketUsage plus(BucketUsage other) {
    return new BucketUsage(
        objects + other.objects, bytes + other.bytes, partBytes + other.partBytes);
  }

  public BucketUsage minus(BucketUsage other) {
    return new BucketUsage(
        objects - other.objects, bytes - other.bytes, partBytes - other.partBytes);
  }
}
