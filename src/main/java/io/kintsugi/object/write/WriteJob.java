package io.kintsugi.object.write;

import io.kintsugi.format.PartialManifest.Attributes;
import io.kintsugi.format.PartialManifest.Upload;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Describes an object or multipart part to write.
///
/// @param upload the upload and part number, or null for an object
public record WriteJob(
    String bucket,
    String key,
    long sizeBytes,
    Attributes attributes,
    @Nullable Upload upload,
    Instant created) {
  boolean isPart() {
    return upload != null;
  }

  /// Returns the size of the segment that starts at `offset`. A part is always a single segment.
  long segmentBytes(long offset, long maxSegmentBytes) {
    long remainingBytes = sizeBytes - offset;
    return isPart() ? remainingBytes : Math.min(remainingBytes, maxSegmentBytes);
  }
}
