package io.kintsugi.common.placement;

import io.kintsugi.core.Pure;
import io.kintsugi.core.format.PartialManifest;
import java.nio.charset.StandardCharsets;

/// A stable hash of bucket, key and segment number, for placement strategies that depend on the
/// key.
@Pure
public final class PlacementHash {
  private static final long FNV_OFFSET = 0xcbf29ce484222325L;
  private static final long FNV_PRIME = 0x100000001b3L;
  private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

  private PlacementHash() {}

  public static long of(String bucket, String key, int segmentNumber) {
    long hash = fnv1a(FNV_OFFSET, bucket);
    // Bucket names cannot contain a slash, so the concatenation is unambiguous.
    hash = (hash ^ '/') * FNV_PRIME;
    return fnv1a(hash, key) + segmentNumber * GOLDEN_RATIO;
  }

  /// Returns the hash of the original write. It comes from the manifest, because completing an
  /// upload renumbers its segments.
  public static long of(PartialManifest draft) {
    var upload = draft.upload();
    int segmentNumber = draft.segment().ordinal() + (upload == null ? 0 : upload.part());
    return of(draft.bucket(), draft.key(), segmentNumber);
  }

  private static long fnv1a(long hash, String text) {
    for (byte b : text.getBytes(StandardCharsets.UTF_8)) {
      hash = (hash ^ (b & 0xff)) * FNV_PRIME;
    }
    return hash;
  }
}
