package io.kintsugi.storage.object.write;

import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.format.PartialManifest.Attributes;
import io.kintsugi.core.format.PartialManifest.Upload;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Describes an object or multipart part to write.
///
/// @param upload the upload and part number, or null for an object
/// @param dataKey the key that encrypts the body, or null
/// @param extraEntries what the key and metadata count as in a quota
public record WriteJob(
    String bucket,
    String key,
    long sizeBytes,
    Attributes attributes,
    @Nullable Upload upload,
    Instant created,
    long startNanos,
    @Nullable DataKey dataKey,
    long extraEntries) {
  boolean isPart() {
    return upload != null;
  }

  /// Returns the storage class that the write or its upload asks for, or null for the bucket's.
  public @Nullable String assignedClass() {
    return VersionAttributes.findInFooter(attributes.headers(), VersionAttributes.STORAGE_CLASS);
  }

  /// Returns the checksum algorithm that a part has from its upload, if any.
  public @Nullable ChecksumAlgorithm partAlgorithm() {
    var scheme = ChecksumScheme.fromHeaders(attributes.headers());
    return scheme == null ? null : scheme.algorithm();
  }

  /// Returns the total size of the segments, which exceeds `sizeBytes` if they are encrypted.
  long storedBytes() {
    return EncryptionMetadata.storedBytes(attributes.headers(), sizeBytes);
  }

  /// Returns the size of the segment that starts at `offset`. A part is always a single segment.
  long segmentBytes(long offset, long maxSegmentBytes) {
    long remainingBytes = storedBytes() - offset;
    return isPart() ? remainingBytes : Math.min(remainingBytes, maxSegmentBytes);
  }
}
